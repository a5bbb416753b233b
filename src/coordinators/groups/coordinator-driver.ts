import type { Entropy } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { ShardSet } from '../runtime/index.ts'
import type { RecordsProducer, RequestId, ShardSetOptions } from '../runtime/index.ts'
import { failedCommit, failedFetch, finishFetch, refusedDeletion } from './offsets/answers.ts'
import type { CallContext } from './api.ts'
import { finishJoin, finishLeave, leavingMembers } from './classic/answers.ts'
import type { GroupConfig } from './config.ts'
import { failedDescription } from './describe.ts'
import type { GroupAnswer, GroupEvent, GroupFollowUp, TopicsDeletedEvent } from './events.ts'
import { groupMachine } from './machine.ts'
import {
  committingTopics,
  deletingTopics,
  fetchedGroups,
  namesTopicsById,
  topicExists,
  withTopicIds,
} from './offsets/topic-lookup.ts'
import type { TopicLookup } from './offsets/topic-lookup.ts'
import { overviewOf } from './overview.ts'
import type { GroupOverview } from './overview.ts'
import { hasGroups } from './state.ts'
import type { GroupsState } from './state.ts'
import { randomUniqueId } from './unique-id.ts'
import type * as api from './api.ts'

export interface GroupCoordinatorOptions extends ShardSetOptions {
  readonly entropy: Entropy
  readonly config: GroupConfig
  /** The topics of the newest metadata. */
  topics(): TopicLookup
}

/** From this version on, SyncGroup must repeat the protocol type and name (KIP-559). */
const SYNC_NAMES_PROTOCOL_SINCE = 5
/** Before this version, the session timeout of JoinGroup is also the rebalance timeout. */
const REBALANCE_TIMEOUT_SINCE = 1
/** From this version on, TxnOffsetCommit names topics by id (KIP-1319). */
const TXN_TOPIC_IDS_SINCE = 6
/**
 * The operations allowed on a group when there is no authorizer, as bits: READ, DELETE, DESCRIBE,
 * DESCRIBE_CONFIGS, ALTER_CONFIGS (KIP-430).
 */
const ALL_GROUP_OPERATIONS = (1 << 3) | (1 << 6) | (1 << 8) | (1 << 10) | (1 << 11)

/**
 * Serves the group and offset APIs for the `__consumer_offsets` partitions that this node leads.
 *
 * Each API method resolves with a response for the caller's version and never rejects. The error is
 * NOT_COORDINATOR if another node may coordinate the group, and COORDINATOR_LOAD_IN_PROGRESS if its
 * partition takes long to load. Requests for one group are handled in call order.
 */
export class GroupCoordinator {
  readonly #options: GroupCoordinatorOptions
  /** The node reports leadership changes of `__consumer_offsets` here, and closes the shards. */
  readonly shards: ShardSet<GroupsState, GroupEvent, GroupFollowUp, GroupAnswer>

  constructor(options: GroupCoordinatorOptions) {
    this.#options = options
    const machine = groupMachine(options.config, (name, topicId) =>
      topicExists(options.topics(), name, topicId),
    )
    this.shards = new ShardSet('__consumer_offsets', machine, options)
  }

  /** Deletes the committed offsets of deleted topics. */
  onTopicsDeleted(topics: TopicsDeletedEvent['topics']): void {
    for (const shard of this.shards.values()) {
      if (!hasNoGroups(shard)) shard.tell({ kind: 'topicsDeleted', topics })
    }
  }

  /** The groups of the partitions that are active here, for metrics and consoles. */
  *overview(): Generator<GroupOverview, void, undefined> {
    for (const { state } of this.shards.values()) if (state !== null) yield* overviewOf(state)
  }

