/**
 * Fetches batches of many logs at once from the archiver's source, so that each log gets its turn
 * and memory stays bounded.
 */
import { AssertionError } from '#foundation/base'
import { TimeSlice } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { Fetched, Source, FetchRange } from '../source.ts'

const FETCH_BYTES_MAX = 8 * 1024 * 1024
const WANTS_MAX = 1000
const BUFFERED_BYTES_MAX = 32 * 1024 * 1024

/** Work on one log that needs its batches. */
export interface Job {
  readonly log: string
  /** What it holds in memory, and {@link flush} hands to the writer. */
  readonly bufferedBytes: number
  want(): FetchRange
  /** @returns true if it wants more */
  take(answer: Fetched, nowMs: number): Promise<boolean>
  flush(): Promise<void>
}

/**
 * Runs jobs, and removes those that end from `queue`. A job that was answered goes to the back, so
 * a log that is far behind cannot starve the others. No job holds bytes afterwards.
 *
 * @param queue by log
 * @param mustPause asked after each fetch, with the bytes of all so far
 * @returns the bytes fetched
 */
export async function runJobs(
  clock: Clock,
  source: Source,
  queue: Map<string, Job>,
  mustPause: (fetchedBytes: number) => boolean,
): Promise<number> {
  const budget = new TimeSlice(clock, 'urgent')
  let fetchedBytes = 0
  while (queue.size > 0) {
    const answers = await fetchNext(source, queue)
    const nowMs = clock.wallMs()
    for (const answer of answers) {
      const job = queue.get(answer.log)
      if (job === undefined) continue
      if (answer.kind === 'batches') fetchedBytes += answer.bytes.length
      queue.delete(job.log)
      if (await job.take(answer, nowMs)) queue.set(job.log, job)
      if (budget.isSpent()) await budget.yield()
    }
    const isPausing = mustPause(fetchedBytes)
    let bufferedBytes = 0
    for (const job of queue.values()) bufferedBytes += job.bufferedBytes
    if (isPausing || bufferedBytes > BUFFERED_BYTES_MAX) {
      for (const job of queue.values()) await job.flush()
    }
    if (isPausing) break
  }
  return fetchedBytes
}

/** A fetch that fails as a whole fails each of its logs. */
async function fetchNext(source: Source, queue: Map<string, Job>): Promise<readonly Fetched[]> {
  const wants: FetchRange[] = []
  for (const job of queue.values()) {
    if (wants.push(job.want()) === WANTS_MAX) break
  }
  let reason = 'the source gave no answer'
  try {
    const answers = await source.fetch(wants, FETCH_BYTES_MAX)
    if (answers.some(({ log }) => queue.has(log))) return answers
  } catch (error) {
    if (error instanceof AssertionError || !(error instanceof Error)) throw error
    reason = error.message
  }
  return wants.map(({ log }) => ({ log, kind: 'failed', reason }))
}
