/**
 * Moves the consumers that stay connected through `reset()` to the start of the recreated topics.
 *
 * Such a consumer remembers a position, a topic id and a leader epoch that no longer exist. A
 * broker's normal responses to those stale values make some clients skip records, and make other
 * clients stop consuming. So the gateway substitutes responses from which every client recovers. If
 * no consumer stayed connected, the gateway changes no response.
 */
import { partitionName } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import { COORDINATOR_TOPICS } from '#kafka/metadata'
import type { TopicImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type {
  FetchRequest,
  FetchResponse,
  MetadataResponse,
  OffsetCommitRequest,
  OffsetFetchResponse,
} from '#kafka/protocol'
import type { ClientRequest } from '../api/observing.ts'
import type { Members } from './members.ts'
import type { TopicNames } from './request-log.ts'

const FETCH_BY_ID_SINCE = 13
/**
 * What @platformatic/kafka gets for fetches with the id of a deleted topic, in turn: nothing new; go
 * to offset 0; ask for metadata. It repeats a failed fetch with the old id until that succeeds, and
 * ends its stream if a repetition is out of range. Other clients do better with the broker's error.
 */
const STEPS = [errorCodes.NONE, errorCodes.OFFSET_OUT_OF_RANGE, errorCodes.NOT_LEADER_OR_FOLLOWER]
const NO_EPOCH = -1
const EMPTY_LOG = {
  highWatermark: 0,
  lastStableOffset: 0,
  logStartOffset: 0,
  records: Buffer.alloc(0),
}

export interface SurvivorsView {
  readonly topicName: TopicNames
  readonly logEnd: (topic: string, partition: number) => number
}

export interface Reset {
  readonly topics: readonly TopicImage[]
  readonly connections: readonly object[]
  readonly members: ReturnType<Members['consuming']>
}

export class Survivors {
  readonly #view: SurvivorsView
  readonly #hasFetched = new WeakSet<object>()
  /** The client ids of @platformatic/kafka. */
  readonly #platformatic = new Set<string | null>()
  /** The topics of which a client may remember a higher leader epoch than the present one. */
  readonly #outrun = new Set<string | null>()
  /** The deleted topics. A client may still repeat a fetch from before an earlier reset. */
  readonly #topicIds = new Set<Uuid>()
  /** The partitions that each member has fetched before the last reset, by member id. */
  #partitionsOf = new Map<string, ReadonlySet<string>>()
  /** The member id that each connection has named last. An OffsetFetch need not have one. */
  readonly #memberIdOf = new WeakMap<object, string>()
  /** The members' client ids that have not asked for metadata since the reset. */
  #uninformed = new Set<string | null>()
  /** The connections that have fetched before the last reset, and have had no error since. */
  #untold = new WeakSet<object>()
  /** How many of the {@link STEPS} each connection has had. */
  #stepCounts = new WeakMap<object, number>()
  #isResetting = false

  constructor(view: SurvivorsView) {
    this.#view = view
  }

  /** Call it before the topics are deleted, while requests are held. */
  begin({ topics, connections, members }: Reset): void {
    const hasClients = connections.length > 0
    const remembered = topics.filter(({ name }) => hasClients && !COORDINATOR_TOPICS.includes(name))
    if (!hasClients) {
      this.#outrun.clear()
      this.#topicIds.clear()
    }
    for (const { id, name, partitions } of remembered) {
      this.#topicIds.add(id)
      if (partitions.some(({ leaderEpoch }) => leaderEpoch > 0)) this.#outrun.add(name)
    }
    this.#partitionsOf = new Map(members.map((it) => [it.memberId, new Set(it.fetched.keys())]))
    this.#uninformed = new Set(members.map(({ clientId }) => clientId))
    this.#untold = new WeakSet(connections.filter((it) => this.#hasFetched.has(it)))
    this.#stepCounts = new WeakMap()
    this.#isResetting = true
  }

  /** From now on, a position beyond the end of a log may be the test's intention. */
  end(): void {
    this.#isResetting = false
    this.#uninformed.clear()
  }

  /** The code with which the gateway answers in the broker's place, or null. It may be 0. */
  answerTo({ api, version, clientId, body }: ClientRequest, connection: object): number | null {
    if (typeof body['memberId'] === 'string') this.#memberIdOf.set(connection, body['memberId'])
    switch (api) {
      case 'ApiVersions':
        if (String(body['clientSoftwareName']).includes('platformatic'))
          this.#platformatic.add(clientId)
        return null
      case 'Fetch':
        this.#hasFetched.add(connection)
        if (version >= FETCH_BY_ID_SINCE || !this.#untold.delete(connection)) return null
        // After this error kafkajs joins its group again, and forgets its positions.
        return errorCodes.NOT_LEADER_OR_FOLLOWER
      case 'Metadata':
        this.#uninformed.delete(clientId)
        return null
      // @platformatic/kafka drops an assignment whose topic id its metadata lacks.
      case 'ConsumerGroupHeartbeat':
        return this.#uninformed.has(clientId) ? errorCodes.COORDINATOR_LOAD_IN_PROGRESS : null
      case 'OffsetCommit':
        return this.#isOldCommit(body as Decoded<typeof OffsetCommitRequest>)
          ? errorCodes.NONE
          : null
      default:
        return null
    }
  }

  #isOldCommit({ memberId, topics }: Decoded<typeof OffsetCommitRequest>): boolean {
    return (
      this.#partitionsOf.has(memberId) &&
      topics.every((topic) =>
        topic.partitions.every((it) =>
          this.#isBeyond(topic, it.partitionIndex, it.committedOffset),
        ),
      )
    )
  }

  /** True for a fetch, during a reset, from a position that only the old topic had. */
  isOldFetch({ api, body }: ClientRequest): boolean {
    if (!this.#isResetting || api !== 'Fetch') return false
    return (body as Decoded<typeof FetchRequest>).topics.some(({ topic, topicId, partitions }) =>
      partitions.some((it) =>
        this.#isBeyond({ name: topic, topicId }, it.partition, it.fetchOffset),
      ),
    )
  }

  /** Changes a broker's response. Returns false if it has left it as it was. */
  amend(request: ClientRequest, connection: object, response: unknown): boolean {
    if (this.#topicIds.size === 0) return false
    switch (request.api) {
      case 'Metadata':
        return this.#hideEpochs(response as Decoded<typeof MetadataResponse>)
      case 'OffsetFetch':
        return this.#startAtZero(connection, response as Decoded<typeof OffsetFetchResponse>)
      case 'Fetch':
        return this.#amendFetch(request, connection, response as Decoded<typeof FetchResponse>)
      default:
        return false
    }
  }

  /** librdkafka ignores a leader with a lower epoch than it has seen, even in a new topic. */
  #hideEpochs({ topics }: Decoded<typeof MetadataResponse>): boolean {
    const partitions = topics.flatMap((it) => (this.#outrun.has(it.name) ? it.partitions : []))
    for (const partition of partitions) partition.leaderEpoch = NO_EPOCH
    return partitions.length > 0
  }

  /**
   * A member may get its partitions anew after it has fetched them, when the next test has begun to
   * write. Without a committed offset it would go to the end of the log.
   */
  #startAtZero(connection: object, response: Decoded<typeof OffsetFetchResponse>): boolean {
    const read = this.#partitionsOf.get(this.#memberIdOf.get(connection) ?? '')
    if (read === undefined) return false
    const topics = [...response.topics, ...response.groups.flatMap((group) => group.topics)]
    const unset = topics.flatMap((topic) =>
      topic.partitions.filter(
        ({ partitionIndex, committedOffset, errorCode }) =>
          errorCode === 0 &&
          committedOffset < 0 &&
          read.has(partitionName(this.#nameOf(topic), partitionIndex)),
      ),
    )
    for (const partition of unset) partition.committedOffset = 0
    return unset.length > 0
  }

  #amendFetch(
    request: ClientRequest,
    connection: object,
    { responses }: Decoded<typeof FetchResponse>,
  ): boolean {
    const stepCount = this.#stepCounts.get(connection) ?? 0
    let isChanged = false
    for (const { topicId, partitions } of responses) {
      const needsSteps = this.#topicIds.has(topicId) && this.#platformatic.has(request.clientId)
      if (needsSteps) this.#stepCounts.set(connection, stepCount + 1)
      for (const partition of partitions) {
        if (partition.errorCode !== errorCodes.NONE) this.#untold.delete(connection)
        const errorCode = needsSteps
          ? STEPS[stepCount % STEPS.length]
          : this.#correction(request, topicId, partition)
        if (errorCode !== undefined) {
          Object.assign(partition, EMPTY_LOG, { errorCode })
          isChanged = true
        }
      }
    }
    return isChanged
  }

  /** For a client that knows the new topic's id, but has kept its position or its epoch. */
  #correction(
    { body }: ClientRequest,
    topicId: Uuid,
    { partitionIndex, errorCode }: { partitionIndex: number; errorCode: number },
  ): number | undefined {
    if (this.#topicIds.has(topicId)) return undefined
    const asked = (body as Decoded<typeof FetchRequest>).topics
      .flatMap((topic) => (topic.topicId === topicId && !topic.topic ? topic.partitions : []))
      .find(({ partition }) => partition === partitionIndex)
    if (this.#isResetting && this.#isBeyond({ topicId }, partitionIndex, asked?.fetchOffset ?? 0))
      return errorCodes.OFFSET_OUT_OF_RANGE
    // Clients wait for the broker to learn an unknown epoch, but drop one that is fenced.
    if (errorCode === errorCodes.UNKNOWN_LEADER_EPOCH) return errorCodes.FENCED_LEADER_EPOCH
    return undefined
  }

  #isBeyond(topic: { name?: string; topicId: Uuid }, partition: number, offset: number): boolean {
    return offset > 0 && offset > this.#view.logEnd(this.#nameOf(topic), partition)
  }

  /** Empty for the id of a deleted topic. */
  #nameOf({ name, topicId }: { name?: string; topicId?: Uuid }): string {
    return name || (topicId && this.#view.topicName(topicId)) || ''
  }
}
