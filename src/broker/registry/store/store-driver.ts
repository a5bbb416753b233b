/**
 * Keeps a node's registry state up to date with `_schemas`, and appends the node's decisions to
 * that topic.
 *
 * Every node decides for itself. The partition's leader appends a decision only if nothing was
 * appended since the state that it was made on (AppendAtEnd). A node that loses this race reads the
 * winner's records, and decides again. So two nodes cannot give out one id, and no foreign record
 * is overlooked.
 *
 * The state holds only committed records. Nothing runs between requests.
 */
import { assert, retryDelayMs } from '#foundation/base'
import { LogLimiter, sleep, TimeSlice, within } from '#foundation/io'
import type { Io } from '#foundation/io'
import type { DraftRecord } from '#kafka/coordinator-records'
import { mayBeRestored, SCHEMAS_TOPIC } from '#kafka/metadata'
import { errorCodes, errorName } from '#kafka/protocol'
import { buildBatch, RecordsError } from '#kafka/records'
import type { RecordView } from '#kafka/records'
import { nodeIsStopping, RegistryRefusal } from '../errors.ts'
import { InOrder } from '../in-order.ts'
import { RECORD_BYTES_MAX, REQUEST_MS } from '../limits.ts'
import { Reading } from './reading.ts'
import type { Batches } from './reading.ts'
import { ReservedIds } from './reserved-ids.ts'
import { RegistryState } from './state.ts'
import { checkedTopic, createTopic, topicIsDeleted } from './topic.ts'
import type { Cluster, Topic } from './topic.ts'

/** What a request is decided on. */
export interface Basis {
  readonly state: RegistryState
  /** Changes when the cluster or the topic is restored from a backup. */
  readonly lineage: string
  /** May also be true of a topic that is not. */
  readonly isRestored: boolean
  /** Earlier topics of this name may have given out the ids up to this one. */
  readonly earlierIdLast: number
  readonly nowMs: number
}

export interface Decision<Answer> {
  /** All are stored, or none. */
  readonly records: readonly DraftRecord[]
  readonly answer: Answer
  /** The id of the version that the records add. It is reserved before they are stored. */
  readonly id?: number
}

/** One request, from its arrival on. */
interface Visit {
  readonly deadlineMs: number
  /** The answers to that many requests to the leader may be older than it. */
  readonly sentBefore: number
}

/** {@link Store.recent} asks the leader this seldom, and waits this long for it. */
const RECENT_MS = 1_000
const RECENT_WAIT_MS = 250
const RETRY_MS_MAX = 250
/** A reservation holds up others, and after one loss a decision has often become needless. */
const LOSSES_BEFORE_RESERVING = 2
/** On the first record of a batch. Two nodes may make the same decision, but only one has won. */
const ATTEMPT_HEADER = 'highwater.attempt'
const CREATION_WAIT_MS = 5_000

/** No further try would end in another way. */
const FINAL = new Set<number>([
  errorCodes.CLUSTER_AUTHORIZATION_FAILED,
  errorCodes.TOPIC_AUTHORIZATION_FAILED,
  errorCodes.UNSUPPORTED_VERSION,
  errorCodes.INVALID_RECORD,
  errorCodes.MESSAGE_TOO_LARGE,
])

interface Failure {
  readonly errorCode: number
  readonly errorMessage: string | null
}

/** A decision on its way into the log. */
interface Attempt {
  readonly reading: Reading
  readonly offset: number
  readonly batch: Buffer
  /** The value of its {@link ATTEMPT_HEADER}. */
  readonly token: Buffer
  readonly reserves: boolean
  /** Null until the record at its offset has been read. */
  hasWon: boolean | null
}

type StoreIo = Pick<Io, 'clock' | 'entropy' | 'telemetry'>

export class Store {
  readonly #io: StoreIo
  readonly #cluster: Cluster
  readonly #stopping: AbortSignal
  readonly #log: LogLimiter
  readonly #reservedIds: ReservedIds
  /** One exchange with the leader at a time, so that records are applied once and in order. */
  readonly #inOrder = new InOrder()
  /** What requests see. A new reading takes its place once that is loaded. */
  #served: Reading | null = null
  #reading: Reading | null = null
  #sentCount = 0
  /** The number of the last request to the leader whose answer ended at the high watermark. */
  #currentAsOf = 0
  #refresh = { startMs: -Infinity, done: Promise.resolve<unknown>(null) }

  constructor(io: StoreIo, cluster: Cluster, stopping: AbortSignal) {
    this.#io = io
    this.#cluster = cluster
    this.#stopping = stopping
    this.#log = new LogLimiter(io.telemetry, io.clock)
    this.#reservedIds = new ReservedIds(io, cluster, stopping)
  }

