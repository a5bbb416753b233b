/** Serves ShareFetch and ShareAcknowledge for the partitions that this node leads (KIP-932). */
import { partitionKey } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { LogLimiter } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import type { SharePartitionKey } from '#kafka/coordinator-records/share-state'
import { SHARE_VERSION } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { ShareAcknowledgeRequest, ShareFetchRequest } from '#kafka/protocol'
import type { LoadSharePartitionsRequest } from '#kafka/protocol/extensions'
import { awaitMinBytes } from '#broker/replication'
import { findPartition, withPartition } from '../lookup.ts'
import type { LeadingNode } from '../lookup.ts'
import { parseAcknowledgements, refusal } from './acknowledgements.ts'
import type { AcknowledgementBatch, ShareRequestRefusal } from './acknowledgements.ts'
import type { ShareCounts, SharePartitionStats } from './census.ts'
import { NOT_LEADER } from './environment.ts'
import type { ShareEnv } from './environment.ts'
import { Fetching, RECORD_LIMIT } from './fetching.ts'
import type { Caller, Fetched } from './fetching.ts'
import { CLOSING_EPOCH, OPENING_EPOCH, partitionRef, ShareSessions } from './sessions.ts'
import type { SessionMember, PartitionRef, ShareSession } from './sessions.ts'
import { SharePartitions } from './share-partitions.ts'

type FetchRequest = Decoded<typeof ShareFetchRequest>
type AcknowledgeRequest = Decoded<typeof ShareAcknowledgeRequest>

const MEMBER_ID_LENGTH_MAX = 36
const NO_LOCKS = refusal(
  errorCodes.INVALID_RECORD_STATE,
  'Cannot acknowledge: this leader has not delivered any records of the partition to the group',
)

/** What one partition gets in an answer. */
export interface SharePartitionResponse extends Fetched {
  /** Why its acknowledgements failed. */
  readonly acknowledgeError?: ShareRequestRefusal | undefined
}

interface Named extends PartitionRef {
  readonly batches: AcknowledgementBatch[]
}

