/**
 * Commits offsets in the name of present and former owners, over a connection of its own. To the
 * coordinator these are commits that were on their way while heartbeats went on.
 */
import * as kafka from '#kafka/protocol'
import { isTrouble } from '../../cluster/operation.ts'
import type { GroupMember } from '../../cluster/transactions/producer.ts'
import { expectOneOf } from '../../cluster/transactions/requests.ts'
import { groupShard } from '../../cluster/transactions/router.ts'
import { Violation } from '../../violation.ts'
import { byTopic, keyOf, partitionOf } from '../scene.ts'
import type { Caller } from '../scene.ts'
import { Transactor } from '../transactor.ts'
import type { Commit, Commits } from './commits.ts'
import { isCertain, isFormer } from './owners.ts'
import type { Holding, Owners } from './owners.ts'

const { errorCodes } = kafka
/** The ways in which a coordinator tells a member that it has no say. */
const REFUSALS: readonly number[] = [
  errorCodes.STALE_MEMBER_EPOCH,
  errorCodes.ILLEGAL_GENERATION,
  errorCodes.UNKNOWN_MEMBER_ID,
  errorCodes.FENCED_INSTANCE_ID,
  errorCodes.REBALANCE_IN_PROGRESS,
  errorCodes.GROUP_ID_NOT_FOUND,
]

/** Sends a commit, and resolves with the coordinator's verdict: 0, a refusal, or null for neither. */
type Send = (commit: Commit, member: GroupMember) => Promise<number | null>

/** A group, and what the checkers know of it. */
export interface CommittingGroup {
  readonly groupId: string
  readonly owners: Owners
  readonly commits: Commits
  /** The partitions that it may have offsets for. */
  keys(): string[]
}

export class Committer {
  readonly #caller: Caller
  readonly #group: CommittingGroup
  readonly #commits: Commits

  constructor(caller: Caller, group: CommittingGroup) {
    this.#caller = caller
    this.#group = group
    this.#commits = group.commits
  }

  /** Commits and reads offsets until the faults end. */
  async runPlain(): Promise<void> {
    const caller = this.#caller
    while (!caller.scene.isCalm) {
      await caller.pause(50, 700)
      if (caller.prng.chance(0.2)) await this.readOffsets()
      else await this.#commit('unsure', (commit, member) => this.#sendPlain(commit, member))
    }
  }

  async runTransactional(transactionalId: string): Promise<void> {
    const caller = this.#caller
    const transactor = new Transactor(caller, transactionalId)
    while (!caller.scene.isCalm) {
      await caller.pause(300, 2_000)
      const producer = await transactor.begin()
      const sent = await this.#commit('open', async ({ key, offset }, member) => {
        const errorCode = await producer.sendOffset(
          this.#group.groupId,
          partitionOf(key),
          offset,
          member,
        )
        return errorCode === 0 || REFUSALS.includes(errorCode) ? errorCode : null
      })
      if (sent === null) continue
      const { commit, verdict } = sent
      if (verdict === 0 && caller.prng.chance(0.7)) {
        commit.outcome = 'unsure'
        if (await transactor.end('commit')) this.#commits.stored(commit, caller.nowMs)
        caller.scene.count('commits in transactions')
      } else {
        this.#commits.refused(commit)
        await transactor.end('abort')
      }
    }
  }

  /** Checks the group's offsets. Resolves with false if some cannot be read now. */
  async readOffsets(): Promise<boolean> {
    const caller = this.#caller
    const askedMs = caller.nowMs
    const { groupId } = this.#group
    const topics = byTopic(this.#group.keys()).map((one) => ({
      name: one.topic,
      partitionIndexes: one.partitions,
    }))
    const request = { groups: [{ groupId, topics }], requireStable: true }
    const api = [kafka.OffsetFetchRequest, kafka.OffsetFetchResponse] as const
    const reply = await caller.ask(groupShard(groupId), api, request, { version: 9 })
    const group = reply.kind === 'answer' ? reply.answer.groups[0] : undefined
    if (group === undefined || isTrouble(group.errorCode)) {
      await caller.backOff()
      return false
    }
    expectOneOf('OffsetFetch', group.errorCode)
    let isWhole = true
    for (const { name: topic, partitions } of group.topics) {
      for (const { partitionIndex: partition, committedOffset, errorCode } of partitions) {
        expectOneOf('OffsetFetch', errorCode, errorCodes.UNSTABLE_OFFSET_COMMIT)
        if (errorCode === 0)
          this.#commits.saw(keyOf({ topic, partition }), committedOffset, askedMs)
        else isWhole = false
      }
    }
    return isWhole
  }

  async #commit(outcome: 'open' | 'unsure', send: Send) {
    const caller = this.#caller
    const holding = this.#pick()
    if (holding === undefined) return null
    const { key, owner, memberId } = holding
    const epoch = caller.prng.pick([holding.firstEpoch, holding.lastEpoch])
    const wasFormer = isFormer(holding, epoch)
    const commit = this.#commits.begin(key, outcome, caller.nowMs)
    const member = { memberId, groupInstanceId: owner.instanceId, generationIdOrMemberEpoch: epoch }
    const verdict = await send(commit, member)
    const what = `commit ${commit.offset} of ${key} by ${owner.name} with epoch ${epoch}`
    caller.note(`${what} gets ${verdict}`)
    if (verdict === 0 && wasFormer && isFormer(holding, epoch)) {
      throw new Violation(
        'former owner',
        `${what} is taken, after another member got the partition`,
      )
    }
    // A deposed coordinator refuses from its old state. A real member does not go back to one.
    const { leaderEpoch } = caller.leaderOf(groupShard(this.#group.groupId))
    const isInformed = leaderEpoch >= owner.coordinatorEpoch
    // In a classic group, the generation of an owner may be out of date (KIP-1251 is for the others).
    if (verdict !== 0 && verdict !== null && isInformed && isCertain(holding) && !owner.isClassic) {
      throw new Violation('owner refused', `${what} gets ${kafka.errorName(verdict)}`)
    }
    if (verdict === 0) caller.scene.count('commits')
    else if (verdict !== null && wasFormer) caller.scene.count('late commits refused')
    return { commit, verdict }
  }

  #pick(): Holding | undefined {
    const { prng } = this.#caller
    const { all } = this.#group.owners
    const some = prng.chance(0.35)
      ? all.filter(({ isSuperseded }) => isSuperseded).slice(-6)
      : all.filter(({ state }) => state === 'held')
    return some.length === 0 ? undefined : prng.pick(some)
  }

  async #sendPlain(commit: Commit, member: GroupMember): Promise<number | null> {
    const caller = this.#caller
    const { topic: name, partition: partitionIndex } = partitionOf(commit.key)
    const partitions = [{ partitionIndex, committedOffset: commit.offset, committedMetadata: '' }]
    const { groupId } = this.#group
    const request = { groupId, ...member, topics: [{ name, partitions }] }
    const api = [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse] as const
    const reply = await caller.ask(groupShard(groupId), api, request, { version: 9 })
    const result = reply.kind === 'answer' ? reply.answer.topics[0]?.partitions[0] : undefined
    if (result === undefined || isTrouble(result.errorCode)) {
      await caller.backOff()
      return null
    }
    expectOneOf('OffsetCommit', result.errorCode, ...REFUSALS)
    if (result.errorCode === 0) this.#commits.stored(commit, caller.nowMs)
    else this.#commits.refused(commit)
    return result.errorCode
  }
}