  visit(deadlineMs: number): Visit {
    return { deadlineMs, sentBefore: this.#sentCount }
  }

  /** The state with all that any node had acknowledged when the visit began. Rejects with Refusal. */
  async current(visit: Visit): Promise<RegistryState> {
    return (await this.#catchUp(visit)).state
  }

  /**
   * A state that is a second old, or older while the leader does not answer. It suits only what never
   * changes, such as the schema of an id. Null if there is none yet.
   */
  async recent(): Promise<RegistryState | null> {
    if (this.#served === null) return null
    const { clock } = this.#io
    const startMs = clock.monotonicMs()
    if (startMs - this.#refresh.startMs >= RECENT_MS && this.#inOrder.count === 0) {
      const done = within(clock, RECENT_WAIT_MS, this.#catchUp(this.visit(startMs + RECENT_MS)))
      this.#refresh = { startMs, done }
    }
    await this.#refresh.done
    return this.#served.state
  }

  /**
   * Resolves with the answer when the decision's records are committed. Rejects with Refusal.
   *
   * @param decide is called again if the log has grown meanwhile
   */
  async change<Answer>(
    visit: Visit,
    decide: (basis: Basis) => Decision<Answer> | Promise<Decision<Answer>>,
  ): Promise<Answer> {
    const { deadlineMs } = visit
    const decideOn = async (reading: Reading) => {
      const { offset } = reading
      const decision = await decide(this.#basisOf(reading))
      await this.#reservedIds.reserve(reading.topic, decision.id ?? 0, deadlineMs)
      return { ...decision, reading, offset }
    }
    // The first time does the slow work, and holds up nobody.
    let decided = await decideOn(await this.#catchUp(visit))
    if (decided.records.length === 0) return decided.answer
    return this.#inOrder.run(async () => {
      for (let lossCount = 0; ; lossCount++) {
        const reading = this.#reading?.isLoaded ? this.#reading : await this.#readOn(deadlineMs)
        if (reading !== decided.reading || reading.offset !== decided.offset) {
          decided = await decideOn(reading)
        }
        const { records, offset, answer } = decided
        if (records.length === 0) return answer
        const reserves = lossCount >= LOSSES_BEFORE_RESERVING
        const attempt: Attempt = {
          reading,
          offset,
          ...this.#batchOf(records),
          reserves,
          hasWon: null,
        }
        await this.#readOn(deadlineMs, attempt)
        if (attempt.hasWon === true) return answer
        if (attempt.hasWon === false) continue
        const message =
          'Compaction has removed the outcome. The change may have taken effect: try again'
        throw new RegistryRefusal('timedOut', message)
      }
    })
  }

  #basisOf({ state, topic }: Reading): Basis {
    const { id } = this.#cluster
    const isRestored = mayBeRestored(this.#cluster.image(), SCHEMAS_TOPIC)
    const earlierIdLast = this.#reservedIds.earlierIdLast(topic)
    const nowMs = this.#io.clock.wallMs()
    return { state, lineage: `${id}/${topic.id}`, isRestored, earlierIdLast, nowMs }
  }

  #batchOf(records: readonly DraftRecord[]): Pick<Attempt, 'batch' | 'token'> {
    const timestampMs = this.#io.clock.wallMs()
    const token = Buffer.from(this.#io.entropy.randomBytes(8).toString('hex'))
    const headers = [{ key: ATTEMPT_HEADER, value: token }]
    const drafts = records.map((record, index) => (index === 0 ? { ...record, headers } : record))
    const batch = buildBatch(drafts, { timestampMs })
    if (batch.length <= RECORD_BYTES_MAX + 1_000) return { batch, token }
    // The tombstones of a large subject shrink to a few percent.
    return { batch: buildBatch(drafts, { timestampMs, codec: 'gzip' }), token }
  }

  /** Requests that wait together share one exchange with the leader. */
  async #catchUp({ deadlineMs, sentBefore }: Visit): Promise<Reading> {
    const ifCurrent = () => (this.#currentAsOf > sentBefore ? this.#served : null)
    return ifCurrent() ?? this.#inOrder.run(() => ifCurrent() ?? this.#readOn(deadlineMs))
  }

  /** Reads to the high watermark. Repeats the attempt until the log shows who has got its offset. */
  async #readOn(deadlineMs: number, attempt?: Attempt): Promise<Reading> {
    const { clock } = this.#io
    let failure: Failure | null = null
    for (let failureCount = 0; ;) {
      if (clock.monotonicMs() >= deadlineMs || this.#stopping.aborted) throw this.#gaveUp(failure)
      const outcome = await this.#exchange(attempt)
      if (outcome instanceof Reading) return outcome
      failure = outcome
      if (failure === null) continue
      if (FINAL.has(failure.errorCode)) throw this.#gaveUp(failure)
      await sleep(clock, retryDelayMs(failureCount++, RETRY_MS_MAX))
    }
  }

  /** Resolves with the reading if it is current now, and with null if there is more to read. */
  async #exchange(attempt: Attempt | undefined): Promise<Reading | Failure | null> {
    const topic = checkedTopic(this.#cluster, attempt === undefined ? 'read' : 'write')
    if (topic === null) return this.#createTopic()
    const reading = this.#reading?.topic.id === topic.id ? this.#reading : this.#startOver(topic)
    const { offset, lastEpoch } = reading
    const batch = attempt?.reading === reading && attempt.offset === offset ? attempt.batch : null
    const number = ++this.#sentCount
    const request = { topicId: topic.id, partitionIndex: 0, offset, lastEpoch, batch }
    const response = await this.#cluster.leader.send(request, attempt?.reserves)
    const { errorCode, records, highWatermark } = response
    if (errorCode === errorCodes.OFFSET_OUT_OF_RANGE) this.#startOver(topic)
    if (errorCode !== 0) return response
    const answer = { batches: records ?? Buffer.alloc(0), highWatermark }
    if (!(await this.#take(reading, topic, answer, attempt))) {
      this.#startOver(topic)
      return null
    }
    if (reading.offset < highWatermark) return null
    assert(reading.isLoaded, 'Requests see only a state that has read the whole log')
    if (reading !== this.#served) this.#warnIfEmptied(reading)
    this.#reservedIds.reserveSoon(topic, reading.state.highestId)
    this.#currentAsOf = number
    return (this.#served = reading)
  }

  #warnIfEmptied({ topic, offset }: Reading): void {
    const earlierIdLast = this.#reservedIds.earlierIdLast(topic)
    if (offset > 0 || earlierIdLast === 0) return
    const message = `The topic ${SCHEMAS_TOPIC} was deleted, and the registry begins without its schemas. Records that carry their ids cannot be read. New ids begin above ${earlierIdLast}`
    this.#log.log('warn', 'registry.schemas.lost', message, { earlierIdLast })
  }

  async #createTopic(): Promise<Failure> {
    if (this.#reading !== null && this.#reading.state.highestId > 0) throw topicIsDeleted()
    const errorCode = await within(this.#io.clock, CREATION_WAIT_MS, createTopic(this.#cluster))
    const errorMessage = 'it is created with the offsets.topic.replication.factor'
    return { errorCode: errorCode || errorCodes.LEADER_NOT_AVAILABLE, errorMessage }
  }

  /** Clients remember ids, so those of a history that has ended are not given out again. */
  #startOver(topic: Topic): Reading {
    const state = new RegistryState(this.#reading?.state.highestId)
    return (this.#reading = new Reading(topic, state, this.#io.clock.monotonicMs()))
  }

  async #take(
    reading: Reading,
    topic: Topic,
    answer: Batches,
    attempt?: Attempt,
  ): Promise<boolean> {
    const { clock } = this.#io
    const seen = ({ offset, headers }: RecordView, remark: string | null): void => {
      if (offset === attempt?.offset) {
        attempt.hasWon = headers.some(({ value }) => value?.equals(attempt.token))
      }
      if (remark === null) return
      const message = `The record at offset ${offset} of ${SCHEMAS_TOPIC} ${remark}`
      this.#log.log('warn', 'registry.record.foreign', message, { offset })
    }
    try {
      const maySkip = reading.maySkip(topic, clock.monotonicMs())
      return await reading.take(answer, maySkip, new TimeSlice(clock, 'background'), seen)
    } catch (error) {
      if (!(error instanceof RecordsError)) throw error
      const place = `${SCHEMAS_TOPIC} at offset ${reading.offset}`
      throw new RegistryRefusal('storeFailed', `Cannot read ${place}: ${error.message}`)
    }
  }

  #gaveUp(failure: Failure | null): RegistryRefusal {
    if (this.#stopping.aborted) return nodeIsStopping()
    if (failure === null) {
      return new RegistryRefusal(
        'timedOut',
        `The registry was busy for ${REQUEST_MS} ms: try again`,
      )
    }
    const { errorCode, errorMessage } = failure
    const reason = `${errorName(errorCode)}${errorMessage === null ? '' : ` (${errorMessage})`}`
    const message = `Cannot use the topic ${SCHEMAS_TOPIC}: ${reason}`
    if (errorCode === errorCodes.MESSAGE_TOO_LARGE) return new RegistryRefusal('tooLarge', message)
    this.#log.log('warn', 'registry.store.failed', message, { errorCode })
    if (FINAL.has(errorCode)) return new RegistryRefusal('storeFailed', message)
    const kind = errorCode === errorCodes.LEADER_NOT_AVAILABLE ? 'noLeader' : 'timedOut'
    return new RegistryRefusal(kind, `${message}. A change may still take effect: try again`)
  }
}
