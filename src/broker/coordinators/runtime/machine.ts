/**
 * The contract between a coordinator's state machine, which does no I/O, and the shard that runs
 * it.
 *
 * A machine has two kinds of state. Only `apply` and `applyMarker` change the stored state, so it
 * always equals the result of replaying the log. Steps change the state that is not in the log,
 * such as waiting requests and sessions.
 */
import { assert } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { LogFields, LogLevel } from '#foundation/io'
import type { DraftRecord } from '#kafka/coordinator-records'

/**
 * Identifies a request that has not been answered yet. It is a plain number: the property exists
 * only for the compiler, which then accepts no other type of answer.
 */
export type RequestId<Answer> = number & { readonly accepts?: (answer: Answer) => void }

/** Decides about an event that needs no answer, such as a timer. */
export type Action<S> = (step: S) => void

/** Decides about a request. This step or a later one must answer it. */
export type Decide<S, Answer> = (step: S, request: RequestId<Answer>) => void

/**
 * Continues a decision in a later step. `errorCode` is 0 if its records were committed. If the
 * append failed or the commit timed out, it is the error code for the client.
 */
type FollowUp<S> = (step: S, errorCode: number) => void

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

/** What a coordinator sees of the cluster's metadata. */
export interface TopicsView {
  byName(name: string): KnownTopic | undefined
  byId(topicId: Uuid): KnownTopic | undefined
  [Symbol.iterator](): Iterator<KnownTopic>
}

export interface KnownTopic {
  readonly name: string
  readonly id: Uuid
  readonly partitions: { readonly length: number }
}

export function hasPartition(topic: KnownTopic | undefined, index: number): boolean {
  return topic !== undefined && index >= 0 && index < topic.partitions.length
}

/** `S` is the machine's own subclass of {@link Step}. */
export interface Machine<S extends Step> {
  /** State of an empty log. */
  blank(): S['state']
  apply(state: S['state'], record: LoggedRecord): void
  /** Only for a log with transactional records. */
  applyMarker?(state: S['state'], marker: TransactionMarker): void
  /**
   * Called after a replay. If `apply` has skipped records because their code was not imported yet,
   * this imports it, and the shard replays the log again. Otherwise it returns null.
   */
  missingCode?(state: S['state']): Promise<unknown> | null
  /** Begins a step. */
  step(state: S['state'], nowMs: number): S
  /**
   * Called once when the whole log has been applied.
   *
   * @param mayHaveLostRecords a power cut may have taken the end of the log
   */
  loaded(step: S, mayHaveLostRecords?: boolean): void
  topicsDeleted?(step: S, topics: readonly KnownTopic[]): void
  /** Throws AssertionError if the state contradicts itself. Too costly for production. */
  checkInvariants(state: S['state']): void
}

interface Reply {
  readonly to: number
  readonly response: unknown
  readonly whenCommitted: boolean
}

/** A null action cancels the timer. */
interface TimerChange {
  readonly key: string
  readonly delayMs: number
  readonly action: Action<never> | null
}

/** What coordinators count for their metrics. */
export type Counted =
  | 'offset commits'
  | 'classic rebalances'
  | 'consumer rebalances'
  | 'share rebalances'
  | 'streams rebalances'
  | 'share state writes'

/** A log line. */
interface Note {
  readonly level: LogLevel
  readonly event: string
  readonly message: string
  readonly fields: LogFields
}

/**
 * One decision of a machine. It gives the deciding function the state, and collects what the shard
 * must do afterwards.
 *
 * A timer or a follow-up gets a new step. It should remember ids and look them up again, because
 * the objects that they named may be gone by then.
 */
export class Step<State = unknown, Emitted = unknown> {
  readonly state: State
  /** Wall clock, for timestamps in records and their age. */
  readonly nowMs: number
  /** Appended atomically as one batch, unless `isDivisible` is set. */
  readonly records: DraftRecord[] = []
  /** The records may be split over several batches, because a partial write does no harm. */
  isDivisible = false
  /** Null unless the records are transactional. */
  producer: RecordsProducer | null = null
  readonly answers: Reply[] = []
  /** The functions in `timers` and `followUp` take a step of this one's class. */
  readonly timers: TimerChange[] = []
  readonly notes: Note[] = []
  readonly counted: Counted[] = []
  readonly emitted: Emitted[] = []
  followUp: FollowUp<never> | null = null
  readonly sequels: Array<FollowUp<never>> = []

  constructor(state: State, nowMs: number) {
    this.state = state
    this.nowMs = nowMs
  }

  append(record: DraftRecord): void {
    this.records.push(record)
  }

  /** Answers at once. Use it when `response` does not depend on uncommitted records. */
  answer<A>(to: RequestId<A>, response: NoInfer<A>): void {
    this.answers.push({ to, response, whenCommitted: false })
  }

  /**
   * Answers when this step's records and all earlier ones are committed, and it is certain that no
   * other node had taken over. If that fails, the client gets the error instead.
   */
  answerWhenCommitted<A>(to: RequestId<A>, response: NoInfer<A>): void {
    this.answers.push({ to, response, whenCommitted: true })
  }

  /** Asks for work outside the log: see `onEmitted` of the coordinator's descriptor. */
  emit(message: Emitted): void {
    this.emitted.push(message)
  }

  /** Sets the timer `key`, replacing one of that key. */
  schedule(key: string, delayMs: number, action: Action<this>): void {
    this.timers.push({ key, delayMs: Math.max(0, delayMs), action })
  }

  cancel(key: string): void {
    this.timers.push({ key, delayMs: 0, action: null })
  }

  /** Calls `followUp` when this step's records are committed or have failed. */
  continueWith(followUp: FollowUp<this>): void {
    assert(this.followUp === null, 'A step can wait for its records only once')
    this.followUp = followUp
  }

  /**
   * Calls `sequel` as soon as this step's records are applied or refused, without waiting for their
   * commit. No other request comes between. So a decision can build on its own records, provided
   * that the state is sound if only the earlier ones reach the log.
   */
  afterAppend(sequel: FollowUp<this>): void {
    this.sequels.push(sequel)
  }

  /** Adds one to the coordinator's total, unless the step's records cannot be appended. */
  count(what: Counted): void {
    this.counted.push(what)
  }

  note(level: LogLevel, event: string, message: string, fields: LogFields): void {
    this.notes.push({ level, event, message, fields })
  }
}
