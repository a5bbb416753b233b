/**
 * Runs a Fetch: reads its partitions in order, waits if they have fewer than `minBytes` (as a
 * delayed fetch does in Kafka's purgatory), and then rereads those that have changed. Usually only
 * that wait allocates a promise.
 */
import { Yielder } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { awaitBytes } from '../../replication/index.ts'
import type { DataWaiters, FetchOutcome } from '../../replication/index.ts'
import { READ_COMMITTED } from './request.ts'
import { responseOf } from './response.ts'
import type { Response } from './response.ts'
import { Read } from './state.ts'
import type { Fetch } from './state.ts'

type FetchResult = Response | Promise<Response>

/**
 * An empty read costs about as much as reading the clock, so the time slice is checked only once
 * for this many.
 */
const EMPTY_READS_PER_STEP = 16

/** Reads the partitions from the index `first` on, and then responds or waits. */
export function readFrom(fetch: Fetch, first: number): FetchResult {
  const { reads, reader, yielder } = fetch
  for (let index = first, emptyCount = 0; index < reads.length; index++) {
    const read = reads[index] as Read
    if (fetch.context.memory.isClosed) return abandon(fetch)
    // A partition that has not changed during the wait keeps its outcome.
    if (read.partition !== null) continue
    const isNewStep = emptyCount % EMPTY_READS_PER_STEP === 0
    if (isNewStep && !yielder.hasTimeLeft())
      return yielder.yield().then(() => readFrom(fetch, index))
    const found = reader.find(fetch, read.target)
    const outcome =
      found instanceof Promise
        ? found.then((opened) => reader.read(fetch, read, opened))
        : reader.read(fetch, read, found)
    if (outcome instanceof Promise) {
      return outcome.then((late) => storeOutcome(fetch, index, late) ?? readFrom(fetch, index + 1))
    }
    const retry = storeOutcome(fetch, index, outcome)
    if (retry !== null) return retry
    emptyCount = outcome.records.length > 0 ? 0 : emptyCount + 1
  }
  return fetch.hasWaited ? responseOf(fetch) : respondOrWait(fetch)
}

/**
 * Stores the outcome of a read and returns null. If the first batch did not fit in memory, waits
 * for the memory instead and resumes reading at this partition.
 */
function storeOutcome(
  fetch: Fetch,
  index: number,
  outcome: FetchOutcome,
): Promise<Response> | null {
  const { memory } = fetch.context
  const read = fetch.reads[index] as Read
  if (outcome.neededBytes !== undefined) {
    fetch.reads[index] = new Read(read.target)
    return memory.reserveBatch(outcome.neededBytes).then(() => readFrom(fetch, index))
  }
  read.outcome = outcome
  memory.hold(outcome.records)
  fetch.readBytes += outcome.records.length
  return null
}

function respondOrWait(fetch: Fetch): FetchResult {
  const { broker, request, context, reads, reader, readBytes } = fetch
  if (reads.some(({ recovery }) => recovery !== null)) {
    // Wait for all new leaders together, so that their flushes overlap.
    const recoveries = reads.flatMap(({ recovery }) => recovery ?? [])
    dropRecords(fetch)
    return Promise.all(recoveries).then(() => readAgain(fetch))
  }
  if (!shouldWait(fetch)) return responseOf(fetch)
  const session = fetch.plan.partitions
  const lists: DataWaiters[] = session === null ? [] : [session.waiters]
  // Records may have arrived during the disk reads, before we listened for them.
  let isDue = session?.hasChanged === true
  for (const { partition, waiters, seenEnd } of reads) {
    isDue ||= partition?.isUsable === true && reader.isDue(partition, seenEnd)
    if (waiters !== null) lists.push(waiters)
  }
  dropRecords(fetch)
  fetch.hasWaited = true
  if (isDue) return readAgain(fetch)
  const isReadCommitted = request.isolationLevel === READ_COMMITTED
  const wanted = { minBytes: request.minBytes - readBytes, isReadCommitted }
  const woken = awaitBytes(
    broker.io.clock,
    lists,
    wanted,
    reader.waitMs(fetch),
    context.onDisconnect,
  )
  return woken.then((isWanted) => (isWanted ? readInTurn(fetch) : abandon(fetch)))
}

/**
 * One append wakes all waiting fetches. They are spread over turns of the event loop, so that the
 * next append need not wait for all of them.
 */
function readInTurn(fetch: Fetch): FetchResult {
  const { turns } = fetch.context
  if (turns.hasTimeLeft()) return readAgain(fetch)
  // Read inside the callback, so that the time counts before the next one is called.
  const read = async (): Promise<Response> => readAgain(fetch)
  return new Promise((resolve) => turns.wait(() => resolve(read())))
}

/**
 * False if there are enough records, no more would fit, or an error, a diverging epoch or a
 * preferred replica must be returned at once.
 */
function shouldWait({ request, plan, reads, readBytes }: Fetch): boolean {
  if (request.maxWaitMs <= 0 || readBytes >= request.minBytes) return false
  let isReadable = (plan.partitions?.idleCount ?? 0) > 0
  for (const { outcome, preferredReplica, lacksRoom } of reads) {
    const { errorCode } = outcome
    // As in Kafka, an unknown partition does not end the wait: the client asks for it in every
    // fetch until it has newer metadata.
    if (errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) continue
    if (errorCode === errorCodes.UNKNOWN_TOPIC_ID) continue
    isReadable = true
    // The high watermark of a new leader may arrive during the wait.
    if (errorCode === errorCodes.OFFSET_NOT_AVAILABLE) continue
    if (errorCode !== 0 || outcome.divergingEpoch !== null || preferredReplica >= 0) return false
    if (outcome.hasMore || (lacksRoom && readBytes > 0 && outcome.records.length === 0))
      return false
  }
  return isReadable
}

/**
 * Frees the records read so far, because a request may wait for weeks. They are read again after
 * the wait.
 */
function dropRecords(fetch: Fetch): void {
  if (fetch.readBytes > 0) resetReads(fetch, ({ outcome }) => outcome.records.length > 0)
  fetch.readBytes = 0
  fetch.context.memory.drop()
}

function readAgain(fetch: Fetch): FetchResult {
  const { broker, context, reader } = fetch
  const session = fetch.plan.partitions
  // Newer metadata may have other leaders or ACLs.
  const isNewImage = fetch.image !== broker.image()
  fetch.image = broker.image()
  fetch.yielder = new Yielder(context.turns)
  session?.readAgain(context.session, broker.io.clock.monotonicMs())
  if (session === null) resetReads(fetch, (read) => isNewImage || !reader.isUpToDate(fetch, read))
  else fetch.reads = session.takeDue().map((target) => new Read(target))
  return readFrom(fetch, 0)
}

/** Discards the outdated reads, so that their partitions are read again. */
function resetReads(fetch: Fetch, isOutdated: (read: Read) => boolean): void {
  fetch.reads = fetch.reads.map((read) => (isOutdated(read) ? new Read(read.target) : read))
}

/** The client has disconnected. */
function abandon({ plan }: Fetch): Response {
  return { sessionId: plan.sessionId, responses: [] }
}
