import * as kafka from '#kafka/protocol'
import { CommittedOffset, MADE_UP_OFFSET } from '../../storage/group-shadow.ts'
import { FIRST } from './plan.ts'
import { expectOneOf } from './requests.ts'
import { groupShard } from './router.ts'
import type { Router } from './router.ts'

const GROUP = 'witness'

/**
 * Commits an offset at each new coordinator, and then asks every node for it. A consumer may still
 * be connected to the former coordinator, so no node may return an older offset.
 *
 * It commits nothing in between. A former coordinator could not replicate such a commit, and would
 * then hold back all its responses, which would hide the bug.
 */
export class OffsetWitness {
  readonly #router: Router
  readonly #nodeIds: readonly number[]
  readonly #committed = new CommittedOffset(`group ${GROUP}`)
  #offset = MADE_UP_OFFSET
  /** The coordinator that took the last commit. */
  #coordinator: { readonly leaderId: number; readonly leaderEpoch: number } | null = null

  constructor(router: Router, nodeIds: readonly number[]) {
    this.#router = router
    this.#nodeIds = nodeIds
  }

  /** -1 before the first commit. */
  get coordinatorId(): number {
    return this.#coordinator?.leaderId ?? -1
  }

  async look(): Promise<void> {
    const router = this.#router
    await router.refresh()
    if (router.leaderOf(groupShard(GROUP)).leaderEpoch === this.#coordinator?.leaderEpoch) return
    await this.#commit(++this.#offset)
    this.#coordinator = router.leaderOf(groupShard(GROUP))
    await Promise.all(this.#nodeIds.map((nodeId) => this.#ask(nodeId)))
  }

  async #commit(committedOffset: number): Promise<void> {
    const router = this.#router
    const { unansweredCount } = router
    const partitions = [{ partitionIndex: FIRST.partition, committedOffset, committedMetadata: '' }]
    const topics = [{ name: FIRST.topic, partitions }]
    const { errorCode } = await router.send({
      to: groupShard(GROUP),
      api: [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse],
      version: 8,
      request: { groupId: GROUP, generationIdOrMemberEpoch: -1, memberId: '', topics },
      pick: (answer) => answer.topics[0]?.partitions[0],
    })
    expectOneOf('OffsetCommit', errorCode)
    // An attempt without an answer may still arrive, and overwrite a later commit.
    if (router.unansweredCount > unansweredCount) this.#committed.unanswered(committedOffset)
    this.#committed.acked(committedOffset)
  }

  async #ask(nodeId: number): Promise<void> {
    const topics = [{ name: FIRST.topic, partitionIndexes: [FIRST.partition] }]
    const reply = await this.#router.client.send(
      nodeId,
      kafka.OffsetFetchRequest,
      kafka.OffsetFetchResponse,
      { groupId: GROUP, topics, requireStable: true },
      { version: 7 },
    )
    if (reply.kind !== 'answer' || reply.answer.errorCode !== 0) return
    const found = reply.answer.topics[0]?.partitions[0]
    if (found?.errorCode === 0) this.#committed.seen(found.committedOffset, false)
  }
}
