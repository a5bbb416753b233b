/**
 * A member of a consumer group of the classic protocol: joins, assigns if it is made the leader,
 * sends heartbeats, commits, leaves.
 */
import type { TopicPartition } from '#foundation/base'
import { repeat } from '#foundation/io'
import type { Timer } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
  errorCodes,
  HeartbeatRequest,
  HeartbeatResponse,
  isRetriable as isRetriableCode,
  JoinGroupRequest,
  JoinGroupResponse,
  LeaveGroupRequest,
  LeaveGroupResponse,
  readConsumerProtocol,
  SyncGroupRequest,
  SyncGroupResponse,
  writeConsumerProtocol,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { Backoff } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError, KafkaError, isRetriable } from '../errors.ts'
import { commitOffsets } from '../offsets/commit.ts'
import type { Commit } from '../offsets/commit.ts'
import { PARTITION_CHECK_MS } from '../partitions.ts'
import { assignRange } from './range-assignor.ts'

const SESSION_MS = 45_000
const REBALANCE_MS = 60_000
const HEARTBEAT_MS = 3_000
/** The member gives up after failing to join for this long. */
const FAILING_MS_MAX = 60_000
const PROTOCOL_TYPE = 'consumer'
const ASSIGNOR = 'range'
/**
 * The version of subscriptions and assignments. Version 1 adds owned partitions (KIP-429), which
 * the range assignor does not need but other members may read.
 */
const PROTOCOL_VERSION = 1

/** Errors after which the member must rejoin. UNKNOWN_MEMBER_ID also invalidates its member id. */
const REJOIN = new Set<number>([
  errorCodes.REBALANCE_IN_PROGRESS,
  errorCodes.ILLEGAL_GENERATION,
  errorCodes.UNKNOWN_MEMBER_ID,
  errorCodes.MEMBER_ID_REQUIRED,
])

type Joined = Decoded<typeof JoinGroupResponse>

export class GroupMember {
  readonly groupId: string
  readonly #client: ClusterClient
  readonly #topics: readonly string[]
  #memberId = ''
  #generationId = -1
  #heartbeats: Timer | null = null
  /** Only in the leader: how many partitions of each topic it has assigned. */
  #assignedCounts: ReadonlyMap<string, number> | null = null
  #checkedMs = 0

  constructor(client: ClusterClient, groupId: string, topics: readonly string[]) {
    this.#client = client
    this.groupId = groupId
    this.#topics = topics
  }

