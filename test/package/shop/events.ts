/** What happens to a shop. Each event takes the steps of the page that its comment names. */
import assert from 'node:assert/strict'
import { readFileSync, renameSync } from 'node:fs'

import type { Prng } from '#foundation/base'
import { ALL } from '../deployment.ts'
import { until } from './buyers.ts'
import type { Buyers } from './buyers.ts'
import type { Site } from './site.ts'

export interface World {
  readonly site: Site
  readonly buyers: Buyers
  readonly prng: Prng
  /** Allows the matching warnings that the event has caused so far. */
  readonly allowWarnings: (pattern: RegExp) => void
}

export interface LifeEvent {
  readonly run: (world: World) => Promise<void>
  /** With how many machines it can happen. 0 means that everything is embedded. */
  readonly from: readonly number[]
  /** How many there are afterwards, if that changes. */
  readonly to?: number
  /** It may cause any warning. */
  readonly isAccident?: true
  /** The warnings that its page announces. */
  readonly announced?: RegExp
}

const events = {
  rollback: { run: rollBack, from: [0, 1, 3] },
  upgrade: { run: upgrade, from: [0, 1, 3] },
  move: { run: move, from: [0], to: 1 },
  grow: { run: grow, from: [1], to: 3 },
  secure: { run: secure, from: [3], announced: /security\.risk|authorizer\.missing/ },
  'new-address': { run: moveOneNode, from: [3] },
  'new-addresses': {
    run: moveAllNodes,
    from: [3],
    announced: /broker\.fenced|partition\.(leaders|offline)/,
  },
  'lost-disk': { run: loseDisk, from: [3], isAccident: true },
  'old-disk': { run: rollDiskBack, from: [3], isAccident: true },
  'restore-one': { run: (world) => restore(world, [1]), from: [1, 3], to: 1, isAccident: true },
  'restore-three': { run: (world) => restore(world, ALL), from: [3], isAccident: true },
  'restore-topics': {
    run: (world) => restoreTopics(world, ['queue mails', 'log orders']),
    from: [1, 3],
    isAccident: true,
  },
  'restore-log': {
    run: (world) => restoreTopics(world, ['log orders']),
    from: [1, 3],
    isAccident: true,
  },
  'new-payments': { run: replacePayments, from: [1, 3], isAccident: true },
  erase: { run: erase, from: [0, 1, 3] },
} satisfies Record<string, LifeEvent>

export type EventName = keyof typeof events
export const EVENTS: Readonly<Record<EventName, LifeEvent>> = events

/** docs/guides/deploys.md: the old release works until the upgrade, and is refused after it. */
async function rollBack({ site, buyers }: World): Promise<void> {
  if (site.release === 'release-1') {
    await site.deploy('release-2')
    await buyers.moreOrders()
    return site.deploy('release-1')
  }
  if (site.machines.length === 0) await site.stopShop()
  const outdated = site.spawnShop('release-1')
  // Its refusal is no warning.
  site.outputs.pop()
  await until('the old release to end', () => assert(!outdated.running))
  assert.equal((await outdated.ended).code, 1)
  assert.match(outdated.stderr, /OUTDATED/)
  await site.deploy()
}

async function upgrade({ site, buyers }: World): Promise<void> {
  await site.deploy('release-2')
  await buyers.moreOrders()
  assert.deepEqual(await site.ask('/health'), { version: 3 })
  assert.deepEqual(await site.ask('/admin/upgrade', {}), { version: 4 })
}

/** docs/guides/embedded-node.md and docs/guides/replicated-log.md */
async function move({ site }: World): Promise<void> {
  await site.stopShop()
  renameSync(site.path('data-shop/node'), site.path('node-1'))
  site.machines = [1]
  await site.startNodes()
  await site.shell('highwater log move data-shop/orders --to orders')
  site.remove('data-shop/orders')
  await site.deploy()
}

/** docs/operations/grow.md */
async function grow({ site, buyers, allowWarnings }: World): Promise<void> {
  await site.stopNodes()
  site.machines = ALL
  await site.startNodes()
  await buyers.moreOrders()
  // The only node was away. On a busy machine that lasts over 5 s, so workers rightly report it.
  allowWarnings(/"event":"UNAVAILABLE"/)
  await site.shell('highwater cluster grow')
  await site.deploy()
}

async function moveOneNode({ site, prng }: World): Promise<void> {
  const id = prng.pick(ALL)
  await site.stopNodes([id])
  await site.newAddress(id)
  await site.startNodes([id])
  await site.healthy()
  await site.deploy()
}

async function moveAllNodes({ site }: World): Promise<void> {
  await site.stopShop()
  await site.stopNodes()
  for (const id of ALL) await site.newAddress(id)
  await site.startNodes()
  await site.healthy()
  await site.deploy()
}

async function loseDisk({ site, buyers, prng }: World): Promise<void> {
  const id = prng.pick(ALL)
  await site.stopNodes([id], 'SIGKILL')
  site.remove(`node-${id}`)
  await buyers.moreOrders()
  await site.startNodes([id])
  await site.shell('highwater cluster grow')
  await leadAgain(site)
}

/** docs/operations/recovery.md */
async function rollDiskBack({ site, buyers, prng }: World): Promise<void> {
  const id = prng.pick(ALL)
  site.copyDisk(id, 'old-disk')
  await buyers.moreOrders()
  await site.stopNodes([id], 'SIGKILL')
  site.remove(`node-${id}`)
  renameSync(site.path('old-disk'), site.path(`node-${id}`))
  await until('the others to have a leader', () => site.shell('highwater quorum describe'))
  await site.startNodes([id])
  await leadAgain(site)
}

