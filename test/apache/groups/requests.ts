/**
 * Group requests against a single node, sent by hand. Unlike a real client, a member that joins
 * here stays in the group's records without a process that must be kept alive.
 */
import { randomUUID } from 'node:crypto'
import { nodeIo } from '#foundation/io'
import type { Message } from '#kafka/codec'
import type { DraftRecord } from '#kafka/coordinator-records'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { NodeConnection } from '#kafka/rpc'
import { coordinatorPartition } from '#broker/coordinators/runtime'
import { eventually } from '../../harness/eventually.ts'

export type Protocol = 'consumer' | 'share' | 'streams'

export interface Member {
  readonly groupId: string
  readonly protocol: Protocol
  readonly memberId: string
  readonly memberEpoch: number
}

export const TOPIC = 'input'
export const OFFSETS_PARTITIONS = 3

const TIMEOUT_MS = 60_000
const SESSION_MS = 300_000
/** The client id that may write to internal topics. */
const ADMIN_CLIENT_ID = '__admin_client'
/** A consumer's subscription, or its assignment, in version 0. */
const NO_TOPICS = Buffer.from('000000000000ffffffff', 'hex')

function check(errorCode: number | undefined, action: string): void {
  if (errorCode !== 0) throw new Error(`${action}: ${kafka.errorName(errorCode ?? -1)}`)
}

export class GroupRequests {
  readonly #node: NodeConnection

  private constructor(node: NodeConnection) {
    this.#node = node
  }

  static async connect(bootstrap: string): Promise<GroupRequests> {
    const [host = '', port] = bootstrap.split(':')
    const { network, clock } = nodeIo()
    const options = { network, clock, host, port: Number(port), timeoutMs: TIMEOUT_MS }
    return new GroupRequests(
      await NodeConnection.connect({ ...options, clientId: ADMIN_CLIENT_ID }),
    )
  }

  close(): void {
    this.#node.close()
  }

  /** Joins with a new member, and sends heartbeats until it has an assignment in a stable group. */
  async join(groupId: string, protocol: Protocol): Promise<Member> {
    let member: Member = { groupId, protocol, memberId: randomUUID(), memberEpoch: 0 }
    let hasPartitions = false
    return eventually(`an assignment in ${groupId}`, async () => {
      const { errorCode, memberEpoch, isAssigned } = await this.heartbeat(member)
      check(errorCode, `join ${groupId}`)
      const isDone = hasPartitions && memberEpoch === member.memberEpoch
      hasPartitions ||= isAssigned
      member = { ...member, memberEpoch }
      return isDone ? member : undefined
    })
  }

  async leave(member: Member): Promise<void> {
    const { errorCode } = await this.heartbeat({ ...member, memberEpoch: -1 })
    check(errorCode, `leave ${member.groupId}`)
  }

