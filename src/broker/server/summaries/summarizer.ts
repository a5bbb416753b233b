/**
 * Offloads the decompression and scanning of produced batches to worker threads. For each batch a
 * thread returns a summary: the few numbers that validation needs, such as the range of timestamps.
 * The request waits for the threads and then runs like any other, so leadership, ACLs and the
 * topic's configuration are checked as of that moment. A summary is only an optimization: without
 * one, `checkProduced` does all the work on the event loop.
 */
import { threadEntry } from '#foundation/base'
import type { Io, JobDone, JobPool } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import type { ProduceRequest } from '#kafka/protocol'
import { isCompressedBatch, summarizeBatch } from '#kafka/records'
import type { BatchSummary } from '#kafka/records'
import { authorizeTopicRef } from '#broker/partition-leader'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'

type Request = Decoded<typeof ProduceRequest>

export interface BatchSummaries {
  /** Keyed by the `records` buffer of each partition in the request. */
  readonly byRecords: ReadonlyMap<Buffer | null, BatchSummary>
  /** The time that the threads have used. */
  readonly spentMs: number
}

export function openBatchScanPool({ openJobPool }: Io): JobPool | null {
  return openJobPool?.({ job: summarizeBatch, entry: threadEntry('summaries/worker') }) ?? null
}

/**
 * Submits the request's compressed batches to the worker threads. Returns null if the pool accepts
 * none of them.
 */
export function summarizeInThreads(
  broker: Broker,
  request: Request,
  { authorizeTopic }: RequestContext,
): Promise<BatchSummaries> | null {
  const { batchScanPool } = broker
  if (!batchScanPool) return null
  let jobs: SummaryJobs | null = null
  for (const { name, topicId, partitionData } of request.topicData) {
    for (const { records } of partitionData) {
      if (records === null || !isCompressedBatch(records)) continue
      // Only a client with WRITE on the topic may use the worker threads.
      if (authorizeTopicRef(broker, name === '' ? { topicId } : { name }, authorizeTopic) !== 0)
        break
      jobs ??= new SummaryJobs()
      jobs.offer(batchScanPool, records)
    }
  }
  return jobs?.whenDone() ?? null
}

class SummaryJobs implements BatchSummaries {
  readonly byRecords = new Map<Buffer | null, BatchSummary>()
  spentMs = 0
  #pendingJobCount = 0
  #resolve: ((summaries: BatchSummaries) => void) | null = null

  offer(pool: JobPool, records: Buffer): void {
    const done: JobDone = (result, spentMs) => {
      if (result !== null) this.byRecords.set(records, result as BatchSummary)
      this.spentMs += spentMs
      if (--this.#pendingJobCount === 0) this.#resolve?.(this)
    }
    if (pool.offer(records, done)) this.#pendingJobCount += 1
  }

  whenDone(): Promise<BatchSummaries> | null {
    return this.#pendingJobCount === 0 ? null : new Promise((resolve) => (this.#resolve = resolve))
  }
}