  /**
   * Joins the group and waits for the rebalance to finish.
   *
   * @param onRebalance called once when this generation ends; the caller then commits and rejoins
   * @returns the partitions assigned to this member
   */
  async join(onRebalance: () => void): Promise<TopicPartition[]> {
    this.#stopHeartbeats()
    const backoff = new Backoff(this.#client, FAILING_MS_MAX)
    for (;;) {
      try {
        const joined = await this.#joinOnce()
        const assigned = await this.#sync(joined)
        this.#startHeartbeats(onRebalance)
        return assigned
      } catch (error) {
        if (this.#mustRejoin(error)) continue
        if (!isRetriable(error) || !(await backoff.wait())) throw error
      }
    }
  }

  /** Returns false if the commit failed because the generation ended. Throws on other errors. */
  async commit(commits: readonly Commit[]): Promise<boolean> {
    if (commits.length === 0) return true
    const committer = {
      groupId: this.groupId,
      memberId: this.#memberId,
      generationId: this.#generationId,
    }
    const backoff = new Backoff(this.#client, this.#client.timeoutMs)
    for (;;) {
      try {
        const node = await this.#client.coordinator(this.groupId, 'group')
        for (const { errorCode } of await commitOffsets(node, committer, commits)) {
          checkError(errorCode, `commit offsets of group '${this.groupId}'`)
        }
        return true
      } catch (error) {
        // The coordinator accepts commits of the old generation only until the next one begins.
        if (this.#mustRejoin(error)) return false
        if (!isRetriable(error) || !(await backoff.wait())) throw error
      }
    }
  }

  /**
   * Leaves the group, so that its partitions are reassigned at once. A failure is harmless, because
   * the session expires anyway.
   */
  async leave(): Promise<void> {
    this.#stopHeartbeats()
    if (this.#memberId === '') return
    const memberId = this.#memberId
    try {
      // Use a separate connection, so that this request does not wait behind a pending join.
      const node = await this.#client.coordinator(this.groupId, 'leave')
      await node.send(LeaveGroupRequest, LeaveGroupResponse, {
        groupId: this.groupId,
        memberId,
        members: [{ memberId, reason: 'the consumer was stopped' }],
      })
    } catch (error) {
      if (!isRetriable(error)) throw error
    }
  }

  async #joinOnce(): Promise<Joined> {
    const node = await this.#client.coordinator(this.groupId, 'group')
    const metadata = writeConsumerProtocol(ConsumerProtocolSubscription, PROTOCOL_VERSION, {
      topics: this.#topics,
    })
    const joined = await node.send(
      JoinGroupRequest,
      JoinGroupResponse,
      {
        groupId: this.groupId,
        sessionTimeoutMs: SESSION_MS,
        rebalanceTimeoutMs: REBALANCE_MS,
        memberId: this.#memberId,
        protocolType: PROTOCOL_TYPE,
        protocols: [{ name: ASSIGNOR, metadata }],
      },
      // The coordinator responds when all members have joined or the rebalance times out.
      { timeoutMs: REBALANCE_MS + this.#client.timeoutMs },
    )
    if (joined.memberId !== '') this.#memberId = joined.memberId
    checkError(joined.errorCode, `join group '${this.groupId}'`)
    this.#generationId = joined.generationId
    return joined
  }

  async #sync(joined: Joined): Promise<TopicPartition[]> {
    const isLeader = joined.leader === joined.memberId && !joined.skipAssignment
    this.#assignedCounts = null
    const assignments = isLeader ? await this.#assign(joined.members) : []
    const node = await this.#client.coordinator(this.groupId, 'group')
    const { errorCode, assignment } = await node.send(
      SyncGroupRequest,
      SyncGroupResponse,
      {
        groupId: this.groupId,
        generationId: this.#generationId,
        memberId: this.#memberId,
        protocolType: PROTOCOL_TYPE,
        protocolName: ASSIGNOR,
        assignments,
      },
      { timeoutMs: REBALANCE_MS + this.#client.timeoutMs },
    )
    checkError(errorCode, `get the partitions of group '${this.groupId}'`)
    const read = readConsumerProtocol(ConsumerProtocolAssignment, assignment)
    return (read?.assignedPartitions ?? []).flatMap(({ topic, partitions }) =>
      partitions.map((partition) => ({ topic, partition })),
    )
  }

  async #assign(
    members: Joined['members'],
  ): Promise<{ readonly memberId: string; readonly assignment: Buffer }[]> {
    const subscribers = members.map(({ memberId, groupInstanceId: instanceId, metadata }) => {
      const read = readConsumerProtocol(ConsumerProtocolSubscription, metadata)
      return { memberId, instanceId, topics: read?.topics ?? [] }
    })
    const wanted = [...new Set(subscribers.flatMap(({ topics }) => topics))]
    const counts = (this.#assignedCounts = await this.#countPartitions(wanted))
    return [...assignRange(subscribers, counts)].map(([memberId, topics]) => ({
      memberId,
      assignment: writeConsumerProtocol(ConsumerProtocolAssignment, PROTOCOL_VERSION, {
        assignedPartitions: topics,
      }),
    }))
  }

  async #countPartitions(names: readonly string[]): Promise<Map<string, number>> {
    this.#checkedMs = this.#client.nowMs()
    const { topics } = await this.#client.metadata(names)
    return new Map(topics.map(({ name, partitions }) => [name ?? '', partitions.length]))
  }

  /** The coordinator does not know of partitions. It rebalances when the leader joins again. */
  async #hasNewPartitions(): Promise<boolean> {
    const assigned = this.#assignedCounts
    if (assigned === null || this.#client.nowMs() - this.#checkedMs < PARTITION_CHECK_MS)
      return false
    const counts = await this.#countPartitions([...assigned.keys()])
    return [...counts].some(([topic, count]) => count > (assigned.get(topic) ?? 0))
  }

  #mustRejoin(error: unknown): boolean {
    if (!(error instanceof KafkaError) || !REJOIN.has(error.errorCode)) return false
    if (error.errorCode === errorCodes.UNKNOWN_MEMBER_ID) this.#memberId = ''
    return true
  }

  #startHeartbeats(onRebalance: () => void): void {
    const timer = repeat(this.#client.io.clock, HEARTBEAT_MS, () => {
      this.#heartbeat().then(
        (isOver) => {
          // Ignore a late response from an earlier generation.
          if (!isOver || this.#heartbeats !== timer) return
          this.#stopHeartbeats()
          onRebalance()
        },
        // The connection broke or the coordinator moved. The next heartbeat retries.
        () => {},
      )
    })
    this.#heartbeats = timer
  }

  #stopHeartbeats(): void {
    this.#heartbeats?.cancel()
    this.#heartbeats = null
  }

  /** Returns true if the member must rejoin. After a fatal error, that join reports it. */
  async #heartbeat(): Promise<boolean> {
    const node: NodeConnection = await this.#client.coordinator(this.groupId, 'group')
    const { errorCode } = await node.send(HeartbeatRequest, HeartbeatResponse, {
      groupId: this.groupId,
      generationId: this.#generationId,
      memberId: this.#memberId,
    })
    if (errorCode === errorCodes.UNKNOWN_MEMBER_ID) this.#memberId = ''
    return errorCode === 0 ? this.#hasNewPartitions() : !isRetriableCode(errorCode)
  }
}
