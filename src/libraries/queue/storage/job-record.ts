/**
 * Encodes a job as a Kafka record, and decodes it. The value is the user's bytes, and the job's
 * state is in text headers. So any Kafka producer can add a job, and any consumer can read one.
 */
import type { Entropy } from '#foundation/io'
import { BATCH_HEADER_SIZE } from '#kafka/records'
import type { RecordHeader } from '#kafka/records'
import type { ConsumedRecord, ProducedRecord } from '#client'
import type { AddOptions } from '../api.ts'

export interface JobRecord {
  readonly id: string
  readonly key: Buffer | null
  readonly value: Buffer | null
  /** The user's headers, without the `highwater.job.*` ones. */
  readonly headers: readonly RecordHeader[]
  /** How many times its handler has failed. */
  readonly attempts: number
  /**
   * How many times the job has stalled: it was delivered to a worker that never acknowledged it, as
   * after a crash.
   */
  readonly interruptions: number
  /** The wall time before which it must not run; 0 for none. */
  readonly dueMs: number
  /**
   * The deduplication key that the job claims for a time window (not a worker's lease on the job).
   * Null unless the job is deduplicated.
   */
  readonly claim: DedupClaim | null
  /** Only in a retried dead letter, which has a new claim: see {@link addedMsOf}. */
  readonly addedMs?: number
  /** Where this record lies in the queue's own topics. */
  readonly place?: JobLocation | undefined
  /** The job's first record since it was added or last started. Its copies keep this place. */
  readonly firstPlace?: JobLocation | undefined
}

export interface JobLocation {
  /** The topic's id and the index. */
  readonly partition: string
  readonly leaderEpoch: number
  readonly offset: number
}

/**
 * A deduplication key with a time window. Of the jobs with the same key and overlapping windows,
 * only the first runs (state/machine.ts).
 */
export interface DedupClaim {
  /**
   * The job id that the caller chose, or the id of a scheduled run, or of a retried dead letter.
   */
  readonly key: string
  /**
   * Random. All records of one job (its retries, for example) have the same token. A duplicate that
   * was added separately has a different one.
   */
  readonly token: number
  readonly fromMs: number
  readonly untilMs: number
}

/** Why a job is a dead letter. */
export interface JobFailure {
  readonly error: string
  readonly stack: string | null
  /**
   * The original partition, offset and timestamp of a dead letter that was copied within its topic.
   */
  readonly origin?: string
}

const PREFIX = 'highwater.job.'
/**
 * The header prefix in dead letters that a broker writes (KIP-1191). They lack the job's headers.
 */
const BROKER_PREFIX = '__dlq.errors.'
/** Bounded, because the id is copied into dead letters and error messages. */
export const ID_LENGTH_MAX = 500
const DAY_MS = 86_400_000
/** Upper bounds for the varint fields of a record and of a header, in bytes. */
const RECORD_OVERHEAD = 24
const HEADER_OVERHEAD = 10

type JobHeaderName =
  | 'id'
  | 'attempts'
  | 'interruptions'
  | 'due'
  | 'error'
  | 'stack'
  | 'claim'
  | 'added'
  | 'origin'
  | 'first'

export function newJob(id: string, value: Buffer | null, dueMs = 0): JobRecord {
  return { id, key: null, value, headers: [], attempts: 0, interruptions: 0, dueMs, claim: null }
}

export function withPlace(job: JobRecord, place: JobLocation): JobRecord {
  return { ...job, place, firstPlace: job.firstPlace ?? place }
}

/** Forgets the job's earlier records, so that no earlier `cancelAll` cancels its next copy. */
export function withoutPlaces(job: JobRecord): JobRecord {
  return { ...job, place: undefined, firstPlace: undefined }
}

export function isReservedHeader(key: string): boolean {
  return key.startsWith(PREFIX) || key.startsWith(BROKER_PREFIX)
}

/** Copies the values, so that the caller may reuse its bytes. */
export function withHeaders(job: JobRecord, given: AddOptions['headers']): JobRecord {
  if (given === undefined) return job
  const headers = Object.entries(given).flatMap(([key, value]) =>
    value === undefined ? [] : [{ key, value: Buffer.from(value) }],
  )
  return { ...job, headers }
}

export function newDedupClaim(
  entropy: Entropy,
  key: string,
  fromMs: number,
  windowMs = DAY_MS,
): DedupClaim {
  return { key, token: Math.floor(entropy.random() * 2 ** 31), fromMs, untilMs: fromMs + windowMs }
}