/** The repaired node serves again, and a new instance reads all orders from the cluster. */
async function leadAgain(site: Site): Promise<void> {
  await site.healthy()
  await site.shell('highwater topic elect-leaders --all')
  await site.deploy()
}

/** Takes its settings and commands from the page itself. */
async function secure({ site }: World): Promise<void> {
  const path = site.path('node_modules/highwater', 'docs/operations/security/running-cluster.md')
  const steps = readFileSync(path, 'utf8').split(/^## /m)
  const blockOf = (step: number, language: string): string => {
    const text = steps.find((it) => it.startsWith(`${step}. `)) ?? ''
    const block = text.split(`\`\`\`${language}\n`)[1]?.split('```')[0]
    assert(block, `Step ${step} has no ${language}`)
    return block
  }
  const restartAll = async (step: number): Promise<void> => {
    site.settings += blockOf(step, 'properties')
    for (const id of ALL) {
      await site.stopNodes([id])
      await site.startNodes([id])
      await site.healthy()
    }
  }
  // The command takes loopback addresses for one host, on which these ports would collide.
  await site.shell(blockOf(1, 'sh').replaceAll(/--\w+-port \d+/g, ''))
  await restartAll(2)
  site.secured.nodes = true
  await restartAll(3)
  await site.shell(blockOf(4, 'sh'))
  await site.shell(
    'highwater acl create --allow User:shop --operation read --topic payments --group payments',
  )
  site.secured.service = true
  await site.deploy()
  await restartAll(5)
}

/** docs/operations/erase.md: the first buyer of all, who has just ordered again. */
async function erase({ site, buyers }: World): Promise<void> {
  const order = buyers.confirmed.get('order-0')?.order
  assert(order?.email)
  const { email } = order
  const disks = ['data-shop', ...site.machines.map((id) => `node-${id}`)].join(' ')
  // A file may vanish during the search, which is an error for grep.
  const search = (): Promise<string> => site.shell(`grep -rlsF ${email} ${disks} || true`)
  await buyers.order({ id: 'again', email, item: 'tea', quantity: 1 })
  await until('the address in a job', async () => assert.match(await search(), /mails\.delayed/))
  assert.deepEqual(await site.ask('/admin/forget', { email }), { ids: ['order-0', 'again'] })
  buyers.forget(email)
  await site.ask('/admin/erase', {})
  assert.equal(await search(), '')
  await site.deploy()
}

interface Point {
  readonly timeMs: number
  /** Only a restore reports it. */
  readonly completeUntilMs: number
}

/** Waits for a point with all that the last check has seen, and returns the archive's id. */
async function backedUp({ site, buyers }: World): Promise<string> {
  type Status = { archiver: { line: { id: string }; point: Point } }
  const sinceMs = Date.now()
  let id = ''
  await until('a new point', async () => {
    await buyers.moreOrders()
    const { archiver } = await site.json<Status>('highwater backup status')
    assert(archiver.point.timeMs > sinceMs)
    id = archiver.line.id
  })
  return id
}

/** docs/operations/backup.md: all disks of the cluster are lost. The shop's SQLite file is not. */
async function restore(world: World, machines: readonly number[]): Promise<void> {
  const { site } = world
  const archive = await backedUp(world)
  await Promise.all([site.stopShop('SIGKILL'), site.stopNodes(site.machines, 'SIGKILL')])
  for (const id of ALL) site.remove(`node-${id}`)
  site.machines = machines
  const [first = '', ...others] = machines.map((id) => site.configure(id))
  const { point, commands } = await site.json<{ point: Point; commands: { otherNodes: string } }>(
    `highwater backup restore --config ${first} --archive ${archive}`,
  )
  for (const file of others) await site.shell(commands.otherNodes.replace(first, file))
  await site.startNodes()
  await site.healthy()
  await reopen(world, point)
}

/** Somebody has deleted these. The topic `payments` survives, so no payment may be lost. */
async function restoreTopics(world: World, owners: readonly string[]): Promise<void> {
  const { site } = world
  const unpaid = world.buyers.toPay()
  const archive = await backedUp(world)
  const beforeMs = Date.now()
  await world.buyers.pay(unpaid)
  await world.buyers.moreOrders()
  await site.stopShop()
  for (const owner of owners) await site.shell(`highwater ${owner.replace(' ', ' delete ')} --yes`)
  const { topics } = await site.json<{ topics: [{ point: Point }] }>(
    `highwater backup restore --from backups --archive ${archive} --time ${beforeMs} --${owners.join(' --')}`,
  )
  await reopen(world, topics[0].point)
}

/** docs/guides/once.md: the topic uses its offsets again, and its new records are no repeats. */
async function replacePayments({ site }: World): Promise<void> {
  await site.stopShop()
  await site.shell('highwater topic delete payments --yes; highwater topic create payments')
  await site.deploy()
  await until('the consumer to join', async () =>
    assert.match(await site.shell('highwater group describe payments'), /Stable/i),
  )
}

async function reopen({ site, buyers }: World, point: Point): Promise<void> {
  const closedMs = Date.now()
  await site.deploy()
  assert(point.completeUntilMs > point.timeMs - 30_000, 'The restore says what it may have lost')
  await buyers.forgive(point.completeUntilMs, closedMs)
}
