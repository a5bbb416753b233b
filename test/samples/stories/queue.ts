/** Two queues with jobs in every state. The shared state of one is replayed, and the other has a snapshot. */
import { inspect } from 'node:util'

import { present } from '#foundation/base'
import type { Queue, QueueError, WorkOptions } from '#libraries/queue/package'
import { eventually } from '../../harness/eventually.ts'
import { withNode } from '../node.ts'
import { listOf, load } from '../release.ts'
import type { Scene, Story } from '../release.ts'

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
const IDS = ['done', 'dead', 'failed', 'waiting', 'soon', 'late', 'cancelled', 'cancelled late']
const RICH = [new Date(0), 1n, new Map([[1, new Set([2])]]), Buffer.from('b'), NaN]

type Name = 'replayed' | 'snapshotted'

async function open(
  scene: Scene,
  brokers: string,
  name: Name,
  errors: string[] = [],
): Promise<Queue> {
  const { openQueue, richJson } = await load(scene, 'queue/package')
  return openQueue(name, {
    brokers,
    onError: ({ code }) => errors.push(code),
    ...(scene.format >= 5 && name === 'snapshotted' && { codec: richJson }),
    ...(scene.format >= 6 && name === 'replayed' && { keepHistoryMs: DAY_MS }),
  })
}

async function write(scene: Scene, brokers: string, name: Name): Promise<Queue> {
  const { format } = scene
  const add = (queue: Queue, id: string, options = {}) =>
    queue.add(id, { ...(format >= 5 && { id }), ...options })
  const runOnce = async (id: string, options: WorkOptions) => {
    const queue = await open(scene, brokers, name)
    await add(queue, id)
    await new Promise<void>((started) => {
      queue.work(() => {
        started()
        if (id === 'done') return { sent: true }
        throw Object.assign(new Error('no such address'), { stack: 'at send' })
      }, options)
    })
    await queue.close()
  }
  await runOnce('done', {})
  await runOnce('dead', { attempts: 1 })
  await runOnce('failed', { pauseMs: 10 * MINUTE_MS })

  const queue = await open(scene, brokers, name)
  await add(queue, 'waiting', format >= 6 ? { headers: { by: 'till' } } : {})
  await add(queue, 'soon', { delayMs: 20 * MINUTE_MS })
  await add(queue, 'late', { delayMs: 10 * DAY_MS })
  if (format < 5) return queue
  await queue.add(name === 'snapshotted' ? RICH : 'without an id')
  await queue.add('a duplicate', { id: 'waiting' })
  await add(queue, 'cancelled')
  await add(queue, 'cancelled late', { delayMs: 10 * DAY_MS })
  for (const id of ['cancelled', 'cancelled late']) await queue.cancel(id)
  await queue.schedule('daily', { cron: '30 13 * * *', timeZone: 'Europe/Berlin' }, 'scheduled')
  await queue.schedule(
    'seldom',
    { everyMs: 1000 * DAY_MS, ...(format >= 6 && { overlap: false }) },
    'never',
  )
  await queue.schedule('removed', { everyMs: MINUTE_MS }, 'never')
  await queue.removeSchedule('removed')
  await queue.pause()
  return queue
}

export interface QueueMachine {
  commit(change: unknown, options?: object): Promise<unknown>
  snapshot(): Promise<unknown>
}

/** Calls `onOpen` with the machine of each shared state that a queue opens during `work`. */
export async function watchingMachines<T>(
  scene: Scene,
  onOpen: (machine: QueueMachine) => void,
  work: () => Promise<T>,
): Promise<T> {
  type Open = (...args: unknown[]) => Promise<QueueMachine>
  const { ReplicatedMachine } = await load(scene, 'replicated/client')
  const openers = ReplicatedMachine as unknown as Record<'open' | 'openBuiltIn', Open>
  const name = scene.format >= 9 ? 'openBuiltIn' : 'open'
  const openMachine = openers[name]
  openers[name] = async (...args) => {
    const machine = await openMachine.apply(ReplicatedMachine, args)
    onOpen(machine)
    return machine
  }
  try {
    return await work()
  } finally {
    openers[name] = openMachine
  }
}

/** A queue stores a snapshot only after megabytes of changes, so this asks its machine for one. */
async function writeWithSnapshot(scene: Scene, brokers: string): Promise<void> {
  const machines: QueueMachine[] = []
  const queue = await watchingMachines(
    scene,
    (machine) => machines.push(machine),
    () => write(scene, brokers, 'snapshotted'),
  )
  await present(machines.at(-1), 'The queue has opened its state').snapshot()
  await queue.close()
}

async function ask(scene: Scene, brokers: string, name: Name): Promise<object> {
  const errors: string[] = []
  const queue = await open(scene, brokers, name, errors)
  try {
    const found = await look(queue, scene.format)
    return { ...found, ran: await runAll(queue, scene.format), errors }
  } finally {
    await queue.close()
  }
}

async function look(queue: Queue, format: number): Promise<object> {
  const jobs = (state: 'waiting' | 'delayed') =>
    listOf(queue.jobs(state), (it) => `${it.id} ${it.attempts} ${it.dueMs}`)
  return {
    dead: await listOf(queue.deadLetters(), (it) => ({ ...it, bytes: String(it.bytes) })),
    ...(format >= 5 && {
      counts: await queue.counts(),
      waiting: await jobs('waiting'),
      delayed: (await jobs('delayed')).sort(),
      schedules: await queue.schedules(),
      isPaused: await queue.isPaused(),
    }),
    ...(format >= 6 && { rows: await Promise.all(IDS.map((id) => queue.get(id))) }),
    ...(format >= 6 &&
      queue.name === 'replayed' && {
        history: await Promise.all(IDS.map((id) => queue.history(id))),
      }),
    ...(format >= 8 &&
      queue.name === 'replayed' && {
        results: await Promise.all(
          ['done', 'dead', 'cancelled', 'unknown'].map((id) =>
            queue.result(id).catch((error: QueueError) => error.code),
          ),
        ),
      }),
  }
}

/** The jobs that must not run lie ahead of `new`, so the wait does not end before their turn. */
async function runAll(queue: Queue, format: number): Promise<string[]> {
  if (format >= 5) {
    await queue.add('a later duplicate', { id: 'done' })
    await queue.resume()
  }
  await queue.retryDeadLetters()
  await queue.add('new')
  const ran: string[] = []
  queue.work(({ value, attempt, headers }) => {
    const pairs = headers.map((it) => `${it.key}=${String(it.value)}`)
    ran.push(
      [inspect(value, { breakLength: Infinity, compact: true }), attempt, ...pairs].join(' '),
    )
  })
  await eventually('all jobs that are due', () => ran.length >= (format >= 5 ? 7 : 5) || undefined)
  return ran.sort()
}

export const jobQueue: Story = {
  since: 4,
  write: (scene) =>
    withNode(scene, {}, async ({ brokers }) => {
      await (await write(scene, brokers, 'replayed')).close()
      if (scene.format >= 5) await writeWithSnapshot(scene, brokers)
    }),
  ask: (scene) =>
    withNode(scene, {}, ({ brokers }) => {
      const names: Name[] = scene.format >= 5 ? ['replayed', 'snapshotted'] : ['replayed']
      return Promise.all(names.map((name) => ask(scene, brokers, name)))
    }),
}
