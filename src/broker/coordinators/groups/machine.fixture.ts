/** Runs the group state machine without a shard. The test controls time, the log and commits. */
import { deepStrictEqual } from 'node:assert/strict'
import { assert, ZERO_UUID } from '#foundation/base'
import type { DraftRecord } from '#kafka/coordinator-records'
import { BrokerSettings, emptyImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { fakeTopics } from '../runtime/fakes.fixture.ts'
import type { Action, Decide, Machine, TopicsView } from '../runtime/index.ts'
import { deleteGroup, describeGroup, listedGroups } from './admin.ts'
import type { Group, JoinAnswer, SyncAnswer } from './classic/group.ts'
import { onHeartbeat, onLeave } from './classic/heartbeat.ts'
import type { LeavingMember } from './classic/heartbeat.ts'
import { onJoin } from './classic/join.ts'
import { ClassicGroups } from './classic/stored.ts'
import { onSync } from './classic/sync.ts'
import { groupConfig } from './config.ts'
import type { GroupConfig } from './config.ts'
import { ForeignGroups } from './foreign/stored.ts'
import type { DescribedGroup, GroupsState, GroupStep } from './kind.ts'
import { loadGroupKinds } from './kinds.ts'
import { groupMachine } from './machine.ts'
import { onCommit } from './offsets/commit.ts'
import type { CommitAnswer } from './offsets/commit.ts'
import { deleteOffsets } from './offsets/delete.ts'
import { fetchOffsets } from './offsets/fetch.ts'

await loadGroupKinds()

export const defaultGroupConfig = {
  ...groupConfig({ image: emptyImage, settings: new BrokerSettings(new Map()) }),
  featureLevel: (_feature: string): number => 1,
}

export const CONTEXT = { clientId: 'client', session: { clientHost: '127.0.0.1' }, apiVersion: 9 }

type RequestId = number

export interface JoinOptions {
  readonly memberId?: string
  readonly instanceId?: string | null
  readonly protocolType?: string
  /** name → metadata */
  readonly protocols?: Readonly<Record<string, string | Buffer>>
  readonly sessionTimeoutMs?: number
  readonly rebalanceTimeoutMs?: number
  readonly apiVersion?: number
  readonly clientId?: string
}

export interface CommitOptions {
  readonly memberId?: string
  readonly instanceId?: string | null
  readonly generationId?: number
  readonly metadata?: string | null
  readonly retentionTimeMs?: number
  readonly apiVersion?: number
  readonly topicId?: string
  readonly leaderEpoch?: number
}

/** The request has no response yet, or it failed. */
export class NoAnswer extends Error {
  override readonly name = 'NoAnswer'
}

export class CoreHarness {
  readonly machine: Machine<GroupStep>
  readonly state: GroupsState
  readonly log: DraftRecord[] = []
  readonly notes: Array<GroupStep['notes'][number]> = []
  readonly answers = new Map<RequestId, unknown>()
  readonly timers = new Map<string, { atMs: number; action: Action<GroupStep> }>()
  nowMs = 1_000_000
  /** Names of topics that the metadata does not have. */
  readonly missingTopics = new Set<string>()
  /** The metadata has all other topics, each with the id of its latest commit. */
  readonly #topicIds = new Map<string, string>()
  /** Appends fail with this error. */
  appendError = 0
  /** Commits wait for {@link commitAll}. */
  holdsCommits = false
  #held: Array<(errorCode: number) => void> = []
  #lastRequest = 0
  #lastUniqueId = 0
  #generations = new Map<string, number>()

  constructor(config: Partial<GroupConfig> = {}, realTopics?: () => TopicsView) {
    const topics = () => {
      if (realTopics !== undefined) return realTopics()
      const all = Array.from(this.#topicIds, ([name, id]) => ({ name, id, partitions: [] }))
      return fakeTopics(...all.filter(({ name }) => !this.missingTopics.has(name)))
    }
    this.machine = groupMachine({ config: { ...defaultGroupConfig, ...config }, topics })
    this.state = this.machine.blank()
    this.#decide((step) => this.machine.loaded(step))
  }

  get live(): ReadonlyMap<string, Group> {
    return this.state.of(ClassicGroups).live
  }

  /** Returns a new coordinator that loads this one's log after `deletedTopics` were deleted. */
  reloaded(config: Partial<GroupConfig> = {}, deletedTopics: readonly string[] = []): CoreHarness {
    const other = new CoreHarness(config)
    for (const name of deletedTopics) other.missingTopics.add(name)
    // Offsets that a test has put into the log itself are those of the topic 't'.
    for (const [name, id] of [['t', ZERO_UUID] as const, ...this.#topicIds])
      other.#topicIds.set(name, id)
    other.nowMs = this.nowMs
    for (const record of this.log) other.append(record)
    other.#decide((step) => other.machine.loaded(step))
    return other
  }

  #decide(action: Action<GroupStep>): void {
    const decision = this.machine.step(this.state, this.nowMs)
    action(decision)
    this.notes.push(...decision.notes)
    const errorCode = decision.records.length > 0 ? this.appendError : 0
    if (errorCode === 0) for (const record of decision.records) this.append(record)
    for (const { key, delayMs, action: due } of decision.timers) {
      if (due === null) this.timers.delete(key)
      else this.timers.set(key, { atMs: this.nowMs + delayMs, action: due as Action<GroupStep> })
    }
    for (const { to, response, whenCommitted } of decision.answers) {
      if (!whenCommitted) this.#settle(to, response)
      else {
        this.#afterCommit(errorCode, (code) =>
          this.#settle(to, code === 0 ? response : { failedWith: code }),
        )
      }
    }
    for (const sequel of decision.sequels) this.#decide((step) => sequel(step as never, errorCode))
    const { followUp } = decision
    if (followUp === null) return
    this.#afterCommit(errorCode, (code) => this.#decide((step) => followUp(step as never, code)))
  }

  protected append({ key, value }: DraftRecord): void {
    const offset = this.log.length
    this.log.push({ key, value })
    this.machine.apply(this.state, { offset, key, value, transactionalProducerId: -1 })
  }

  #afterCommit(errorCode: number, done: (errorCode: number) => void): void {
    if (errorCode === 0 && this.holdsCommits) this.#held.push(done)
    else done(errorCode)
  }

  #settle(request: RequestId, answer: unknown): void {
    if (this.answers.has(request)) throw new Error(`Request ${request} was answered twice`)
    this.answers.set(request, answer)
  }

  /** Completes all held commits, or fails them with `errorCode`. */
  commitAll(errorCode = 0): void {
    const held = this.#held
    this.#held = []
    for (const done of held) done(errorCode)
    this.check()
  }

  tell(action: Action<GroupStep>): void {
    this.#decide(action)
    this.check()
  }

  ask<Answer>(decide: Decide<GroupStep, Answer>): RequestId {
    const request = ++this.#lastRequest
    this.tell((step) => decide(step, request))
    return request
  }

  /** Asks for a result that is answered when the step is committed. */
  #result<Result>(resultOf: (step: GroupStep) => Result): Result {
    const request = this.ask<Result>((step, id) => step.answerWhenCommitted(id, resultOf(step)))
    return this.#answered(request) as Result
  }

  /** Fires the timers of the next `ms`, in order. */
  advance(ms: number): void {
    const endMs = this.nowMs + ms
    for (;;) {
      const due = [...this.timers]
        .filter(([, { atMs }]) => atMs <= endMs)
        .sort(([, a], [, b]) => a.atMs - b.atMs)[0]
      if (due === undefined) break
      const [key, { atMs, action }] = due
      this.timers.delete(key)
      this.nowMs = Math.max(this.nowMs, atMs)
      this.tell(action)
    }
    this.nowMs = endMs
  }

  /** Checks the invariants, and that replaying the log gives the current stored state. */
  check(): void {
    this.machine.checkInvariants(this.state)
    for (const [groupId, { generationId }] of this.live) {
      assert((this.#generations.get(groupId) ?? 0) <= generationId, `'${groupId}' has gone back`)
    }
    this.#generations = new Map([...this.live].map(([id, group]) => [id, group.generationId]))
    const replayed = this.machine.blank()
    this.log.forEach(({ key, value }, offset) =>
      this.machine.apply(replayed, { offset, key, value, transactionalProducerId: -1 }),
    )
    const storedOf = (state: GroupsState) => [
      state.offsets,
      state.of(ClassicGroups).metadata,
      state.of(ForeignGroups),
    ]
    deepStrictEqual(storedOf(replayed), storedOf(this.state))
  }

  group(groupId = 'g'): Group {
    const group = this.live.get(groupId)
    if (group === undefined) throw new Error(`There is no group '${groupId}'`)
    return group
  }

  /** The response, or null if there is none yet. */
  answer(request: RequestId): unknown {
    return this.answers.get(request) ?? null
  }

  #answered(request: RequestId): unknown {
    const answer = this.answer(request)
    if (answer === null) throw new NoAnswer(`Request ${request} has not been answered`)
    if (typeof answer === 'object' && 'failedWith' in answer)
      throw new NoAnswer(`Request ${request} failed`)
    return answer
  }

  join(groupId: string, options: JoinOptions = {}): RequestId {
    const protocols = Object.entries(options.protocols ?? { range: 'subscription' })
    return this.ask<JoinAnswer>((step, id) =>
      onJoin(step, {
        id,
        uniqueId: String(++this.#lastUniqueId),
        context: {
          clientId: options.clientId ?? 'client',
          session: { clientHost: '127.0.0.1' },
          apiVersion: options.apiVersion ?? 9,
        },
        call: {
          groupId,
          memberId: options.memberId ?? '',
          groupInstanceId: options.instanceId ?? null,
          sessionTimeoutMs: options.sessionTimeoutMs ?? 10_000,
          rebalanceTimeoutMs: options.rebalanceTimeoutMs ?? 60_000,
          protocolType: options.protocolType ?? 'consumer',
          protocols: protocols.map(([name, metadata]) => ({
            name,
            metadata: Buffer.from(metadata),
          })),
          reason: null,
        },
      }),
    )
  }

  joinAnswer(request: RequestId): JoinAnswer {
    return this.#answered(request) as JoinAnswer
  }

  /**
   * Joins as clients from version 4 on do: fetches an id, then comes back with it. Returns the
   * second request.
   */
  joinDynamic(groupId: string, options: JoinOptions = {}): RequestId {
    const first = this.joinAnswer(this.join(groupId, options))
    if (first.errorCode !== errorCodes.MEMBER_ID_REQUIRED) {
      throw new Error(`Cannot join: ${first.errorCode}`)
    }
    return this.join(groupId, { ...options, memberId: first.memberId })
  }

  sync(
    groupId: string,
    memberId: string,
    options: {
      readonly generationId?: number
      readonly instanceId?: string | null
      readonly assignments?: Readonly<Record<string, string | Buffer>>
      readonly protocolType?: string | null
      readonly protocolName?: string | null
    } = {},
  ): RequestId {
    return this.ask<SyncAnswer>((step, id) =>
      onSync(step, {
        id,
        context: CONTEXT,
        call: {
          groupId,
          memberId,
          generationId: options.generationId ?? this.group(groupId).generationId,
          groupInstanceId: options.instanceId ?? null,
          protocolType: options.protocolType ?? null,
          protocolName: options.protocolName ?? null,
          assignments: Object.entries(options.assignments ?? {}).map(([member, assignment]) => ({
            memberId: member,
            assignment: Buffer.from(assignment),
          })),
        },
      }),
    )
  }

  syncAnswer(request: RequestId): SyncAnswer {
    return this.#answered(request) as SyncAnswer
  }

  /** A stable group of `count` members; the first leads it. Each is assigned its own id. */
  stableGroup(groupId: string, count: number, options: JoinOptions = {}): string[] {
    const joins = Array.from({ length: count }, () => this.joinDynamic(groupId, options))
    for (let i = 0; i < 60 && joins.some((request) => !this.answers.has(request)); i++) {
      this.advance(500)
    }
    const ids = joins.map((request) => this.joinAnswer(request).memberId)
    this.syncAll(groupId, ids)
    return ids
  }

  /** All members sync, the leader last. */
  syncAll(groupId: string, ids: readonly string[]): void {
    const leader = this.group(groupId).leaderId ?? ''
    const assignments = Object.fromEntries(ids.map((id) => [id, `for ${id}`]))
    for (const id of ids) if (id !== leader) this.sync(groupId, id)
    this.sync(groupId, leader, { assignments })
  }

  heartbeat(
    groupId: string,
    memberId: string,
    generationId: number = this.live.get(groupId)?.generationId ?? 0,
    instanceId: string | null = null,
  ): number {
    const call = { groupId, memberId, generationId, groupInstanceId: instanceId }
    const request = this.ask<number>((step, id) => step.answer(id, onHeartbeat(step, call)))
    return this.#answered(request) as number
  }

  leave(groupId: string, ...members: ReadonlyArray<Partial<LeavingMember>>) {
    const leaving = members.map((one) => ({
      memberId: '',
      groupInstanceId: null,
      reason: null,
      ...one,
    }))
    return this.#result((step) => onLeave(step, groupId, leaving))
  }

  /** Sends a commit of `partition` → offset for one topic. */
  sendCommit(
    groupId: string,
    topic: string,
    offsets: Readonly<Record<number, number>>,
    options: CommitOptions = {},
  ): RequestId {
    this.#topicIds.set(topic, options.topicId ?? ZERO_UUID)
    const topics = [
      {
        name: topic,
        topicId: options.topicId ?? ZERO_UUID,
        partitions: Object.entries(offsets).map(([partition, offset]) => ({
          partitionIndex: Number(partition),
          committedOffset: offset,
          committedLeaderEpoch: options.leaderEpoch ?? -1,
          committedMetadata: options.metadata ?? '',
          refusal: 0,
        })),
      },
    ]
    return this.ask<CommitAnswer>((step, id) =>
      onCommit(step, id, {
        producer: null,
        topics,
        apiVersion: options.apiVersion ?? 9,
        call: {
          groupId,
          memberId: options.memberId ?? '',
          groupInstanceId: options.instanceId ?? null,
          generationIdOrMemberEpoch: options.generationId ?? -1,
          retentionTimeMs: options.retentionTimeMs ?? -1,
        },
      }),
    )
  }

  /** Error codes of a commit, by partition. */
  commit(...args: Parameters<CoreHarness['sendCommit']>): number[] {
    const answer = this.#answered(this.sendCommit(...args)) as CommitAnswer
    return answer.topics.flatMap(({ partitions }) => partitions.map((part) => part.errorCode))
  }

  /** Committed offsets of one topic by partition; -1: none. A refusal is `error <code>`. */
  fetch(
    groupId: string,
    topic: string,
    partitions: readonly number[],
    options: { readonly topicId?: string; readonly requireStable?: boolean } = {},
  ): Array<number | string> {
    const { topicId = ZERO_UUID, requireStable = false } = options
    const topics = [{ name: topic, topicId, partitionIndexes: partitions, refusal: 0 }]
    const fetched = this.#result((step) => fetchOffsets(step, { groupId, topics }, requireStable))
    return fetched.flatMap((answered) =>
      answered.partitions.map(({ errorCode, committedOffset }) =>
        errorCode === 0 ? committedOffset : `error ${errorCode}`,
      ),
    )
  }

  fetchAll(groupId: string) {
    return this.#result((step) => fetchOffsets(step, { groupId, topics: null }, false))
  }

  /** Returns the top-level error if there is one, otherwise the error code of each partition. */
  deleteOffsets(groupId: string, name: string, indexes: readonly number[]): number | number[] {
    const partitions = indexes.map((partitionIndex) => ({ partitionIndex, errorCode: 0 }))
    const result = this.#result((step) => deleteOffsets(step, groupId, [{ name, partitions }]))
    if (typeof result === 'number') return result
    return result.flatMap((answered) => answered.partitions.map((part) => part.errorCode))
  }

  describe(groupId: string, apiVersion = 6): DescribedGroup {
    return this.#result((step) => describeGroup(step, groupId, apiVersion))
  }

  /** Ids of the groups that are listed. */
  list(statesFilter: string[] = [], typesFilter: string[] = []): string[] {
    return this.#result(listedGroups({ statesFilter, typesFilter })).map(({ groupId }) => groupId)
  }

  delete(...groupIds: readonly string[]): number[] {
    return this.#result((step) => groupIds.map((groupId) => deleteGroup(step, groupId)))
  }
}
