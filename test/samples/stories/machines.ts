/**
 * State machines: snapshots, and from format 6 on versions, readers, fingerprints and stops.
 * Format 7 adds readers of results, ids of changes, and the fingerprint of a running instance.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import type { MachineStop } from '#foundation/base'
import type { LogEvent, StateMachine } from '#libraries/embedded-log'
import { withNode } from '../node.ts'
import { listOf, load, refusalOf } from '../release.ts'
import type { Scene, Story } from '../release.ts'

interface Shop {
  paid: number[]
  byAmount?: Record<string, boolean>
}

const paysUpTo = (limit: number) => (state: Shop, cents: number) => {
  if (cents < 0) throw new Error('a negative amount')
  if (cents <= limit) state.paid.push(cents)
  if (state.byAmount) state.byAmount[cents] = cents <= limit
}
const migrate = ({ paid }: Shop): Shop => ({ paid, byAmount: Object.create(null) })
const UNNAMED = { initial: (): Shop => ({ paid: [] }), apply: paysUpTo(100) }
const V1 = { ...UNNAMED, version: 1 }
const V2 = {
  version: 2,
  previous: V1,
  initial: () => migrate(V1.initial()),
  migrate,
  apply: paysUpTo(500),
}
const COUNTS = { ...V1, apply: (state: Shop, cents: number) => state.paid.push(cents) }
const keepsLastUpTo = (limit: number) => ({
  ...V1,
  apply: (state: Shop, cents: number) => void (state.paid = [Math.min(cents, limit)]),
})

interface Place {
  readonly format: number
  readonly open: (name: string, rules: typeof UNNAMED & Record<string, unknown>) => Promise<Machine>
  readonly describe: (name: string) => Promise<string>
}
type Machine = Pick<
  StateMachine<Shop, number, void>,
  'state' | 'commit' | 'snapshot' | 'close' | 'changes' | 'openReader' | 'readers' | 'removeReader'
>

async function run(machine: Machine, ...steps: Array<number | 'snapshot'>): Promise<Shop> {
  for (const step of steps) await (step === 'snapshot' ? machine.snapshot() : machine.commit(step))
  const { state } = machine
  await machine.close()
  return state
}

async function write({ format, open }: Place): Promise<void> {
  // The second snapshot trims the log, so only a snapshot has the first change.
  await run(await open('plain', UNNAMED), 10, 'snapshot', 20, 'snapshot', 300, 30)
  if (format < 6) return
  await run(await open('shop', { ...V1, keepChangesMs: Infinity }), 50, 300)
  const shop = await open('shop', V2)
  for (const name of ['idle', 'removed']) await shop.openReader(name, { from: 1 })
  await shop.removeReader('removed')
  const reader = await shop.openReader('mailer', { from: 0 })
  await listOf(reader.changes(), ({ offset }) => reader.ack(offset))
  await Promise.all([shop.commit(400), shop.commit(900)])
  await run(shop, 'snapshot', 401)

  const stopped = await open('stopped', { ...V1, onEvent: () => {} })
  await refusalOf(stopped.commit(-1))
  await refusalOf(stopped.close())
  if (format < 7) return

  await run(await open('counts', COUNTS), 1, 'snapshot', 2, 'snapshot', 3)
  const counts = await open('counts', COUNTS)
  await counts.openReader('ledger', { from: 3, results: true })
  await run(counts, 4, 'snapshot', 5)

  // An instance on a cluster leaves its fingerprint after five seconds.
  const running = await open('running', keepsLastUpTo(100))
  await running.commit(300)
  await sleep(8_000)
  await run(running, 5)
}

async function askResults(open: Place['open']): Promise<object> {
  // Only the stored reader keeps the snapshot from which its results are replayed.
  await run(await open('counts', COUNTS), 6, 'snapshot', 7, 'snapshot')
  const counts = await open('counts', COUNTS)
  const ledger = await counts.openReader('ledger', { results: true })
  const read = await listOf(ledger.changes(), (it) => it)
  await counts.close()
  // The ids of the two new changes have the time of this run.
  return { results: read.map((it) => it.result), ids: read.slice(0, -2).map((it) => it.id) }
}

/** These rules agree with the clean close, and differ only where the instance had rested. */
async function eventsOfEditedRules(open: Place['open']): Promise<string[]> {
  const events: string[] = []
  const onEvent = ({ level, event }: LogEvent) => level === 'info' || events.push(event)
  await run(await open('running', { ...keepsLastUpTo(500), onEvent }))
  return events
}

async function ask({ format, open, describe }: Place): Promise<object> {
  const warnings: string[] = []
  const onEvent = ({ level, event }: LogEvent) => level === 'info' || warnings.push(event)
  await run(await open('plain', { ...UNNAMED, onEvent }), 40, 'snapshot', 50)
  const plain = await run(await open('plain', { ...UNNAMED, onEvent }))
  if (format < 6) return { plain, warnings }

  const quiet = { onEvent: () => {} }
  const editedRules = await refusalOf(open('shop', { ...V2, ...quiet, apply: paysUpTo(400) }))
  const oldRules = await refusalOf(open('shop', { ...V1, ...quiet }))
  let shop = await open('shop', { ...V2, onEvent })
  const readers = await shop.readers()
  const unread = await listOf((await shop.openReader('mailer')).changes(), (it) => it.change)
  const hasPrototype = shop.state.byAmount instanceof Object
  // Now only the stored `keepChangesMs` holds the old changes.
  for (const { name } of readers) await shop.removeReader(name)
  await run(shop, 402, 'snapshot', 403, 'snapshot')
  shop = await open('shop', { ...V2, onEvent })
  const changes = await listOf(shop.changes(), (it) => [it.offset, it.version, it.change].join(' '))
  const state = await run(shop)
  const { stop } = JSON.parse(await describe('stopped')) as { stop: MachineStop }
  return {
    plain,
    editedRules,
    oldRules,
    readers,
    unread,
    hasPrototype,
    changes,
    state,
    stop: { code: stop.code, offset: stop.offset, atMs: stop.atMs },
    warnings,
    ...(format >= 7 && {
      ledger: await askResults(open),
      editedWhileRunning: await eventsOfEditedRules(open),
    }),
  }
}

async function inFolder<T>(scene: Scene, work: (place: Place) => Promise<T>): Promise<T> {
  const { openStateMachine } = await load(scene, 'embedded')
  return work({
    format: scene.format,
    open: (name, rules) => openStateMachine(join(scene.folder, name), rules),
    describe: (name) =>
      scene.command('log', 'describe', join(scene.folder, name), '--format', 'json'),
  })
}

async function onNode<T>(scene: Scene, work: (place: Place) => Promise<T>): Promise<T> {
  const { openStateMachine } = await load(scene, 'replicated/package')
  return withNode(scene, {}, ({ brokers }) =>
    work({
      format: scene.format,
      open: (name, rules) => openStateMachine(name, { ...rules, brokers }),
      describe: (name) => scene.command('log', 'describe', name, '--format', 'json', '-b', brokers),
    }),
  )
}

export const embeddedMachine: Story = {
  since: 4,
  write: (scene) => inFolder(scene, write),
  ask: (scene) => inFolder(scene, ask),
}

export const replicatedMachine: Story = {
  since: 5,
  write: (scene) => onNode(scene, write),
  ask: (scene) => onNode(scene, ask),
}
