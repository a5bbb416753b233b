/**
 * `highwater log` and `doctor` on a store.
 *
 * @module-tag ci
 */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as embedded from '#libraries/embedded-log'
import * as replicated from '#libraries/replicated-log/package'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import { Bank, pay, payWithSnapshots, positionOf } from './wallet.fixture.ts'
import type { Wallet } from './wallet.fixture.ts'

/** As for the commands, a name with a slash is a directory. */
async function setUp() {
  const kafka = await startTestCluster({ brokers: 1 })
  onTestFinished(async () => kafka[Symbol.asyncDispose]())
  const brokers = kafka.bootstrap
  const bank = new Bank()
  const open = (name: string, more = {}): Promise<Wallet> =>
    name.includes('/')
      ? embedded.openStore(name, { ...bank.settings, ...more })
      : replicated.openStore(name, { ...bank.settings, ...more, brokers })
  const run = async (line: string, code = 0): Promise<string> => {
    const result = await highwater(line.split(' '), { env: { HIGHWATER_BOOTSTRAP: brokers } })
    expect(result.code, result.stdout + result.stderr).toBe(code)
    return result.stdout
  }
  return { bank, open, run, path: join(temporaryFolder('store'), 'wallet') }
}

test('log move takes a store to a cluster and back, with its answers, positions and waiting deliveries', async () => {
  const { bank, open, run, path } = await setUp()
  const projected: string[] = []
  const project = (wallet: Wallet, after: string) =>
    wallet.subscribe('db', ({ position }) => projected.push(position), { after })
  const failedPositions = new Set<unknown>()
  const failing: embedded.Subscriber<object> = ({ position }) => {
    failedPositions.add(position)
    throw new Error('No answer from the bank')
  }
  await using first = await open(path, { subscribers: { bank: failing } })
  const start = positionOf(first)
  await (await project(first, start)).close()
  await payWithSnapshots(first, 'abc')
  const moved = positionOf(first)
  await expect.poll(() => failedPositions.size).toBe(1)
  await first.close()

  await run(`log move ${path} --to wallet`)
  await expect(open(path)).rejects.toThrow('has moved to a cluster')
  await using second = await open('wallet', { create: false })
  expect(positionOf(second)).toBe(moved)
  expect([await pay(second, 'b'), await pay(second, 'd')]).toEqual([98, 96])
  await expect.poll(() => bank.paid).toBe('abcd')
  expect([...failedPositions]).toEqual([bank.payouts[0]?.position])
  bank.isDown = true
  await payWithSnapshots(second, 'ef')

  await run(`log move ${path}.back --from wallet`)
  await expect(pay(second, 'x')).rejects.toMatchObject({ mayBeStored: false })
  await second.close()
  bank.isDown = false
  await using third = await open(`${path}.back`, { create: false })
  expect([await pay(third, 'a'), await pay(third, 'f'), await pay(third, 'g')]).toEqual([
    99, 94, 93,
  ])
  await project(third, start)
  await expect.poll(() => [bank.paid, projected.length]).toEqual(['abcdefg', 7])
  expect([projected[2], projected[6]]).toEqual([moved, positionOf(third)])
})

test.for(['embedded', 'replicated'])(
  'the commands show the subscriber that holds a store, and free its log (%s)',
  async (kind) => {
    const { bank, open, run, path } = await setUp()
    const name = kind === 'embedded' ? path : 'wallet'
    const describe = async () =>
      JSON.parse(await run(`log describe ${name} --format json`)) as { start: number }
    bank.isDown = true
    await using first = await open(name)
    await payWithSnapshots(first, 'abcd')
    const held = await describe()
    expect(held).toMatchObject({ state: 'ok', readers: [{ name: 'bank' }] })
    expect(await run(`log describe ${name}`)).toMatch(
      /a store\n[^]* set accounts "ada" {"cents":96}, set payouts "d" {"cents":1}\n/,
    )
    await first.close()

    if (kind === 'replicated')
      expect(await run('doctor')).toContain("wallet: The reader 'bank' holds")
    expect(await run(`log trim ${name} --dry-run`)).toContain("'bank'")
    await run(`log trim ${name} --yes`)
    expect((await describe()).start).toBeGreaterThan(held.start)
    if (kind === 'embedded') expect(await run(`log verify ${path}`)).toContain('0 damaged')

    bank.isDown = false
    const events: string[] = []
    await using second = await open(name, {
      onEvent: (it: embedded.LogEvent) => events.push(it.event),
    })
    await expect.poll(() => bank.paid).toBe('d')
    expect(events).toContain('log.reader.lost')
    bank.isDown = true
    expect([await pay(second, 'a'), await pay(second, 'e')]).toEqual([99, 95])
    await second.close()

    await run(`log remove-reader ${name} bank --yes`)
    bank.isDown = false
    await using third = await open(name)
    expect(await pay(third, 'f')).toBe(94)
    await expect.poll(() => bank.paid).toBe('df')
  },
)

test('a store is listed, healthy and deleted as a log, and its successor has other positions', async () => {
  const { bank, open, run } = await setUp()
  await using first = await open('wallet')
  await pay(first, 'a')
  const after = positionOf(first)
  await expect.poll(() => bank.paid).toBe('a')
  await first.transact((tx) => tx.delete('accounts', 'ada'))
  await first.transact((tx) => tx.set('accounts', 'long'.repeat(5_000), { cents: 1 }))
  await expect(first.transact((tx) => tx.refuse('no'), { id: 'b', request: null })).rejects.toThrow(
    'no',
  )
  await first.close()
  expect(await run('log describe wallet')).toMatch(
    /is created[^]*delete accounts "ada"[^]*longlong.*KiB[^]*refuse "no"/,
  )
  expect(await run('log list')).toMatch(/^wallet +ok /m)
  expect(await run('cluster health')).not.toContain('wallet')
  await run('topic delete wallet.meta --yes', 1)

  await run('log delete wallet --yes')
  await expect(open('wallet', { create: false })).rejects.toMatchObject({ code: 'NOT_FOUND' })
  expect(await run('topic list')).not.toContain('wallet')
  await using second = await open('wallet')
  await pay(second, 'a')
  await expect.poll(() => bank.paid).toBe('aa')
  await expect(second.subscribe('db', () => {}, { after })).rejects.toMatchObject({
    code: 'OUT_OF_RANGE',
  })
})