/**
 * The claim of a job with a custom id. Without a window, it also holds the id while the job waits.
 */
export function newIdClaim(
  entropy: Entropy,
  id: string,
  fromMs: number,
  windowMs?: number,
): DedupClaim {
  const claim = newDedupClaim(entropy, id, fromMs, windowMs)
  return windowMs === undefined ? { ...claim, token: claim.token + 2 ** 31 } : claim
}

/** It is stored as a bit of the token. */
export function holdsIdWhileWaiting({ token }: DedupClaim): boolean {
  return token >= 2 ** 31
}

/**
 * When the time window of the job's custom id began. 0 if the job has no custom id, or the time is
 * not known.
 */
export function addedMsOf({ id, claim, addedMs = 0 }: JobRecord): number {
  return claim?.key === id ? claim.fromMs : addedMs
}

export function newScheduledJob(
  entropy: Entropy,
  name: string,
  dueMs: number,
  value: Buffer,
): JobRecord {
  const id = `${name}@${new Date(dueMs).toISOString()}`
  return { ...newJob(id, value), claim: newDedupClaim(entropy, `schedule ${id}`, dueMs) }
}

/** True if `add` or {@link decodeJob} may have made up this id. */
export function isGeneratedId(id: string): boolean {
  return isIdFromAdd(id) || /-\d+@\d+$/.test(id)
}

/** As {@link isGeneratedId}, but false for any id that a caller is likely to choose. */
export function hasGeneratedForm(id: string): boolean {
  return isIdFromAdd(id) || /^[\w-]{22}-\d+(-\d+-\d+)?@\d+$/.test(id)
}

function isIdFromAdd(id: string): boolean {
  return /^[\w-]{22}\.\d+$/.test(id)
}

export function encodeJob(job: JobRecord, failure?: JobFailure): ProducedRecord {
  const headers = [...job.headers]
  const addHeader = (name: JobHeaderName, value: string | number | null | undefined): void => {
    if (value) headers.push({ key: PREFIX + name, value: Buffer.from(String(value)) })
  }
  addHeader('id', job.id)
  addHeader('attempts', job.attempts)
  addHeader('interruptions', job.interruptions)
  addHeader('due', job.dueMs)
  addHeader('claim', job.claim && formatClaim(job.claim, job.id))
  addHeader('added', job.addedMs)
  const first = failure === undefined ? job.firstPlace : undefined
  addHeader('first', first && formatPlace(first))
  addHeader('origin', failure?.origin)
  addHeader('error', failure?.error)
  addHeader('stack', failure?.stack)
  return { key: job.key, value: job.value, headers }
}

/** For a record in the topic of delayed jobs: adds how long after its append the job is due. */
export function withWaitHeader(record: ProducedRecord, waitMs: number): ProducedRecord {
  const header = { key: `${PREFIX}wait`, value: Buffer.from(String(waitMs)) }
  return { ...record, headers: [...record.headers, header] }
}

export function waitMsOf(record: ConsumedRecord): number | null {
  const waitMs = Number(headerText(record, `${PREFIX}wait`))
  return Number.isSafeInteger(waitMs) && waitMs > 0 ? waitMs : null
}

/**
 * Not a real job: a record that is written to read a leader's clock (worker/leader-clocks.ts). It
 * is never due.
 */
export const CLOCK_PROBE = newJob('clock-probe', null, Number.MAX_SAFE_INTEGER)

export function isClockProbe({ dueMs, value }: JobRecord): boolean {
  return dueMs === CLOCK_PROBE.dueMs && value === null
}

/** An upper bound for the size of a batch with only this record, to check `max.message.bytes`. */
export function batchBytesOf({ key, value, headers }: ProducedRecord): number {
  let sizeBytes = BATCH_HEADER_SIZE + RECORD_OVERHEAD + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) {
    sizeBytes += HEADER_OVERHEAD + Buffer.byteLength(header.key) + (header.value?.length ?? 0)
  }
  return sizeBytes
}

export interface FetchedRecord extends ConsumedRecord {
  /** That of its batch. */
  readonly leaderEpoch: number
}

/**
 * The restore of a cluster moves leader epochs to the clock, in units of ten seconds
 * (backup/restore/metadata.ts). This is the year 2001. No partition has so many elections.
 */
const RESTORE_EPOCH_MIN = 100_000_000

type DecodedRecord = ConsumedRecord & Partial<FetchedRecord>

