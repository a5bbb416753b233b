/**
 * Types of the console's data about job queues (`highwater/queue`): counts, workers, jobs and
 * schedules. A null figure means "unknown", unless its comment says something else.
 */
import type { Listed } from './lists.ts'
import type { Service } from './topics.ts'

export type JobState = 'waiting' | 'delayed' | 'dead'

export interface JobQueueRow {
  queue: string
  /** The jobs that are due, with those that run. */
  waiting: number | null
  delayed: number | null
  dead: number | null
  isPaused: boolean | null
  scheduleCount: number | null
  hasWorkers: boolean | null
  /** False until a worker has come. Only workers tell the cluster of the option `topic`. */
  hasBegun: boolean | null
  /** The topics of that option, as far as the cluster knows them. `waiting` includes their records. */
  sources: ReadonlyArray<{ topic: string; waiting: number }>
  service: Service
  /** Per second. Null also until it has been measured. */
  rates: JobRates | null
  /** Why a figure is unknown. */
  unknown: readonly string[]
}

/** A job counts once for each of its attempts. */
export interface JobRates {
  /** Jobs that became due. */
  incoming: number
  /** Jobs that a worker has finished with, whether they have succeeded or failed. No cancelled ones. */
  finished: number
}

export interface JobQueueDetail extends JobQueueRow {
  workers: readonly QueueWorker[] | null
  running: number | null
  /** The end offset of each partition of the dead letters' topic. */
  letterEnds: number[] | null
  /** The queue's own topics that exist. */
  topics: readonly string[]
}

export interface QueueWorker {
  memberId: string
  host: string
  /** Null also if it shares its host with another, and one of them runs jobs from the queue's `topic`. */
  running: number | null
}

export interface ListedJob {
  id: string
  /** Several jobs can have one id. A dead letter's `origin` tells it apart, and another job's `token`. */
  origin?: string | undefined
  token?: number | undefined
  /** When it became due, or a dead letter. Of a delayed job, when it will be due. */
  timeMs: number
  /** How often its handler has failed. */
  attempts: number
  /** How often a worker has had it and never answered. */
  interruptions: number
  /** Null: the job has none. */
  value: JobValue | null
  /** The first ones. Long names and values are cut. */
  headers: Listed<{ key: string; value: JobValue | null }>
  /** Null unless it is a dead letter. */
  error: string | null
  stack: string | null
  /** A dead letter that another group has written into the queue's topic. It cannot run. */
  isForeign: boolean
}

export interface JobValue {
  /** The value as text, or else in hex. */
  text: string
  sizeBytes: number
  /** `text` has only the start of the value. */
  isCut: boolean
}

export interface JobList {
  rows: readonly ListedJob[]
  /** More jobs match. They are not counted. */
  hasMore: boolean
}

export interface JobDescription {
  /** Null: the job has no row, and is in no list. */
  status: { state: string; attempts: number; sinceMs: number; dueMs: number | null } | null
  /** How many other jobs with that id each list has. */
  others: Readonly<Record<JobState, number>>
  history: ReadonlyArray<{
    outcome: string
    attempt: number | null
    startedMs: number | null
    endedMs: number
    error: string | null
    result: unknown
    isResultOmitted: boolean
  }>
  /** Why one of them cannot be had. */
  notes: readonly string[]
}

export interface ListedSchedule {
  name: string
  /** It has either `cron` and `timeZone`, or `everyMs`. */
  cron: string | null
  timeZone: string | null
  everyMs: number | null
  value: JobValue
  /** Null: there is none. */
  nextDueMs: number | null
  lastDueMs: number | null
}

export interface LetterChoice {
  queue: string
  /** Null: all letters below `ends`, so that those stay which the user has not seen. */
  id: string | null
  /** Without it, all letters with that id. */
  origin?: string | undefined
  ends: number[]
}
