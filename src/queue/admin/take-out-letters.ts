/** Retries and deletes dead letters so that calls of several processes do not disturb each other. */
import type { ClusterClient } from '../../client/index.ts'
import { QueueError } from '../errors.ts'
import { LetterLock } from '../state/letter-lock.ts'
import { SharedState } from '../state/shared-state.ts'
import { countDeadLetters, removeDeadLetters } from '../storage/dead-letters.ts'
import { JobStore } from '../storage/job-store.ts'
import type { Layout } from '../storage/layout.ts'
import { readSizeLimits } from '../storage/setup.ts'
import { checkQueueExists } from './queues.ts'

export interface LetterChoice {
  /** Null: all. */
  readonly ids: readonly string[] | null
  /** From `countDeadLetters`. Letters that have come since then stay. */
  readonly ends?: readonly number[] | undefined
}

export interface Removal {
  readonly count: number
  /** The ids that no letter has. */
  readonly notFound: readonly string[]
}

/** For the command line and the console, which have no open queue. */
export async function takeOutLetters(
  client: ClusterClient,
  layout: Layout,
  purpose: 'retry' | 'delete',
  choice: LetterChoice,
): Promise<Removal> {
  await checkQueueExists(client, layout)
  const store = new JobStore(client, layout, await readSizeLimits(client, layout))
  const shared = new SharedState(client, layout)
  try {
    return await takeOutInTurn(store, shared, purpose, choice)
  } finally {
    await shared.close()
  }
}

/** Throws QueueError and the client's errors. */
export async function takeOutInTurn(
  store: JobStore,
  shared: SharedState,
  purpose: 'retry' | 'delete',
  { ids, ends }: LetterChoice,
): Promise<Removal> {
  const notFound = new Set(ids)
  // A call that has nothing to do creates no shared state.
  if (ids?.length === 0 || (await countDeadLetters(store.client, store.layout)).count === 0) {
    return { count: 0, notFound: [...notFound] }
  }
  const lock = await LetterLock.acquire(shared).catch((error: unknown) => {
    // The rights for the queue's three topics are enough for one caller at a time.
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