export function withLeaderEpoch(record: ConsumedRecord, leaderEpoch: number): FetchedRecord {
  const { offset, timestampMs, key, value, headers } = record
  return { offset, timestampMs, key, value, headers, leaderEpoch }
}

/**
 * A restored cluster keeps its topics' ids, and uses the offsets of lost records again. The epoch
 * tells those records apart. So does the timestamp where two restores get the same epoch, because
 * that of their point is ahead of the clock.
 */
function generatedId(
  { offset, timestampMs, leaderEpoch = 0 }: DecodedRecord,
  label: string,
): string {
  return leaderEpoch < RESTORE_EPOCH_MIN
    ? `${label}@${offset}`
    : `${label}-${leaderEpoch}-${timestampMs}@${offset}`
}

/**
 * Decodes any record as a job. Missing or invalid headers get the defaults of a new job.
 *
 * @param partitionLabel identifies the record's partition. A job without an id header gets its
 * id from that: see {@link generatedId}.
 */
export function decodeJob(record: DecodedRecord, partitionLabel: string): JobRecord {
  const readNumber = (name: JobHeaderName): number => {
    const number = Number(headerText(record, PREFIX + name) ?? 0)
    return Number.isSafeInteger(number) && number > 0 ? number : 0
  }
  const idHeader = headerText(record, `${PREFIX}id`)
  const id =
    idHeader && idHeader.length <= ID_LENGTH_MAX ? idHeader : generatedId(record, partitionLabel)
  const job = {
    id,
    key: record.key,
    value: record.value,
    headers: record.headers.filter(({ key }) => !isReservedHeader(key)),
    attempts: readNumber('attempts'),
    interruptions: readNumber('interruptions'),
    dueMs: readNumber('due'),
    claim: parseClaim(headerText(record, `${PREFIX}claim`), id),
  }
  const addedMs = job.claim === null || job.claim.key === id ? 0 : readNumber('added')
  const firstPlace = parsePlace(headerText(record, `${PREFIX}first`))
  if (addedMs === 0 && firstPlace === null) return job
  return { ...job, ...(addedMs > 0 && { addedMs }), ...(firstPlace && { firstPlace }) }
}

/** The failure in a dead letter, which a worker or a broker may have written. */
export function failureOf(record: ConsumedRecord): JobFailure {
  const error = headerText(record, `${PREFIX}error`)
  if (error !== null) return { error, stack: headerText(record, `${PREFIX}stack`) }
  const [topic, partition, offset, message] = ['topic', 'partition', 'offset', 'message'].map(
    (name) => headerText(record, BROKER_PREFIX + name),
  )
  if (topic === null) return { error: 'The record has no error header', stack: null }
  return {
    error: `The broker has dead-lettered offset ${offset} of ${topic}-${partition}: ${message}`,
    stack: null,
  }
}

/** The original position of a dead letter. Null if it has never been copied. */
export function deadLetterOriginOf(record: ConsumedRecord): string | null {
  return headerText(record, `${PREFIX}origin`)?.slice(0, ID_LENGTH_MAX / 2) ?? null
}

function formatClaim({ key, token, fromMs, untilMs }: DedupClaim, id: string): string {
  return `${token} ${fromMs} ${untilMs}${key === id ? '' : ` ${key}`}`
}

function parseClaim(text: string | null, id: string): DedupClaim | null {
  const match =
    text === null ? null : /^(\d{1,15}) (\d{1,15}) (\d{1,15})(?: (.{1,500}))?$/s.exec(text)
  if (match === null) return null
  const [, token, fromMs, untilMs, key = id] = match
  return { key, token: Number(token), fromMs: Number(fromMs), untilMs: Number(untilMs) }
}

/** No other record ever has this text, even after a log has lost its end. */
export function formatPlace({ partition, leaderEpoch, offset }: JobLocation): string {
  return `${partition} ${leaderEpoch} ${offset}`
}

function parsePlace(text: string | null): JobLocation | null {
  const match = text === null ? null : /^(\S{1,40}) (\d{1,10}) (\d{1,15})$/.exec(text)
  if (match === null) return null
  const [, partition = '', leaderEpoch, offset] = match
  return { partition, leaderEpoch: Number(leaderEpoch), offset: Number(offset) }
}

function headerText({ headers }: ConsumedRecord, name: string): string | null {
  return headers.findLast(({ key }) => key === name)?.value?.toString() ?? null
}
