/**
 * One Fetch in progress. It reads its partitions in order. If they have too little, it waits, and
 * then reads those again that have changed. Usually only that wait makes a promise.
 */
import { Pace } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { awaitBytes } from '../../replication/index.ts'
import type { DataWaiters, FetchOutcome, FetchPlan, FetchTarget } from '../../replication/index.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { ByteLimits } from './byte-limits.ts'
import { Read } from './reader.ts'
import type { Reader } from './reader.ts'
import { READ_COMMITTED } from './request.ts'
import type { Request } from './request.ts'
import { responseOf } from './response.ts'
import type { Response } from './response.ts'

type Answer = Response | Promise<Response>

/** A read without records takes about as long as a look at the clock, so this many share one. */
const EMPTY_READS_PER_STEP = 16

export class Fetching {
  readonly #broker: Broker
  readonly #request: Request
  readonly #context: RequestContext
  readonly #plan: FetchPlan
  readonly #reader: Reader
  readonly #limits: ByteLimits
  readonly #pace: Pace
  #reads: Read[]
  /** The index of the next partition to read. */
  #next = 0
  #emptyCount = 0
  #hasWaited = false
  /** The metadata when the reads began. */
  #image: unknown

  /** @param named the partitions that the request names */
  constructor(
    broker: Broker,
    request: Request,
    context: RequestContext,
    { plan, named, reader }: { plan: FetchPlan; named: readonly FetchTarget[]; reader: Reader },
  ) {
    this.#broker = broker
    this.#request = request
    this.#context = context
    this.#plan = plan
    this.#reader = reader
    this.#limits = new ByteLimits(broker, request, context)
    this.#pace = new Pace(context.turns)
    this.#reads = (plan.partitions?.takeDue() ?? named).map((target) => new Read(target))
    this.#image = broker.image()
  }

  /** Reads the remaining partitions, and then answers or waits. */
  readOn(): Answer {
    for (let read; (read = this.#reads[this.#next]) !== undefined;) {
      if (this.#context.memory.isClosed) return this.#abandon()
      // A partition that has not changed during the wait keeps its outcome.
      if (read.partition !== null) {
        this.#next += 1
        continue
      }
      const isNewStep = this.#emptyCount % EMPTY_READS_PER_STEP === 0
      if (isNewStep && !this.#pace.mayGoOn()) return this.#pace.rest().then(() => this.readOn())
      const outcome = this.#reader.read(read, this.#limits, this.#hasWaited)
      if (outcome instanceof Promise) return this.#takeLater(outcome)
      const lacking = this.#take(outcome)
      if (lacking !== null) return lacking
    }
    return this.#hasWaited ? this.#respond() : this.#respondOrWait()
  }

  #takeLater(outcome: Promise<FetchOutcome>): Promise<Response> {
    return outcome.then((late) => this.#take(late) ?? this.readOn())
  }

  /** If the first batch lacks memory, waits for that instead, and reads its partition again. */
  #take(outcome: FetchOutcome): Promise<Response> | null {
    const read = this.#reads[this.#next] as Read
    if (outcome.neededBytes !== undefined) {
      this.#reads[this.#next] = new Read(read.target)
      return this.#context.memory.reserveBatch(outcome.neededBytes).then(() => this.readOn())
    }
    read.outcome = outcome
    this.#limits.take(outcome, read.target.fetchOffset < read.seenEnd)
    this.#emptyCount = outcome.records.length > 0 ? 0 : this.#emptyCount + 1
    this.#next += 1
    return null
  }

  #respondOrWait(): Answer {
    const reads = this.#reads
    if (reads.some(({ recovery }) => recovery !== null)) {
      // Wait for all new leaders together, so that their flushes overlap.
      const recoveries = reads.flatMap(({ recovery }) => recovery ?? [])
      this.#dropRecords()
      return Promise.all(recoveries).then(() => this.#readAgain())
    }
    if (!this.#gainsByWaiting()) return this.#respond()
    const session = this.#plan.partitions
    const lists: DataWaiters[] = session === null ? [] : [session.waiters]
    // Records may have arrived during the disk reads, before we listened for them.
    let isDue = session?.hasChanged === true
    for (const read of reads) {
      isDue ||= this.#reader.isDue(read)
      if (read.waiters !== null) lists.push(read.waiters)
    }
    const { readBytes } = this.#limits
    this.#dropRecords()
    this.#hasWaited = true
    if (isDue) return this.#readAgain()
    const { minBytes, maxWaitMs, isolationLevel } = this.#request
    return awaitBytes(
      this.#broker.io.clock,
      lists,
      readBytes,
      minBytes,
      this.#reader.waitMs(maxWaitMs),
      this.#context.onceGone,
      isolationLevel === READ_COMMITTED,
    ).then((isWanted) => (isWanted ? this.#readInTurn() : this.#abandon()))
  }

  /** False if there are enough records, no more would fit, or the sender must hear something now. */
  #gainsByWaiting(): boolean {
    const { minBytes, maxWaitMs } = this.#request
    const { readBytes, isCutShort } = this.#limits
    if (maxWaitMs <= 0 || readBytes >= minBytes || (readBytes > 0 && isCutShort)) return false
    let isReadable = (this.#plan.partitions?.idleCount ?? 0) > 0
    for (const { outcome, preferredReplica } of this.#reads) {
      // As in Kafka, an unknown partition does not end the wait: the client asks for it in every
      // fetch until it has newer metadata.
      if (isUnknown(outcome)) continue
      isReadable = true
      // The high watermark of a new leader may arrive during the wait.
      if (outcome.errorCode === errorCodes.OFFSET_NOT_AVAILABLE) continue
      if (outcome.errorCode !== 0 || outcome.divergingEpoch !== null) return false
      if (outcome.hasMore || preferredReplica >= 0) return false
    }
    return isReadable
  }

  /** They are read again later, because a request may wait for weeks. */
  #dropRecords(): void {
    if (this.#limits.readBytes > 0) this.#forget(({ outcome }) => outcome.records.length > 0)
    this.#limits.reset()
  }

  /** One append wakes all who wait. They take turns, so that the next append need not wait for all. */
  #readInTurn(): Answer {
    const { turns } = this.#context
    if (turns.mayGoOn()) return this.#readAgain()
    return new Promise<void>((resolve) => turns.wait(resolve)).then(() => this.#readAgain())
  }

  #readAgain(): Answer {
    const session = this.#plan.partitions
    const image = this.#broker.image()
    if (session !== null) {
      session.readAgain(this.#context.session, this.#broker.io.clock.monotonicMs())
      this.#reads = session.takeDue().map((target) => new Read(target))
    } else {
      // Newer metadata may have other leaders or ACLs.
      this.#forget((read) => image !== this.#image || !this.#reader.isSettled(read))
    }
    this.#image = image
    this.#next = 0
    this.#emptyCount = 1
    return this.readOn()
  }

  /** Makes these partitions unread. */
  #forget(isOutdated: (read: Read) => boolean): void {
    this.#reads = this.#reads.map((read) => (isOutdated(read) ? new Read(read.target) : read))
  }

  #respond(): Response {
    return responseOf(this.#broker, this.#context, this.#plan, this.#reads, this.#reader)
  }

  /** The client has disconnected. */
  #abandon(): Response {
    return { sessionId: this.#plan.sessionId, responses: [] }
  }
}

function isUnknown({ errorCode }: FetchOutcome): boolean {
  return (
    errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION || errorCode === errorCodes.UNKNOWN_TOPIC_ID
  )
}
