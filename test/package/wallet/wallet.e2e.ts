/** `examples/wallet` from the tarball, with a real PostgreSQL. Each event takes the steps of its README. */
import { writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'

import { byDepth } from '../../harness/depth.ts'
import { eventually } from '../../harness/eventually.ts'
import { ALL, PATIENCE_MS } from '../deployment.ts'
import { ACCOUNTS, Customers, isPaidOut } from './customers.ts'
import { DECLINED_CENTS, Site } from './site.ts'

type Event = (site: Site, customers: Customers) => Promise<void>

/** No customer pays from it at random. */
const RICH = 'rich'
const ownerOf = (account: string): string => `owner-of-${account}@example.com`

test('an embedded wallet stays right through edited code, kill -9, an outage of its bank and an erasure', () =>
  live([editCode, kill, loseBank, loseTables, erase]))

test(
  'a wallet stays right through kill -9, edited code, a move to three nodes, a restore and an erasure',
  { tags: 'long' },
  () => live([editCode, kill, move, kill, loseBank, killNode, restore, erase]),
)

async function live(events: readonly Event[]): Promise<void> {
  const site = await Site.create()
  onTestFinished(() => site.close())
  const customers = new Customers(site)
  for (const event of [start, ...events, plantBug]) {
    console.log(
      `${new Date().toISOString()} ${customers.receipts.length} answers, ${site.paid.size} payouts: ${event.name}`,
    )
    await event(site, customers)
  }
}

async function start(site: Site, customers: Customers): Promise<void> {
  await site.startInstance({}, ['node_modules/highwater/examples/run.js', 'wallet'])
  for (const account of [...ACCOUNTS, RICH])
    await customers.send('/accounts', { account, owner: ownerOf(account) })
  await customers.send('/deposits', { account: RICH, cents: 100_000 })
  expect(await site.ask('/health')).toMatchObject({ status: 200, body: { rowCount: 4 } })
  for (const cents of [-1, 0.5])
    expect(await site.ask('/payouts', { id: 'bad', account: RICH, cents })).toMatchObject({
      status: 400,
    })
}

/** The check repeats the refused payout under the new limit. */
async function editCode(site: Site, customers: Customers): Promise<void> {
  const payOut = async () =>
    (await customers.send('/payouts', { account: RICH, cents: 7_000 })).answer
  expect(await payOut()).toMatchObject({ status: 422, body: { message: 'over the limit' } })
  site.editLedger('PAYOUT_CENTS_MAX = 5_000', 'PAYOUT_CENTS_MAX = 9_000')
  await customers.payDuring(async () => {
    await site.stopInstances('SIGTERM')
    await site.startInstance()
    expect(await payOut()).toMatchObject({ status: 200 })
  })
}

/** Of two instances, the older one writes the projection. */
async function kill(site: Site, customers: Customers): Promise<void> {
  for (let count = 0; count < byDepth(1, 1, 2); count++)
    await customers.payDuring(() =>
      site.stopInstances('SIGKILL', 1).then(() => site.startInstance()),
    )
}

/** The payouts wait through a crash. The bank then declines one, which is refunded once. */
async function loseBank(site: Site, customers: Customers): Promise<void> {
  site.isBankDown = true
  const declined = await customers.send('/payouts', { account: RICH, cents: DECLINED_CENTS })
  const paid = await customers.send('/payouts', { account: RICH, cents: 33 })
  const waiting = [declined, paid].map((it) => ({
    id: it.answer.body.reference,
    value: it.request,
  }))
  expect((await site.ask('/payouts')).body).toMatchObject(waiting)
  await customers.payDuring(async () => {
    await site.stopInstances('SIGKILL', 1)
    await site.startInstance()
    site.isBankDown = false
  })
  const row = { key: declined.answer.body.reference, value: declined.request }
  expect((await site.ask('/declined')).body).toEqual([row])
}

function killNode(site: Site, customers: Customers): Promise<void> {
  return customers.payDuring(async () => {
    await site.stopNodes([1], 'SIGKILL')
    await site.startNodes([1])
    await site.healthy()
  })
}

function loseTables(site: Site, customers: Customers): Promise<void> {
  return customers.payDuring(() => site.sql('DROP TABLE balances_position, balances'))
}

function move(site: Site, customers: Customers): Promise<void> {
  return customers.payDuring(async () => {
    // This payout still waits when the store moves.
    site.isBankDown = true
    await customers.send('/payouts', { account: RICH, cents: 44 })
    await site.stopInstances('SIGTERM')
    site.isBankDown = false
    site.machines = [1]
    await site.startNodes()
    await site.shell('highwater log move data-wallet/wallet --to wallet')
    site.remove('data-wallet')
    await site.stopNodes()
    site.machines = ALL
    await site.startNodes()
    await site.shell('highwater cluster grow')
    await site.startInstance()
    await site.startInstance()
  })
}

/** All disks of the cluster are lost. PostgreSQL and the bank are then ahead of the store. */
async function restore(site: Site, customers: Customers): Promise<void> {
  const point = await nextPoint(site)
  const keptCount = customers.receipts.length
  const unlisted = await customers.send('/payouts', { account: RICH, cents: 11 })
  await customers.send('/payouts', { account: RICH, cents: 22 })
  await customers.payDuring()

  await Promise.all([site.stopInstances('SIGKILL'), site.stopNodes(ALL, 'SIGKILL')])
  for (const id of ALL) site.remove(`node-${id}`)
  const [first = '', ...others] = ALL.map((id) => site.configure(id))
  const { commands } = await site.json<{ commands: { otherNodes: string } }>(
    `highwater backup restore --config ${first} ${point}`,
  )
  for (const file of others) await site.shell(commands.otherNodes.replace(first, file))
  await site.startNodes()
  await site.healthy()

  const statement = [...site.paid.values()].filter(({ id }) => id !== unlisted.request.id)
  writeFileSync(site.path('statement.json'), JSON.stringify(statement))
  await site.startInstance({ STATEMENT_FILE: 'statement.json' })
  await site.startInstance()
  const lost = customers.receipts.splice(keptCount).filter((it) => it !== unlisted)
  customers.receipts.push(...lost.filter(isPaidOut))
  customers.mayBeOverdrawn = true
  await customers.send('/deposits', { account: RICH, cents: 1 })

  // The statement has missed this one. Its repeat runs anew, and the bank knows its key.
  site.bankCalls.length = 0
  const { answer } = await customers.send('/payouts', unlisted.request)
  expect(answer.body.reference).toBe(unlisted.answer.body.reference)
  await expect.poll(() => site.bankCalls, { timeout: PATIENCE_MS }).toContain(unlisted.request.id)
  await customers.check()
  for (const { path, request } of lost.filter((it) => !isPaidOut(it)))
    await customers.send(path, request)
  await customers.payDuring()
}

/** Resolves with the flags that choose a point with all that is confirmed. */
async function nextPoint(site: Site): Promise<string> {
  type Status = { archiver: { line: { id: string }; point: { timeMs: number } } }
  let flags = ''
  // The reading for the first one may have begun too early.
  for (let count = 0; count < 2; count++) {
    const sinceMs = Date.now()
    const probe = async (): Promise<string | undefined> => {
      // An idle cluster writes no point.
      await site.shell('highwater produce ticks', 'tick')
      const { line, point } = (await site.json<Status>('highwater backup status')).archiver
      return point.timeMs > sinceMs ? `--archive ${line.id} --time ${point.timeMs}` : undefined
    }
    if (count === 0) await site.shell('highwater topic create ticks')
    flags = await eventually('a new point', probe, PATIENCE_MS)
  }
  return flags
}

async function erase(site: Site, customers: Customers): Promise<void> {
  const disks = ['data-wallet', ...site.machines.map((id) => `node-${id}`)].join(' ')
  // A file may vanish during the search, which is an error for grep.
  const filesWith = (account: string) =>
    site.shell(`grep -rlsF ${ownerOf(account)} ${disks} || true`)
  expect(await filesWith('a1')).not.toBe('')
  expect(await site.ask('/forget', { account: 'a1' })).toMatchObject({ status: 200 })
  expect(await filesWith('a1')).toBe('')
  expect(await filesWith('a2')).not.toBe('')
  customers.forgotten.add('a1')
  for (const receipt of customers.receipts) receipt.isErased = true
  await customers.payDuring()
}

/** The checks can fail: a release whose transfers lose a cent is noticed. */
async function plantBug(site: Site, customers: Customers): Promise<void> {
  site.editLedger('credit(tx, to, cents)', 'credit(tx, to, cents - 1)')
  await site.stopInstances('SIGTERM')
  await site.startInstance()
  await customers.check()
  await customers.send('/transfers', { account: RICH, to: 'a2', cents: 5 })
  await expect(customers.check()).rejects.toThrow('The balances are wrong')
}
