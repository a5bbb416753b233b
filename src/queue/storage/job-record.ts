/**
 * A job as a record. Its value is the user's bytes, and its state travels in headers, as text. So
 * any Kafka producer can add a job, and any consumer can read one.
 */
import type { ConsumedRecord, ProducedRecord } from '../../client/index.ts'
import type { Entropy } from '../../io/index.ts'
import { BATCH_HEADER_SIZE } from '../../records/index.ts'
import type { RecordHeader } from '../../records/index.ts'

export interface JobRecord {
  readonly id: string
  readonly key: Buffer | null
  readonly value: Buffer | null
  /** Those that are not the queue's own. */
  readonly headers: readonly RecordHeader[]
  /** How often its handler has failed. */
  readonly attempts: number
  /** How often a worker has had it and never answered, as after a crash. */
  readonly interruptions: number
  /** The wall time before which it must not run; 0 for none. */
  readonly dueMs: number
  /** Null unless other jobs may be duplicates of this one. */
  readonly claim: Claim | null
}

/** Of the jobs that claim one key for times that overlap, only one runs (state/machine.ts). */
export interface Claim {
  /** The job's own id, or the name of the due time or the dead letter that it stands for. */
  readonly key: string
  /** Random. It tells the copies of one job from those of another. */
  readonly token: number
  readonly fromMs: number
  readonly untilMs: number
}

/** Why a job is a dead letter. */
export interface Failure {
  readonly error: string
  readonly stack: string | null
  /** Names a letter that has been copied to the end of its topic, by its first place. */
  readonly origin?: string
}

const PREFIX = 'highwater.job.'
/** The headers of a letter that a broker has written (KIP-1191). It has none of the job's. */
const BROKER_PREFIX = '__dlq.errors.'
/** An id must fit into a dead letter and into a message. */
export const ID_LENGTH_MAX = 500
const DAY_MS = 86_400_000
/** The most that the lengths and other numbers of a record, or of a header, can take. */
const RECORD_OVERHEAD = 24
const HEADER_OVERHEAD = 10

type Fact = 'id' | 'attempts' | 'interruptions' | 'due' | 'error' | 'stack' | 'claim' | 'origin'

export function newJob(id: string, value: Buffer | null, dueMs = 0): JobRecord {
  return { id, key: null, value, headers: [], attempts: 0, interruptions: 0, dueMs, claim: null }
}

export function newClaim(entropy: Entropy, key: string, fromMs: number, forMs = DAY_MS): Claim {
  return { key, token: Math.floor(entropy.random() * 2 ** 31), fromMs, untilMs: fromMs + forMs }
}

export function recordOf(job: JobRecord, failure?: Failure): ProducedRecord {
  const headers = [...job.headers]
  const note = (name: Fact, fact: string | number | null | undefined): void => {
    if (fact) headers.push({ key: PREFIX + name, value: Buffer.from(String(fact)) })
  }
  note('id', job.id)
  note('attempts', job.attempts)
  note('interruptions', job.interruptions)
  note('due', job.dueMs)
  note('claim', job.claim && claimText(job.claim, job.id))
  note('origin', failure?.origin)
  note('error', failure?.error)
  note('stack', failure?.stack)
  return { key: job.key, value: job.value, headers }
}

/** For a record of a level: adds how long after its append the job is due. */
export function withWait(record: ProducedRecord, waitMs: number): ProducedRecord {
  const header = { key: `${PREFIX}wait`, value: Buffer.from(String(waitMs)) }
  return { ...record, headers: [...record.headers, header] }
}

export function waitMsOf(record: ConsumedRecord): number | null {
  const waitMs = Number(headerText(record, `${PREFIX}wait`))
  return Number.isSafeInteger(waitMs) && waitMs > 0 ? waitMs : null
}

/** No job: see worker/leader-clocks.ts. It is never due, so an older worker never runs it. */
export const CLOCK_PROBE = newJob('clock-probe', null, Number.MAX_SAFE_INTEGER)

export function isClockProbe({ dueMs, value }: JobRecord): boolean {
  return dueMs === CLOCK_PROBE.dueMs && value === null
}

/** Never less than the size of a batch with only this record, to which `max.message.bytes` applies. */
export function batchBytesOf({ key, value, headers }: ProducedRecord): number {
  let sizeBytes = BATCH_HEADER_SIZE + RECORD_OVERHEAD + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) {
    sizeBytes += HEADER_OVERHEAD + Buffer.byteLength(header.key) + (header.value?.length ?? 0)
  }
  return sizeBytes
}

/**
 * Takes any record. A header that is missing or makes no sense counts as that of a new job.
 *
 * @param place names the record's partition; with the offset it is the id of a job that has none
 */
export function jobOf(record: ConsumedRecord, place: string): JobRecord {
  const count = (name: Fact): number => {
    const number = Number(headerText(record, PREFIX + name) ?? 0)
    return Number.isSafeInteger(number) && number > 0 ? number : 0
  }
  const named = headerText(record, `${PREFIX}id`)
  const id = named && named.length <= ID_LENGTH_MAX ? named : `${place}@${record.offset}`
  return {
    id,
    key: record.key,
    value: record.value,
    headers: record.headers.filter(
      ({ key }) => !key.startsWith(PREFIX) && !key.startsWith(BROKER_PREFIX),
    ),
    attempts: count('attempts'),
    interruptions: count('interruptions'),
    dueMs: count('due'),
    claim: claimIn(headerText(record, `${PREFIX}claim`), id),
  }
}

/** The failure in a dead letter, which a worker or a broker may have written. */
export function failureOf(record: ConsumedRecord): Failure {
  const error = headerText(record, `${PREFIX}error`)
  if (error !== null) return { error, stack: headerText(record, `${PREFIX}stack`) }
  const [topic, partition, offset, message] = ['topic', 'partition', 'offset', 'message'].map(
    (name) => headerText(record, BROKER_PREFIX + name),
  )
  if (topic === null) return { error: 'The record names no error', stack: null }
  return {
    error: `The broker has given up offset ${offset} of ${topic}-${partition}: ${message}`,
    stack: null,
  }
}

/** Null if the letter is in its first place. */
export function originOf(record: ConsumedRecord): string | null {
  return headerText(record, `${PREFIX}origin`)?.slice(0, ID_LENGTH_MAX / 2) ?? null
}

function claimText({ key, token, fromMs, untilMs }: Claim, id: string): string {
  return `${token} ${fromMs} ${untilMs}${key === id ? '' : ` ${key}`}`
}

function claimIn(text: string | null, id: string): Claim | null {
  const found =
    text === null ? null : /^(\d{1,15}) (\d{1,15}) (\d{1,15})(?: (.{1,500}))?$/s.exec(text)
  if (found === null) return null
  const [, token, fromMs, untilMs, key = id] = found
  return { key, token: Number(token), fromMs: Number(fromMs), untilMs: Number(untilMs) }
}

function headerText({ headers }: ConsumedRecord, name: string): string | null {
  return headers.findLast(({ key }) => key === name)?.value?.toString() ?? null
}