export class SharePartitionManager {
  readonly #node: LeadingNode
  readonly #shares: SharePartitions
  readonly #sessions = new ShareSessions(({ groupId, memberId }) => {
    for (const driver of this.#shares.drivers(groupId)) driver.releaseAll(memberId)
  })

  constructor(
    node: LeadingNode,
    states: ShareEnv['states'],
    deadLetterProducer: ShareEnv['deadLetterProducer'],
    memory: Pick<ShareEnv, 'buffers' | 'readCache'>,
  ) {
    this.#node = node
    const log = new LogLimiter(node.io.telemetry, node.io.clock)
    this.#shares = new SharePartitions({ node, states, deadLetterProducer, ...memory, log })
  }

  get sessionCount(): number {
    return this.#sessions.count
  }

  /** The partitions of all sessions together. */
  get sessionPartitionCount(): number {
    return this.#sessions.partitionCount
  }

  /** Sums since the node started, also of the share-partitions that it no longer serves. */
  get totals(): Readonly<ShareCounts> {
    return this.#shares.totals
  }

  /**
   * The loaded share-partitions of one group, or of all. An idle one is dropped after five minutes.
   * The caller may yield to the event loop between two: none comes twice.
   */
  *partitionStats(groupId?: string): Iterable<SharePartitionStats> {
    for (const driver of Array.from(this.#shares.drivers(groupId))) yield driver.census()
  }

  /** One of {@link partitionStats}, if it is still loaded. Looking at it does not keep it so. */
  partitionStatsOf({
    groupId,
    topicId,
    partition,
  }: SharePartitionKey): SharePartitionStats | undefined {
    return this.#shares.driverOf(groupId, partitionKey(topicId, partition))?.census()
  }

  /** For the simulator. Throws AssertionError. */
  checkInvariants(): void {
    for (const driver of this.#shares.drivers()) driver.checkInvariants()
  }

  close(): void {
    this.#shares.close()
  }

  /** Loads a share-partition without a fetch, which takes up its dead letters. */
  load({ groupId, topicId, partition }: SharePartitionKey): void {
    void withPartition(this.#node, { topicId }, partition, undefined, (found) => {
      if (typeof found === 'number' || found.leader === null) return
      if (this.#shares.find(groupId, partitionKey(topicId, partition)) !== undefined) return
      this.#shares.load(groupId, found, found.leader)
    })
  }

  /** Calls {@link load} for another broker's share coordinator. Returns 0 or an error code. */
  loadAll({ groupId, topics }: Decoded<typeof LoadSharePartitionsRequest>): number {
    if (this.#node.image().features.level(SHARE_VERSION) < 1) return errorCodes.UNSUPPORTED_VERSION
    if (groupId === '') return errorCodes.INVALID_REQUEST
    for (const { topicId, partitions } of topics) {
      for (const partition of partitions) this.load({ groupId, topicId, partition })
    }
    return errorCodes.NONE
  }

  /** Acknowledges, then acquires. Resolves when the acknowledgements are committed or have failed. */
  async fetch(
    request: FetchRequest,
    caller: Caller,
  ): Promise<SharePartitionResponse[] | ShareRequestRefusal> {
    const named = namedIn(request)
    const acknowledging = named.filter(({ batches }) => batches.length > 0)
    const member = this.#memberOf(request, problemOf(request, acknowledging.length > 0))
    if ('errorCode' in member) return member
    const session = this.#sessionFor(member, request, named, caller)
    if ('errorCode' in session) {
      // A client asks again at once, and the limit will not have changed by then.
      if (session.errorCode === errorCodes.SHARE_SESSION_LIMIT_REACHED) {
        const waitMs = Math.max(0, request.maxWaitMs)
        await awaitMinBytes(this.#node.io.clock, [], { minBytes: 1 }, waitMs, caller.onDisconnect)
      }
      return session
    }
    const { shareSessionEpoch, maxRecords, maxBytes } = request
    const acknowledged = this.#acknowledgeAll(session, request, acknowledging, caller)
    // As in SharePartitionManager.processShareFetch, a request that asks for nothing does not wait.
    const isAsking = session.partitions.size > 0 && maxRecords > 0 && maxBytes !== 0
    const isFetching = isAsking && shareSessionEpoch !== CLOSING_EPOCH && caller.quotaBytesMax !== 0
    const answers: Map<string, SharePartitionResponse> = isFetching
      ? await new Fetching(this.#node, this.#shares, session, request, caller).run(
          acknowledging.length > 0 ? acknowledged : null,
        )
      : new Map()
    // The answer that opens a session lists all partitions; later ones only those with news.
    const listed = shareSessionEpoch === OPENING_EPOCH ? named : await acknowledged
    for (const one of listed) answers.set(one.key, { ...one, ...answers.get(one.key) })
    return [...answers.values()]
  }

  /** Resolves when the acknowledgements are committed or have failed. */
  async acknowledge(
    request: AcknowledgeRequest,
    caller: Caller,
  ): Promise<SharePartitionResponse[] | ShareRequestRefusal> {
    const member = this.#memberOf(request, null)
    if ('errorCode' in member) return member
    const session = this.#sessions.resume(member, request.shareSessionEpoch)
    if ('errorCode' in session) return session
    return this.#acknowledgeAll(session, request, namedIn(request), caller)
  }

  /** @param problem what else is wrong with the request's form, if anything */
  #memberOf(
    { groupId, memberId }: AcknowledgeRequest,
    problem: string | null,
  ): SessionMember | ShareRequestRefusal {
    if (this.#node.image().features.level(SHARE_VERSION) < 1) {
      const message = `Cannot serve share groups: the cluster's feature ${SHARE_VERSION} is 0, needed is 1`
      return refusal(errorCodes.UNSUPPORTED_VERSION, message)
    }
    const invalid = (why: string): ShareRequestRefusal =>
      refusal(errorCodes.INVALID_REQUEST, `Cannot serve the request: ${why}`)
    if (!groupId) return invalid('it has no group id')
    if (!memberId || memberId.length > MEMBER_ID_LENGTH_MAX) {
      return invalid(`its member id must have 1 to ${MEMBER_ID_LENGTH_MAX} characters`)
    }
    return problem === null ? { groupId, memberId } : invalid(problem)
  }

  #sessionFor(
    member: SessionMember,
    { shareSessionEpoch, forgottenTopicsData }: FetchRequest,
    named: readonly Named[],
    { onDisconnect }: Caller,
  ): ShareSession | ShareRequestRefusal {
    const sessions = this.#sessions
    const sessionsMax = this.#node.brokerSettings().get('group.share.max.share.sessions')
    const session =
      shareSessionEpoch === OPENING_EPOCH
        ? sessions.open(member, sessionsMax, onDisconnect)
        : sessions.resume(member, shareSessionEpoch)
    if ('errorCode' in session || shareSessionEpoch === CLOSING_EPOCH) return session
    const forgotten = forgottenTopicsData.flatMap(({ topicId, partitions }) =>
      partitions.map((index) => partitionRef(topicId, index)),
    )
    return sessions.update(session, named, forgotten, this.#node.io.clock.monotonicMs()) ?? session
  }

  /** Applies the acknowledgements at once, and then ends the session if the request says so. */
  #acknowledgeAll(
    session: ShareSession,
    { isRenewAck, shareSessionEpoch }: AcknowledgeRequest,
    named: readonly Named[],
    caller: Caller,
  ): Promise<SharePartitionResponse[]> {
    const answers = named.map(async (one) => {
      const refused = await this.#acknowledgeOne(session, one, isRenewAck, caller)
      return { ...one, acknowledgeError: refused ?? undefined }
    })
    if (shareSessionEpoch === CLOSING_EPOCH) this.#sessions.end(session)
    return Promise.all(answers)
  }

  #acknowledgeOne(
    { groupId, memberId }: SessionMember,
    named: Named,
    mayRenew: boolean,
    { authorizeTopic }: Caller,
  ): ShareRequestRefusal | null | Promise<ShareRequestRefusal | null> {
    const found = findPartition(this.#node, named, named.index, authorizeTopic)
    if (typeof found === 'number') return refusal(found)
    const acknowledgements = parseAcknowledgements(named.batches, mayRenew)
    if ('errorCode' in acknowledgements) return acknowledgements
    if (acknowledgements.length === 0) return null
    if (found instanceof Promise) return NO_LOCKS
    if (found.isLeaseExpired) return NOT_LEADER
    const driver = this.#shares.find(groupId, named.key)?.driver
    return driver?.acknowledge(memberId, acknowledgements) ?? NO_LOCKS
  }
}

/** A partition that is named twice counts once, with the acknowledgements of both. */
function namedIn({ topics }: AcknowledgeRequest): Named[] {
  const named = new Map<string, Named>()
  const add = (topicId: Uuid, index: number): Named => {
    const ref = partitionRef(topicId, index)
    const one = named.get(ref.key) ?? { ...ref, batches: [] }
    named.set(ref.key, one)
    return one
  }
  for (const { topicId, partitions } of topics) {
    for (const { partitionIndex, acknowledgementBatches } of partitions) {
      const { batches } = add(topicId, partitionIndex)
      for (const batch of acknowledgementBatches) batches.push(batch)
    }
  }
  return [...named.values()]
}

function problemOf(request: FetchRequest, hasAcknowledgements: boolean): string | null {
  const { shareAcquireMode, maxBytes, minBytes, maxRecords, maxWaitMs } = request
  if (hasAcknowledgements && request.shareSessionEpoch === OPENING_EPOCH) {
    return 'it opens a share session, and so may not acknowledge'
  }
  if (shareAcquireMode < 0 || shareAcquireMode > RECORD_LIMIT) {
    return `found acquire mode ${shareAcquireMode}, allowed are 0 and ${RECORD_LIMIT}`
  }
  const hasLimits = [maxBytes, minBytes, maxRecords, maxWaitMs].some((limit) => limit !== 0)
  if (!request.isRenewAck || !hasLimits) return null
  return 'with IsRenewAck, MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0'
}
