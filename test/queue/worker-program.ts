/** A worker in a process of its own: `BOOTSTRAP NAME OPTIONS`. It prints lines `EVENT ID`. */
import { writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { openQueue } from '#libraries/queue/package'
import type { Job, QueueError, WorkOptions } from '#libraries/queue/package'
import type { Order } from './worker-process.fixture.ts'

const [brokers = '', name = '', options = ''] = process.argv.slice(2)

/** No line may wait in a buffer when the process is killed. */
function say(event: string, id: string | null): void {
  writeSync(1, `${event} ${id}\n`)
}

async function handle({ id, value: { to, ms = 0 }, attempt, signal }: Job<Order>): Promise<void> {
  say('started', id)
  if (to === 'compute' || to === 'block') {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
    if (to === 'compute') return say('done', id)
    await new Promise((resolve) => signal.addEventListener('abort', resolve))
    return say((signal.reason as QueueError).code, id)
  }
  if (to === 'crash') process.kill(process.pid, 'SIGKILL')
  await sleep(ms)
  if (to === 'fail' || (to === 'fail once' && attempt === 1)) throw new Error('as ordered')
  say('done', id)
}

const queue = await openQueue<Order>(name, {
  brokers,
  onError: ({ code, jobId, message }) =>
    code === 'JOB_FAILED' ? say('failed', jobId) : console.error(message),
})
queue.work(handle, JSON.parse(options) as WorkOptions)
process.once('SIGTERM', () => void queue.close())
