/**
 * Finds out whether the topics still hold a record of a job with a deduplication key (a claim). A
 * search reads only until it has found the job. Each record is read at most once per leader epoch,
 * because within one epoch a log can lose records only at its start.
 */
import { crc32c, partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import { listStartAndEndOffsets } from '#client/offsets'
import { findBacklogs, readJobs } from './backlog.ts'
import type { JobState } from './backlog.ts'
import type { JobRecord } from './job-record.ts'
import type { QueueLayout } from './layout.ts'

type SoughtJob = Pick<JobRecord, 'id' | 'claim' | 'attempts'>

/** `unknown` if only an earlier attempt has a record, or if records have gone during the search. */
export type Presence = 'stored' | 'missing' | 'unknown'

/** The records with a claim from `from` to `end`. The arrays have an element for each. */
interface Scan {
  readonly epoch: string | undefined
  from: number
  end: number
  readonly hashes: number[]
  readonly offsets: number[]
  readonly attempts: number[]
}

export class ClaimIndex {
  readonly #client: ClusterClient
  readonly #layout: QueueLayout
  /** By partition name. */
  readonly #scans = new Map<string, Scan>()

  constructor(client: ClusterClient, layout: QueueLayout) {
    this.#client = client
    this.#layout = layout
  }

  /** Answers for each job. Calls must not overlap. Throws the client's errors. */
  async find(jobs: readonly SoughtJob[], firstList: JobState): Promise<Presence[]> {
    const [client, layout] = [this.#client, this.#layout]
    const epochs = await this.#readEpochs()
    const backlogs = [
      ...(await findBacklogs(client, layout, firstList)),
      ...(await findBacklogs(client, layout, firstList === 'waiting' ? 'delayed' : 'waiting')),
    ]
    // A copy is written before its original is finished. So all ends are read after all offsets.
    const ends = await listStartAndEndOffsets(client, backlogs)
    const parts = backlogs.map((backlog) => {
      const name = partitionName(backlog)
      const to = ends.get(name)?.end ?? 0
      const from = backlog.unfinishedFrom > to ? backlog.start : backlog.unfinishedFrom
      return { backlog: { ...backlog, to }, name, scan: this.#scanOf(name, epochs.get(name), from) }
    })
    const sought = jobs.map((job) => ({ job, hash: hashOf(job), foundAttempts: -1 }))
    const isStored = (it: (typeof sought)[number]) => it.foundAttempts >= it.job.attempts
    const search = ({ hashes, attempts }: Scan, start: number): void => {
      for (const it of sought) {
        for (let at = start; !isStored(it) && (at = hashes.indexOf(it.hash, at)) >= 0; at++)
          it.foundAttempts = Math.max(it.foundAttempts, attempts[at] ?? 0)
      }
    }
    for (const { scan } of parts) search(scan, 0)
    for (const { backlog, scan } of parts) {
      if (sought.every(isStored)) break
      for await (const page of readJobs(client, [{ ...backlog, from: scan.end }])) {
        const { length } = scan.hashes
        for (const { job, offset } of page) {
          scan.end = offset + 1
          if (job.claim === null) continue
          scan.hashes.push(hashOf(job))
          scan.offsets.push(offset)
          scan.attempts.push(job.attempts)
        }
        search(scan, length)
        if (sought.every(isStored)) break
      }
    }
    if (sought.every(isStored)) return jobs.map(() => 'stored')
    const starts = await listStartAndEndOffsets(client, backlogs)
    const epochsAfter = await this.#readEpochs()
    const isComplete = parts.every(
      ({ name, scan }) =>
        (starts.get(name)?.start ?? 0) <= scan.from && epochsAfter.get(name) === scan.epoch,
    )
    return sought.map((it) =>
      isStored(it) ? 'stored' : isComplete && it.foundAttempts < 0 ? 'missing' : 'unknown',
    )
  }

  #scanOf(name: string, epoch: string | undefined, from: number): Scan {
    let scan = this.#scans.get(name)
    if (scan === undefined || scan.epoch !== epoch || from < scan.from || from >= scan.end) {
      scan = { epoch, from, end: from, hashes: [], offsets: [], attempts: [] }
      this.#scans.set(name, scan)
    }
    const firstKept = scan.offsets.findIndex((offset) => offset >= from)
    for (const values of [scan.hashes, scan.offsets, scan.attempts])
      values.splice(0, firstKept < 0 ? Infinity : firstKept)
    scan.from = from
    return scan
  }

  /** The topic's id and the leader epoch, by partition name. */
  async #readEpochs(): Promise<Map<string, string>> {
    const { topics } = await this.#client.metadata([this.#layout.name, this.#layout.delayed])
    const epochs = new Map<string, string>()
    for (const { name, topicId, partitions } of topics) {
      for (const { partitionIndex, leaderEpoch } of partitions)
        epochs.set(partitionName(name ?? '', partitionIndex), `${topicId} ${leaderEpoch}`)
    }
    return epochs
  }
}

/** 52 bits, which are the same in all records of a job. */
function hashOf({ id, claim }: SoughtJob): number {
  return (claim?.token ?? 0) * 2 ** 20 + (crc32c(Buffer.from(id)) >>> 12)
}
