/** The public functions `openQueue` and `deleteQueue`, which use the real clock and network. */
import { inMicrotask, withProcessKeptAlive } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { CONNECTION_OPTIONS } from '#client/options'
import type { ConnectionOptions } from '#client/options'
import { deleteQueue as deleteFromCluster } from '../admin/queues.ts'
import type { Queue, QueueOptions } from '../api.ts'
import { checkOptions, QUEUE_OPTIONS } from '../arguments.ts'
import type { QueueError, QueueErrorCode } from '../errors.ts'
import { JobQueue } from '../job-queue.ts'
import { layoutOf } from '../storage/layout.ts'
import { asQueueError } from '../wrap-error.ts'
import { clientFor } from './client-options.ts'

const WARNING_INTERVAL_MS = 60_000

/**
 * Opens a queue, and creates it if it does not exist. The open queue keeps the process alive until
 * it is closed.
 *
 * @throws QueueError if the cluster cannot be reached, or its ACLs or settings could lose jobs
 */
// oxlint-disable-next-line no-explicit-any -- like `JSON.parse`, so that a handler needs no cast
export async function openQueue<T = any>(
  name: string,
  options: QueueOptions<T>,
): Promise<Queue<T>> {
  checkOptions('open a queue', options, QUEUE_OPTIONS)
  const client = clientFor(options)
  const report = deferToMicrotask(options.onError ?? throttledWarnings(client.io.clock))
  const queue = await withProcessKeptAlive(() =>
    JobQueue.open(client, name, { ...options, report }),
  )
  void withProcessKeptAlive(() => queue.closed)
  return queue
}

/**
 * Deletes a queue with its jobs, dead letters and schedules. Resolves with false if there is none.
 *
 * @throws QueueError REFUSED while the queue has workers
 */
export async function deleteQueue(name: string, options: ConnectionOptions): Promise<boolean> {
  checkOptions('delete a queue', options, CONNECTION_OPTIONS)
  const layout = layoutOf(name)
  const client = clientFor(options)
  try {
    return await withProcessKeptAlive(() => deleteFromCluster(client, layout))
  } catch (error) {
    throw asQueueError(error, `delete queue '${name}'`, layout)
  } finally {
    await client.end()
  }
}

function throttledWarnings(clock: Clock): (error: QueueError) => void {
  const lastWarnedAtMs = new Map<QueueErrorCode, number>()
  return ({ code, message }) => {
    const nowMs = clock.monotonicMs()
    if (nowMs - (lastWarnedAtMs.get(code) ?? -Infinity) < WARNING_INTERVAL_MS) return
    lastWarnedAtMs.set(code, nowMs)
    // Escape control characters: the message may contain untrusted text from a job.
    process.emitWarning(JSON.stringify(message).slice(1, -1), { type: 'QueueWarning', code })
  }
}

/**
 * Calls `onError` in a microtask. If it throws, that is an uncaught exception, as in any callback,
 * and does not fail a job.
 */
function deferToMicrotask(onError: (error: QueueError) => void): (error: QueueError) => void {
  return (error) => inMicrotask(() => onError(error))
}
