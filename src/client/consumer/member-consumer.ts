/**
 * Consumes as a member of a KIP-848 group. When the assignment changes, the member commits, gives
 * up only the revoked partitions, and keeps its position in the other partitions.
 */
import { partitionKey, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { aborted } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { retry } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError, KafkaError, isRetriable } from '../errors.ts'
import { commitOffsets } from '../offsets/commit.ts'
import type { Commit } from '../offsets/commit.ts'
import { planAssigned, readAndCommit, withNewPartitionsFromStart } from './assigned-partitions.ts'
import type { GroupConsumerOptions } from './assigned-partitions.ts'
import { deletionTeller } from './deleted-topics.ts'
import type { FetchLoopOptions, PartitionPlan } from './fetch-loop.ts'
import { untilFullyAssigned } from './full-assignment.ts'
import { Membership } from './membership.ts'
import type { Assignment } from './membership.ts'

/** The member gives up after failing to commit, or to read offsets, for this long. */
const FAILING_MS_MAX = 60_000

export interface MemberOptions extends GroupConsumerOptions {
  /** The coordinator's assignor that this member votes for. */
  readonly assignor?: string | undefined
  /** Is told all the partitions that the member reads from now on. */
  readonly onOwned?: (partitions: readonly TopicPartition[]) => void
}

/** Resolves when the member has left: at the signal, at the end, or when `take` has stopped it. */
export async function consumeAsMember(client: ClusterClient, given: MemberOptions): Promise<void> {
  const options = await withNewPartitionsFromStart(client, given)
  const member = new Membership(client, 'consumer', options)
  try {
    await new MemberConsumer(client, member, options).run()
  } finally {
    options.onOwned?.([])
    await member.leave()
  }
}

class MemberConsumer {
  readonly #client: ClusterClient
  readonly #member: Membership
  readonly #options: MemberOptions
  /** Where the member is in each partition of its last assignment, by {@link keyOf}. */
  #places = new Map<string, PartitionPlan>()
  #isStopped = false

  constructor(client: ClusterClient, member: Membership, options: MemberOptions) {
    this.#client = client
    this.#member = member
    this.#options = options
  }

  async run(): Promise<void> {
    const tellDeletions = deletionTeller(this.#client, this.#options.warn)
    while (!this.#isStopped && !this.#options.signal.aborted) {
      const assignment = this.#member.acceptAssignment()
      const signal = AbortSignal.any([this.#options.signal, assignment.changedSignal])
      const options = { ...this.#options, signal }
      options.onOwned?.(assignment.partitions)
      await tellDeletions(assignment.partitions)
      await this.#read(assignment, options)
      if (this.#isStopped) return
      if (!options.stopsAtEnd) await aborted(signal)
      else if (await untilFullyAssigned(this.#client, this.#member, assignment, options)) return
      // Others may have read on in its partitions, even if the member gets the same ones back.
      if (assignment.lost.aborted) this.#places.clear()
    }
  }

  async #read({ partitions, lost }: Assignment, options: MemberOptions): Promise<void> {
    const added = partitions.filter((it) => !this.#places.has(keyOf(it)))
    const kept = partitions.flatMap((it) => this.#places.get(keyOf(it)) ?? [])
    const planned = await patiently(this.#client, this.#member, options.signal, () =>
      planAssigned(this.#client, added, options),
    )
    const take: FetchLoopOptions['take'] = async (batch) => {
      // A fetch that was on its way when the member was dropped brings records of another.
      if (lost.aborted) return batch.records[0]?.offset ?? batch.offsetEnd
      const stoppedAt = await options.take(batch)
      if (stoppedAt !== null) this.#isStopped = true
      return stoppedAt
    }
    // The coordinator takes the partitions of a deleted topic away.
    const onDeleted = (): Promise<[]> => {
      this.#member.heartbeatNow()
      return Promise.resolve([])
    }
    const plans = [...kept, ...(planned ?? [])]
    const places = await readAndCommit(
      this.#client,
      plans,
      { ...options, take, onDeleted },
      (commits) => commitAsMember(this.#client, this.#member, options.groupId, commits, lost),
    )
    const byName = new Map(places.map((place) => [partitionName(place), place]))
    this.#places = new Map()
    for (const partition of partitions) {
      const place = byName.get(partitionName(partition))
      if (place !== undefined) this.#places.set(keyOf(partition), place)
    }
  }
}

/** Returns false if the member was dropped: under its next epoch it must not commit these. */
export async function commitAsMember(
  client: ClusterClient,
  member: Membership,
  groupId: string,
  commits: readonly Commit[],
  lost: AbortSignal,
): Promise<boolean> {
  if (commits.length === 0) return true
  const isDone = await patiently(client, member, lost, async () => {
    const last = lastCommits.get(member)
    lastCommits.delete(member)
    const isRecent = last?.node.isClosed === false && client.nowMs() - last.atMs < RECENT_MS
    const node = isRecent ? last.node : await client.coordinator(groupId, 'group')
    if (lost.aborted) return false
    const { memberId, epoch: generationId } = member
    const results = await commitOffsets(node, { groupId, memberId, generationId }, commits)
    for (const { errorCode } of results) {
      checkError(errorCode, `commit offsets of group '${groupId}'`)
    }
    lastCommits.set(member, { node, atMs: client.nowMs() })
    return true
  })
  return isDone === true
}

/** Repeats `ask` while its error may pass. Returns null at the signal. */
async function patiently<T>(
  client: ClusterClient,
  member: Membership,
  signal: AbortSignal,
  ask: () => Promise<T>,
): Promise<T | null> {
  const shouldRetry = (error: unknown): boolean => {
    const isBehind = error instanceof KafkaError && BEHIND.has(error.errorCode)
    if (isBehind) member.heartbeatNow()
    return isBehind || isRetriable(error)
  }
  if (signal.aborted) return null
  return retry(client, ask, { forMs: FAILING_MS_MAX, signal, shouldRetry }).catch(
    (error: unknown) => {
      if (signal.aborted && shouldRetry(error)) return null
      throw error
    },
  )
}

/** A coordinator that has taken a commit within this time is not looked up again. */
const RECENT_MS = 1_000
const lastCommits = new WeakMap<Membership, { node: NodeConnection; atMs: number }>()

/** After these, the next heartbeat brings a new epoch or says that the member was dropped. */
const BEHIND = new Set<number>([
  errorCodes.STALE_MEMBER_EPOCH,
  errorCodes.UNKNOWN_MEMBER_ID,
  errorCodes.GROUP_ID_NOT_FOUND,
])

/** By topic id: a position means nothing in a new topic of the same name. */
function keyOf({ topicId, partition }: Assignment['partitions'][number]): string {
  return partitionKey(topicId, partition)
}
