/**
 * A worker of `job-queue.ts`. It appends each job that it has done to the file `runs`, which
 * outlives its `kill -9`. It closes its queue on SIGTERM.
 *
 *     node test/soak/job-queue-worker.ts BROKERS QUEUE FOLDER CLOCK_OFF_MS
 */
import { existsSync, openSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { FinalError, openQueue } from '#libraries/queue/package'
import type { Job, QueueError } from '#libraries/queue/package'
import { optionsFor, SCHEDULE } from './job-queue-shadow.ts'
import type { Run, SoakJob } from './job-queue-shadow.ts'

const [brokers = '', name = '', folder = '', offMs = ''] = process.argv.slice(2)
const runs = openSync(join(folder, 'runs'), 'a')

async function handle({
  id,
  value: { number, kind, dueMs },
  attempt,
}: Job<SoakJob>): Promise<void> {
  const run: Run = { id, number, earlyMs: Math.max(0, dueMs - Date.now()) }
  if (kind === 'final' && !existsSync(join(folder, 'fixed'))) {
    throw new FinalError('There is no such address')
  }
  if (kind === 'flaky' && attempt < 3) throw new Error('The provider is down')
  if (kind === 'slow') await sleep(50)
  writeSync(runs, `${JSON.stringify(run)}\n`)
}

function onError({ code, message }: QueueError): void {
  if (code !== 'JOB_FAILED' && code !== 'JOB_DEAD') console.error(`${code}: ${message}`)
}

const queue = await openQueue(name, { ...optionsFor(brokers, Number(offMs)), onError })
queue.work(handle, { concurrency: 100, pauseMs: 200 })
process.once('SIGTERM', () => void queue.close())
await queue.schedule(...SCHEDULE, { number: -process.pid, kind: 'quick', dueMs: 0 }).catch(onError)
console.log('working')