  /**
   * Joins as a classic member, and returns the error code. The member leaves the stable group, after
   * `meanwhile`.
   */
  async visitAsClassic(groupId: string, meanwhile?: () => Promise<void>): Promise<number> {
    const protocols = [{ name: 'range', metadata: NO_TOPICS }]
    const join = { groupId, sessionTimeoutMs: SESSION_MS, protocolType: 'consumer', protocols }
    const { errorCode, memberId, generationId } = await this.#send(
      [kafka.JoinGroupRequest, kafka.JoinGroupResponse, 3],
      { ...join, rebalanceTimeoutMs: SESSION_MS, memberId: '' },
    )
    if (errorCode !== 0) return errorCode
    const synced = await this.#send([kafka.SyncGroupRequest, kafka.SyncGroupResponse, 2], {
      groupId,
      generationId,
      memberId,
      assignments: [{ memberId, assignment: NO_TOPICS }],
    })
    check(synced.errorCode, `sync ${groupId}`)
    await meanwhile?.()
    const left = await this.#send([kafka.LeaveGroupRequest, kafka.LeaveGroupResponse, 2], {
      groupId,
      memberId,
    })
    return left.errorCode
  }

  /** Commits as a non-member, and returns the error code. */
  async commit(groupId: string, committedOffset: number, retentionTimeMs = -1): Promise<number> {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }]
    const { topics } = await this.#send(
      [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse, 4],
      { groupId, memberId: '', retentionTimeMs, topics: [{ name: TOPIC, partitions }] },
    )
    return topics[0]?.partitions[0]?.errorCode ?? -1
  }

  async delete(groupId: string): Promise<void> {
    const { results } = await this.#send(
      [kafka.DeleteGroupsRequest, kafka.DeleteGroupsResponse, 2],
      { groupsNames: [groupId] },
    )
    check(results[0]?.errorCode, `delete ${groupId}`)
  }

  /** Creates `__consumer_offsets` if necessary. */
  async findCoordinator(key: string): Promise<void> {
    const { errorCode } = await this.#send(
      [kafka.FindCoordinatorRequest, kafka.FindCoordinatorResponse, 3],
      { key },
    )
    check(errorCode, `find the coordinator of ${key}`)
  }

  /** Group id → type. */
  async list(): Promise<Map<string, string>> {
    const { errorCode, groups } = await this.#send(
      [kafka.ListGroupsRequest, kafka.ListGroupsResponse, 5],
      {},
    )
    check(errorCode, 'list the groups')
    return new Map(groups.map(({ groupId, groupType }) => [groupId, groupType.toLowerCase()]))
  }

  /** -1 if there is none. Throws if the group's partition is not loaded. */
  async offsetOf(groupId: string): Promise<number> {
    const { errorCode, topics } = await this.#send(
      [kafka.OffsetFetchRequest, kafka.OffsetFetchResponse, 7],
      { groupId, topics: [{ name: TOPIC, partitionIndexes: [0] }] },
    )
    check(errorCode, `fetch the offset of ${groupId}`)
    return topics[0]?.partitions[0]?.committedOffset ?? -1
  }

  /** Appends to the group's partition of `__consumer_offsets`, past its coordinator. */
  async append(groupId: string, record: DraftRecord): Promise<void> {
    const index = coordinatorPartition(groupId, OFFSETS_PARTITIONS)
    const records = buildBatch([record], { timestampMs: Date.now() })
    const { responses } = await this.#send([kafka.ProduceRequest, kafka.ProduceResponse, 11], {
      transactionalId: null,
      acks: -1,
      timeoutMs: TIMEOUT_MS,
      topicData: [{ name: OFFSETS_TOPIC, partitionData: [{ index, records }] }],
    })
    check(responses[0]?.partitionResponses[0]?.errorCode, `append for ${groupId}`)
  }

  /** A consumer subscribes by name and by regex, so that its group has every type of record. */
  async heartbeat({ protocol, ...member }: Member): Promise<{
    errorCode: number
    errorMessage: string | null
    memberEpoch: number
    isAssigned: boolean
  }> {
    const isJoin = member.memberEpoch === 0
    const topics = { subscribedTopicNames: [TOPIC], rebalanceTimeoutMs: SESSION_MS }
    if (protocol === 'streams') {
      const answer = await this.#send(
        [kafka.StreamsGroupHeartbeatRequest, kafka.StreamsGroupHeartbeatResponse, 0],
        { ...member, endpointInformationEpoch: 0, ...(isJoin ? streamsJoin(member) : {}) },
      )
      return { ...answer, isAssigned: (answer.activeTasks?.length ?? 0) > 0 }
    }
    const answer = await (protocol === 'share'
      ? this.#send([kafka.ShareGroupHeartbeatRequest, kafka.ShareGroupHeartbeatResponse, 1], {
          ...member,
          ...(isJoin ? topics : {}),
        })
      : this.#send([kafka.ConsumerGroupHeartbeatRequest, kafka.ConsumerGroupHeartbeatResponse, 1], {
          ...member,
          ...(isJoin ? { ...topics, subscribedTopicRegex: 'in.*', topicPartitions: [] } : {}),
        }))
    return { ...answer, isAssigned: (answer.assignment?.topicPartitions.length ?? 0) > 0 }
  }

  #send<T, D>(
    [request, response, versionMax]: [Message<unknown, D>, Message<T, never>, number],
    draft: NoInfer<D>,
  ): Promise<T> {
    return this.#node.send(request, response, draft, { versionMax })
  }
}

/** An application with two tasks: one reads {@link TOPIC}, and the other has a store. */
function streamsJoin({ groupId, memberId }: Omit<Member, 'protocol'>) {
  const topicConfigs = [{ key: 'segment.ms', value: '3600000' }]
  const topic = (name: string) => ({ name, partitions: 0, replicationFactor: 0, topicConfigs })
  const nothing = {
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  }
  const repartition = `${groupId}-repartition`
  const subtopologies = [
    { ...nothing, subtopologyId: '0', sourceTopics: [TOPIC], repartitionSinkTopics: [repartition] },
    {
      ...nothing,
      subtopologyId: '1',
      repartitionSourceTopics: [topic(repartition)],
      stateChangelogTopics: [topic(`${groupId}-changelog`)],
    },
  ]
  return {
    rebalanceTimeoutMs: SESSION_MS,
    processId: memberId,
    clientTags: [{ key: 'zone', value: 'a' }],
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
    topology: { epoch: 0, subtopologies },
  }
}
