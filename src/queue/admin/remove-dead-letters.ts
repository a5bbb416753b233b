/** Retries or deletes dead letters under a lock, so that concurrent callers do not interfere. */
import type { ClusterClient } from '../../client/index.ts'
import { QueueError } from '../errors.ts'
import { DeadLetterLock } from '../state/dead-letter-lock.ts'
import { SharedState } from '../state/shared-state.ts'
import { countDeadLetters, removeDeadLetters } from '../storage/dead-letters.ts'
import { JobStore } from '../storage/job-store.ts'
import type { Layout } from '../storage/layout.ts'
import { readSizeLimits } from '../storage/setup.ts'
import { checkQueueExists } from './queues.ts'

export interface DeadLetterSelection {
  /** Null: all. */
  readonly ids: readonly string[] | null
  /** End offsets from `countDeadLetters`. Dead letters written after them are kept. */
  readonly ends?: readonly number[] | undefined
}

export interface Removal {
  readonly count: number
  /** The ids that match no dead letter. */
  readonly notFound: readonly string[]
}

/** For the command line and the console, which have no open queue. */
export async function retryOrDeleteDeadLetters(
  client: ClusterClient,
  layout: Layout,
  purpose: 'retry' | 'delete',
  choice: DeadLetterSelection,
): Promise<Removal> {
  await checkQueueExists(client, layout)
  const store = new JobStore(client, layout, await readSizeLimits(client, layout))
  const shared = new SharedState(client, layout)
  try {
    return await removeUnderLock(store, shared, purpose, choice)
  } finally {
    await shared.close()
  }
}

/** Throws QueueError and the client's errors. */
export async function removeUnderLock(
  store: JobStore,
  shared: SharedState,
  purpose: 'retry' | 'delete',
  { ids, ends }: DeadLetterSelection,
): Promise<Removal> {
  const notFound = new Set(ids)
  // A call that has nothing to do creates no shared state.
  if (ids?.length === 0 || (await countDeadLetters(store.client, store.layout)).count === 0) {
    return { count: 0, notFound: [...notFound] }
  }
  const lock = await DeadLetterLock.acquire(shared).catch((error: unknown) => {
    // If ACLs deny the shared state, go on without the lock. That is safe for a single caller.
    if (error instanceof QueueError && error.code === 'NOT_ALLOWED') return null
    throw error
  })
  try {
    const onRemoved = (id: string): void => void notFound.delete(id)
    const count = await removeDeadLetters(store, purpose, ids, { ends, onRemoved, lock })
    return { count, notFound: [...notFound] }
  } finally {
    await lock?.release()
  }
}
