/**
 * The contract between a coordinator's pure state machine and the shard that runs it.
 *
 * A machine has two kinds of state. Only `apply` and `applyMarker` change the stored state, so it
 * always equals the result of replaying the log. Decisions change the state that is not in the log,
 * such as waiting requests and sessions.
 */
import { assert } from '../../base/index.ts'
import type { LogFields, LogLevel } from '../../io/index.ts'

/** Identifies a request that has not been answered yet. */
export type RequestId = number

/** A record to append. */
export interface DraftRecord {
  readonly key: Buffer
  /** null deletes the key. */
  readonly value: Buffer | null
}

/**
 * A record of the log, replayed or just appended. The buffers are views: copy them to keep them.
 */
export interface LoggedRecord {
  readonly offset: number
  readonly key: Buffer
  readonly value: Buffer | null
  /**
   * The producer id if the record is transactional, otherwise -1. A transactional record takes
   * effect only with its commit marker.
   */
  readonly transactionalProducerId: number
}

/** The commit or abort of a transaction, read from a control batch. */
export interface TransactionMarker {
  readonly producerId: number
  readonly isCommit: boolean
}

/** The producer in whose open transaction a decision's records are written. */
export interface RecordsProducer {
  readonly producerId: number
  readonly producerEpoch: number
}

export interface Machine<State, Event, FollowUp, Response> {
  /** State of an empty log. */
  blank(): State
  apply(state: State, record: LoggedRecord): void
  applyMarker(state: State, marker: TransactionMarker): void
  /** Called once when the whole log has been applied. */
  loaded(state: State, nowMs: number): Decision<Event, FollowUp, Response>
  /** @param nowMs wall clock, for timestamps in records and their age */
  decide(state: State, event: Event, nowMs: number): Decision<Event, FollowUp, Response>
  /**
   * Handles a decision's follow-up. `errorCode` is 0 if the decision's records were committed. If
   * the append failed or the commit timed out, it is the error code for the client.
   */
  finish(
    state: State,
    followUp: FollowUp,
    errorCode: number,
    nowMs: number,
  ): Decision<Event, FollowUp, Response>
}

/** The actions that a machine asks its shard to carry out. */
export interface Decision<Event, FollowUp, Response> {
  /** Appended atomically as one batch, unless `isDivisible` is set. */
  readonly records: readonly DraftRecord[]
  /** The records may be split over several batches, because a partial write does no harm. */
  readonly isDivisible: boolean
  /** Null unless the records are transactional. */
  readonly producer: RecordsProducer | null
  readonly answers: ReadonlyArray<Answer<Response>>
  /** Messages that answer no request. They ask the coordinator's driver to do something. */
  readonly emitted: readonly Response[]
  readonly timers: ReadonlyArray<TimerChange<Event>>
  /** Passed to {@link Machine.finish} when the records are committed or have failed. */
  readonly followUp: FollowUp | null
  readonly notes: readonly Note[]
}

export interface Answer<Response> {
  readonly to: RequestId
  readonly response: Response
  /**
   * Delays the response until this decision's records and all earlier ones are committed, and it is
   * certain that no other node had taken over. If that fails, the client gets the error instead.
   */
  readonly whenCommitted: boolean
}

/**
 * Sets or resets the timer `key`, which passes `event` to {@link Machine.decide} when it fires. A
 * null event cancels the timer.
 */
export interface TimerChange<Event> {
  readonly key: string
  readonly delayMs: number
  readonly event: Event | null
}

/** A log line. */
export interface Note {
  readonly level: LogLevel
  readonly event: string
  readonly message: string
  readonly fields: LogFields
}

/** Collects a {@link Decision} while a machine handles an event. */
export class Step<Event, FollowUp, Response> implements Decision<Event, FollowUp, Response> {
  readonly records: DraftRecord[] = []
  readonly answers: Array<Answer<Response>> = []
  readonly timers: Array<TimerChange<Event>> = []
  readonly notes: Note[] = []
  readonly emitted: Response[] = []
  isDivisible = false
  producer: RecordsProducer | null = null
  #followUp: FollowUp | null = null

  get followUp(): FollowUp | null {
    return this.#followUp
  }

  /** Appends `record`. */
  append(record: DraftRecord): void {
    this.records.push(record)
  }

  /** Answers at once. Use it when `response` does not depend on uncommitted records. */
  answer(to: RequestId, response: Response): void {
    this.answers.push({ to, response, whenCommitted: false })
  }

  /** Answers when this step's records and all before them are committed. */
  answerWhenCommitted(to: RequestId, response: Response): void {
    this.answers.push({ to, response, whenCommitted: true })
  }

  /** See {@link Decision.emitted}. */
  emit(message: Response): void {
    this.emitted.push(message)
  }

  /** Sets the timer `key`, replacing one of that key. */
  schedule(key: string, delayMs: number, event: Event): void {
    this.timers.push({ key, delayMs: Math.max(0, delayMs), event })
  }

  cancel(key: string): void {
    this.timers.push({ key, delayMs: 0, event: null })
  }

  /** Sets the decision's follow-up. A step can have only one. */
  continueWith(followUp: FollowUp): void {
    assert(this.#followUp === null, 'A step can wait for its records only once')
    this.#followUp = followUp
  }

  note(level: LogLevel, event: string, message: string, fields: LogFields): void {
    this.notes.push({ level, event, message, fields })
  }
}