  /**
   * Answered when the member's rebalance is over, which may take as long as the group's rebalance
   * timeout.
   */
  async joinGroup(request: api.Join, context: CallContext): Promise<api.JoinAnswer> {
    const { groupId, memberId, sessionTimeoutMs } = request
    const { apiVersion } = context
    const refuse = (errorCode: number, id: string): api.JoinAnswer =>
      finishJoin({ errorCode, protocolName: '', leader: '', memberId: id, members: [] }, apiVersion)
    if (groupId === '') return refuse(errorCodes.INVALID_GROUP_ID, memberId)
    const { sessionTimeoutMsMin, sessionTimeoutMsMax } = this.#options.config
    if (sessionTimeoutMs < sessionTimeoutMsMin || sessionTimeoutMs > sessionTimeoutMsMax) {
      return refuse(errorCodes.INVALID_SESSION_TIMEOUT, memberId)
    }
    const rebalanceTimeoutMs =
      apiVersion < REBALANCE_TIMEOUT_SINCE ? sessionTimeoutMs : request.rebalanceTimeoutMs
    const outcome = await this.shards.handle<api.JoinAnswer>(groupId, (id) => ({
      kind: 'join',
      request: id,
      call: { ...request, rebalanceTimeoutMs },
      context,
      uniqueId: randomUniqueId(this.#options.entropy),
    }))
    return outcome.ok ? finishJoin(outcome.response, apiVersion) : refuse(outcome.errorCode, '')
  }

  /** Answered when the leader's assignment is committed. */
  async syncGroup(request: api.Sync, { apiVersion }: CallContext): Promise<api.SyncAnswer> {
    const refuse = (errorCode: number): api.SyncAnswer => ({
      errorCode,
      assignment: Buffer.alloc(0),
    })
    const isIncomplete = request.protocolType === null || request.protocolName === null
    if (apiVersion >= SYNC_NAMES_PROTOCOL_SINCE && isIncomplete) {
      return refuse(errorCodes.INCONSISTENT_GROUP_PROTOCOL)
    }
    if (request.groupId === '') return refuse(errorCodes.INVALID_GROUP_ID)
    const outcome = await this.shards.handle<api.SyncAnswer>(request.groupId, (id) => ({
      kind: 'sync',
      request: id,
      call: request,
    }))
    return outcome.ok ? outcome.response : refuse(outcome.errorCode)
  }

  async heartbeat(request: api.Heartbeat, _context: CallContext): Promise<api.HeartbeatAnswer> {
    if (request.groupId === '') return { errorCode: errorCodes.INVALID_GROUP_ID }
    const outcome = await this.shards.handle<api.HeartbeatAnswer>(
      request.groupId,
      (id) => ({ kind: 'heartbeat', request: id, call: request }),
      0,
    )
    if (outcome.ok) return outcome.response
    // No session expires during loading, and each member gets a full session timeout afterwards.
    const isLoading = outcome.errorCode === errorCodes.COORDINATOR_LOAD_IN_PROGRESS
    return { errorCode: isLoading ? 0 : outcome.errorCode }
  }

  async leaveGroup(request: api.Leave, { apiVersion }: CallContext): Promise<api.LeaveAnswer> {
    const { groupId } = request
    if (groupId === '') return { errorCode: errorCodes.INVALID_GROUP_ID, members: [] }
    const members = leavingMembers(request, apiVersion)
    const outcome = await this.shards.handle<api.LeaveAnswer>(groupId, (id) => ({
      kind: 'leave',
      request: id,
      groupId,
      members,
    }))
    if (outcome.ok) return finishLeave(outcome.response, apiVersion)
    return { errorCode: outcome.errorCode, members: [] }
  }

  commitOffsets(
    request: api.OffsetCommit,
    { apiVersion }: CallContext,
  ): Promise<api.OffsetCommitAnswer> {
    return this.#commit(request, apiVersion)
  }

  /** Appends the offsets before it returns, so the caller's verification is still valid then. */
  commitInTransaction(
    request: api.TxnOffsetCommit,
    { apiVersion }: CallContext,
  ): Promise<api.OffsetCommitAnswer> {
    const { producerId, producerEpoch } = request
    // The version of OffsetCommit that names topics in the same way and has the same errors.
    const likeVersion = apiVersion >= TXN_TOPIC_IDS_SINCE ? 10 : 8
    return this.#commit({ ...request, retentionTimeMs: -1 }, likeVersion, {
      producerId,
      producerEpoch,
    })
  }

  async #commit(
    request: api.OffsetCommit,
    apiVersion: number,
    producer?: RecordsProducer,
  ): Promise<api.OffsetCommitAnswer> {
    const topics = committingTopics(request, apiVersion, this.#options.topics())
    const hasAny = topics.some(({ partitions }) => partitions.some(({ refusal }) => refusal === 0))
    if (!hasAny) return failedCommit(topics, 0)
    const outcome = await this.shards.handle<api.OffsetCommitAnswer>(
      request.groupId,
      (id) => ({ kind: 'commit', request: id, call: request, topics, producer, apiVersion }),
      // A transaction could end while its offsets wait for the shard.
      producer === undefined ? undefined : 0,
    )
    return outcome.ok ? outcome.response : failedCommit(topics, outcome.errorCode)
  }

  async fetchOffsets(
    request: api.OffsetFetch,
    { apiVersion }: CallContext,
  ): Promise<api.OffsetFetchAnswer> {
    const groups = fetchedGroups(request, apiVersion, this.#options.topics())
    const { requireStable } = request
    const answers = await Promise.all(
      groups.map((group) => this.#fetchGroup(group, requireStable, apiVersion)),
    )
    return finishFetch(groups, answers, apiVersion)
  }

  async #fetchGroup(
    group: api.FetchedGroup,
    requireStable: boolean,
    apiVersion: number,
  ): Promise<api.FetchedGroupAnswer> {
    const outcome = await this.shards.handle<api.FetchedGroupAnswer>(group.groupId, (id) => ({
      kind: 'fetch',
      request: id,
      group,
      requireStable,
    }))
    if (!outcome.ok) return failedFetch(group, outcome.errorCode)
    if (group.topics !== null || !namesTopicsById(apiVersion)) return outcome.response
    const topics = withTopicIds(outcome.response.topics, this.#options.topics())
    return { ...outcome.response, topics }
  }

  async deleteOffsets(
    request: api.OffsetDelete,
    _context: CallContext,
  ): Promise<api.OffsetDeleteAnswer> {
    const { groupId } = request
    const topics = deletingTopics(request, this.#options.topics())
    const hasAny = topics.some(({ partitions }) => partitions.some(({ refusal }) => refusal === 0))
    if (!hasAny) return refusedDeletion(topics)
    if (groupId === '') return { errorCode: errorCodes.INVALID_GROUP_ID, topics: [] }
    const outcome = await this.shards.handle<api.OffsetDeleteAnswer>(groupId, (id) => ({
      kind: 'deleteOffsets',
      request: id,
      groupId,
      topics,
    }))
    return outcome.ok ? outcome.response : { errorCode: outcome.errorCode, topics: [] }
  }

  async describeGroups(
    request: api.Describe,
    { apiVersion }: CallContext,
  ): Promise<api.DescribeAnswer> {
    const described = await this.#askEach<api.DescribedGroup>(request.groups, {
      event: (id, groupIds) => ({ kind: 'describe', request: id, groupIds, apiVersion }),
      failed: failedDescription,
    })
    if (!request.includeAuthorizedOperations) return { groups: described }
    const authorizedOperations = ALL_GROUP_OPERATIONS
    return {
      groups: described.map((group) =>
        group.errorCode === 0 ? { ...group, authorizedOperations } : group,
      ),
    }
  }

  async deleteGroups(request: api.Delete, _context: CallContext): Promise<api.DeleteAnswer> {
    const results = await this.#askEach<api.DeletedGroup>([...new Set(request.groupsNames)], {
      event: (id, groupIds) => ({ kind: 'delete', request: id, groupIds }),
      failed: (groupId, errorCode) => ({ groupId, errorCode }),
    })
    return { results }
  }

  /**
   * Sends one event to each shard that owns any of the groups. Results follow `groupIds` in order.
   */
  async #askEach<R extends api.DescribedGroup | api.DeletedGroup>(
    groupIds: readonly string[],
    how: {
      event(request: RequestId, groupIds: readonly string[]): GroupEvent
      failed(groupId: string, errorCode: number): R
    },
  ): Promise<R[]> {
    const outcomes = await this.shards.handleEach(groupIds, (id, ids) => how.event(id, ids))
    const answers = new Map<string, R>()
    for (const { keys, outcome } of outcomes) {
      const results = outcome.ok
        ? (outcome.response as readonly R[])
        : keys.map((groupId) => how.failed(groupId, outcome.errorCode))
      for (const result of results) answers.set(result.groupId, result)
    }
    return groupIds.map(
      (groupId) => answers.get(groupId) ?? how.failed(groupId, errorCodes.UNKNOWN_SERVER_ERROR),
    )
  }

  /**
   * Lists only this node's groups; clients ask every broker. Returns an error while a partition is
   * loading, because the list would be incomplete.
   */
  async listGroups(request: api.List, _context: CallContext): Promise<api.ListAnswer> {
    if (!this.shards.canList) return { errorCode: errorCodes.COORDINATOR_NOT_AVAILABLE, groups: [] }
    const states = new Set(request.statesFilter.map((state) => state.trim().toLowerCase()))
    const types = new Set(request.typesFilter.map((type) => type.trim().toLowerCase()))
    const outcomes = await Promise.all(
      [...this.shards.values()]
        .filter((shard) => !hasNoGroups(shard))
        .map((shard) =>
          shard.handle<readonly api.ListedGroup[]>((id) => ({
            kind: 'list',
            request: id,
            states,
            types,
          })),
        ),
    )
    const groups: api.ListedGroup[] = []
    for (const outcome of outcomes) {
      if (outcome.ok) groups.push(...outcome.response)
      else if (outcome.errorCode !== errorCodes.NOT_COORDINATOR) {
        return { errorCode: outcome.errorCode, groups: [] }
      }
    }
    return { errorCode: 0, groups }
  }
}

/** Lets callers skip empty shards: there may be thousands of partitions and few groups. */
function hasNoGroups({ state }: { readonly state: GroupsState | null }): boolean {
  return state !== null && !hasGroups(state)
}
