/**
 * Retries or deletes dead letters under a lock, so that concurrent callers do not interfere. The
 * lock is part of the queue's "shared state", a replicated state machine on a topic.
 */
import type { ClusterClient } from '#client'
import { QueueError } from '../errors.ts'
import { DeadLetterLock } from '../state/dead-letter-lock.ts'
import { SharedState } from '../state/shared-state.ts'
import { countDeadLetters, removeDeadLetters } from '../storage/dead-letters.ts'
import { JobStore } from '../storage/job-store.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { readSizeLimits } from '../storage/setup.ts'
import { checkQueueExists } from './queues.ts'

export interface DeadLetterSelection {
  /** The ids of the jobs to select; null selects all dead letters. */
  readonly ids: readonly string[] | null
  /** With one id: the `origin` of the one dead letter that is meant. */
  readonly origin?: string | undefined
  /** End offsets from `countDeadLetters`. Dead letters written after them are kept. */
  readonly ends?: readonly number[] | undefined
}

export interface DeadLetterRemovalResult {
  readonly count: number
  /** The ids that match no dead letter. */
  readonly notFound: readonly string[]
}

/** For the command line and the console, which have no open queue. */
export async function retryOrDeleteDeadLetters(
  client: ClusterClient,
  layout: QueueLayout,
  operation: 'retry' | 'delete',
  selection: DeadLetterSelection,
): Promise<DeadLetterRemovalResult> {
  await checkQueueExists(client, layout)
  const store = new JobStore(client, layout, await readSizeLimits(client, layout))
  const shared = new SharedState(client, layout)
  try {
    return await removeUnderLock(store, shared, operation, selection)
  } finally {
    await shared.close()
  }
}

/** Retries or deletes the selected dead letters. Throws QueueError or a Kafka client error. */
export async function removeUnderLock(
  store: JobStore,
  shared: SharedState,
  operation: 'retry' | 'delete',
  { ids, origin, ends }: DeadLetterSelection,
): Promise<DeadLetterRemovalResult> {
  const notFound = new Set(ids)
  // Return early if there is nothing to do, because taking the lock would create the shared state's
  // topics.
  if (ids?.length === 0 || (await countDeadLetters(store.client, store.layout)).count === 0) {
    return { count: 0, notFound: [...notFound] }
  }
  const lock = await DeadLetterLock.acquire(shared).catch((error: unknown) => {
    // If ACLs deny access to the shared state, continue without the lock. That is safe for a single
    // caller.
    if (error instanceof QueueError && error.code === 'NOT_ALLOWED') return null
    throw error
  })
  try {
    const onRemoved = (id: string): void => void notFound.delete(id)
    const count = await removeDeadLetters(store, operation, ids, {
      origin,
      ends,
      onRemoved,
      lock,
      record: (job, event) => shared.record(job, event),
    })
    return { count, notFound: [...notFound] }
  } finally {
    await lock?.release()
  }
}
