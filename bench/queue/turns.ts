/** One turn of each load on one system. A turn begins with an empty queue. */
import { setTimeout as sleep } from 'node:timers/promises'
import { runOk } from '../../test/harness/processes.ts'
import { cpuSecondsOf, residentBytesOf } from '../lib/figures.ts'
import type { System } from './systems.ts'

/** The concurrency of a worker that only has to empty the queue, or to be busy. */
const MANY = 100
/** Between the jobs whose latency is measured. */
const PAUSE_MS = 5
/** How long a worker waits or works before its memory is read. */
const SETTLING_MS = 2_000
/** V8 frees the garbage of a process's start within this time, as it does while a backlog is added. */
const REST_MS = 35_000

async function open(system: System, queue: 'mails' | 'urgent' | 'orders' = 'mails'): Promise<void> {
  const { server, folder, adder, worker } = system
  const place = { port: server.port, folder, queue, isUrgent: queue === 'urgent' }
  await adder.call('open', place)
  await worker.call('open', place)
}

/** Waits for the worker. Each job must have run once, and the server must know that all are done. */
async function finish({ name, adder, worker }: System, addedCount: number): Promise<void> {
  await worker.call('untilStarted', addedCount)
  await worker.call('close')
  const [started, unfinished] = [await worker.call('started'), await adder.call('unfinished')]
  await adder.call('close')
  if (started === addedCount && unfinished === 0) return
  throw new Error(`${name} has run ${started} of ${addedCount} jobs, and ${unfinished} are left`)
}

/** What the last turn left in the page cache is not to be written to the device during this one. */
const sync = (): Promise<unknown> => runOk('sync', [])

/**
 * Jobs a second of a backlog of about `jobs`. The first fifth does not count. It is enough to time
 * the handlers: all three queues give a slot its next job only when the last is stored as done.
 */
export async function workTurn(system: System, concurrency: number, jobs: number): Promise<number> {
  const fifth = Math.ceil(jobs / 5 / concurrency) * concurrency
  await open(system)
  await system.adder.call('fill', 5 * fifth + concurrency)
  await system.adder.call('tidy')
  await sync()
  await system.worker.call('work', concurrency, 0)
  await finish(system, 5 * fifth + concurrency)
  return system.worker.call('rate', fifth, 5 * fifth)
}

/** Acknowledged jobs a second, while no worker runs. */
export async function addTurn(
  system: System,
  loops: number,
  durationMs: number,
  hasIds: boolean,
): Promise<number> {
  const { adder, worker } = system
  // The workers of a queue that has had ids follow its shared state from then on.
  await open(system, hasIds ? 'orders' : 'mails')
  await sync()
  const lead = await adder.call('add', loops, durationMs / 5, 0, hasIds)
  const { count, perSecond } = await adder.call('add', loops, durationMs, 0, hasIds)
  await adder.call('tidy')
  await worker.call('work', MANY, 0)
  await finish(system, lead.count + count)
  return perSecond
}

/** For each job, the milliseconds from the call of `add` until its handler runs in an idle worker. */
export async function latencyTurn(system: System, durationMs: number): Promise<number[]> {
  const { adder, worker } = system
  await open(system, 'urgent')
  await sync()
  await worker.call('work', 1, 0)
  // The first job shows that the worker is ready.
  await adder.call('fill', 1)
  await adder.call('tidy')
  await worker.call('untilStarted', 1)
  const { count } = await adder.call('add', 1, durationMs, PAUSE_MS)
  await finish(system, 1 + count)
  return (await worker.call('delaysMs')).slice(1)
}

/** Starts a worker on each of so many empty queues, in one process. They stay. */
export async function startIdling(
  { server, folder, worker }: System,
  count: number,
): Promise<void> {
  await worker.call('open', { port: server.port, folder, queue: 'idle', isUrgent: false })
  await worker.call('workOnOthers', count)
}

/** The cores that the workers' process takes, and its server, after a rest. */
export async function idleTurn({ server, worker }: System, restMs: number, forMs: number) {
  await sleep(restMs)
  const before = new Map(
    [worker.pid, ...(await server.pids())].map((it) => [it, cpuSecondsOf([it])]),
  )
  await sleep(forMs)
  const coresOf = (pids: readonly number[]): number =>
    pids.reduce((sum, it) => sum + cpuSecondsOf([it]) - (before.get(it) ?? 0), 0) / (forMs / 1000)
  return { worker: coresOf([worker.pid]), server: coresOf(await server.pids()) }
}

/** The memory with so many waiting jobs and a worker that takes its time. They stay in the queue. */
export async function memoryTurn(system: System, jobs: number) {
  const { server, adder, worker } = system
  await open(system)
  await Promise.all([adder.call('fill', jobs + MANY), sleep(REST_MS)])
  await adder.call('tidy')
  await worker.call('work', MANY, SETTLING_MS / 2)
  await worker.call('untilStarted', MANY)
  await sleep(SETTLING_MS)
  const bytes = { server: await server.memoryBytes(), worker: residentBytesOf([worker.pid]) }
  await worker.call('close')
  await adder.call('close')
  return bytes
}
