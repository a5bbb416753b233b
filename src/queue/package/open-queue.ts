/** Puts a queue on the real clock and network of the program that opens it. */
import { CONNECTION_OPTIONS } from '../../client/options/index.ts'
import type { ConnectionOptions } from '../../client/options/index.ts'
import { keepingAlive } from '../../io/index.ts'
import type { Clock } from '../../io/index.ts'
import { deleteQueue as deleteFromCluster } from '../admin/queues.ts'
import type { Queue, QueueOptions } from '../api.ts'
import { checkOptions, QUEUE_OPTIONS } from '../arguments.ts'
import type { QueueError, QueueErrorCode } from '../errors.ts'
import { asQueueError } from '../explain.ts'
import { JobQueue } from '../job-queue.ts'
import { layoutOf } from '../storage/layout.ts'
import { clientFor } from './client-options.ts'

const WARNING_INTERVAL_MS = 60_000

/**
 * Opens a queue, and creates it if it is new. It keeps the process alive until it is closed.
 *
 * @throws QueueError if the cluster cannot be reached, or its rights or settings could lose jobs
 */
// oxlint-disable-next-line no-explicit-any -- as from `JSON.parse`, so that a handler needs no cast
export async function openQueue<T = any>(
  name: string,
  options: QueueOptions<T>,
): Promise<Queue<T>> {
  checkOptions('open a queue', options, QUEUE_OPTIONS)
  const client = clientFor(options)
  const report = contained(options.onError ?? warnings(client.io.clock))
  const queue = await keepingAlive(() => JobQueue.open(client, name, { ...options, report }))
  void keepingAlive(() => queue.closed)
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
    return await keepingAlive(() => deleteFromCluster(client, layout))
  } catch (error) {
    throw asQueueError(error, `delete queue '${name}'`, layout)
  } finally {
    await client.end()
  }
}

function warnings(clock: Clock): (error: QueueError) => void {
  const warnedMs = new Map<QueueErrorCode, number>()
  return ({ code, message }) => {
    const nowMs = clock.monotonicMs()
    if (nowMs - (warnedMs.get(code) ?? -Infinity) < WARNING_INTERVAL_MS) return
    warnedMs.set(code, nowMs)
    // The text of a job's error may come from anybody.
    process.emitWarning(JSON.stringify(message).slice(1, -1), { type: 'QueueWarning', code })
  }
}

/** What the program's function throws is an uncaught exception, as in any callback, and no job's. */
function contained(onError: (error: QueueError) => void): (error: QueueError) => void {
  return (error) => queueMicrotask(() => onError(error))
}
