/**
 * Fetches the partitions that a consumer group (classic or KIP-848) has assigned to a member, from
 * their committed offsets on, and commits the member's progress.
 */
import { partitionName, present } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { repeat } from '#foundation/io'
import { committedOffsets } from '../admin/groups.ts'
import type { ClusterClient } from '../cluster-client.ts'
import type { Commit } from '../offsets/commit.ts'
import type { OffsetSpec } from '../offsets/offset-spec.ts'
import { listStartAndEndOffsets, resolveOffsets } from '../offsets/resolve.ts'
import { nullOnError } from '../partial.ts'
import { findDeletions, withTopicIds } from './deleted-topics.ts'
import type { IdentifiedPartition } from './deleted-topics.ts'
import { FetchLoop } from './fetch-loop.ts'
import type { FetchLoopOptions, PartitionPlan } from './fetch-loop.ts'

/** The default of Apache Kafka's `auto.commit.interval.ms`. */
const COMMIT_INTERVAL_MS = 5_000

export interface GroupConsumerOptions extends FetchLoopOptions {
  readonly groupId: string
  readonly topics: readonly string[]
  /** Where to begin in a partition that has no committed offset. */
  readonly from: OffsetSpec
  /** Stop at the end offsets that the partitions had when they were assigned. */
  readonly stopsAtEnd: boolean
  /** Default: none is. See {@link withNewPartitionsFromStart}. */
  readonly isNew?: (partition: IdentifiedPartition) => boolean
}

/**
 * Makes `from` count only for the partitions that exist now. With 'end', a member would skip what was
 * written to a later one before it got it.
 */
export async function withNewPartitionsFromStart<Options extends GroupConsumerOptions>(
  client: ClusterClient,
  options: Options,
): Promise<Options> {
  if (options.from.kind === 'start') return options
  const { topics } = await client.metadata(options.topics)
  const isNew = ({ topic, topicId, partition }: IdentifiedPartition): boolean => {
    const known = topics.find(({ name, errorCode }) => name === topic && errorCode === 0)
    if (known === undefined) return false
    return known.topicId !== (topicId ?? known.topicId) || partition >= known.partitions.length
  }
  return { ...options, isNew }
}

/** Begins each partition at its committed offset, or at `from` if it has none. */
export async function planAssigned(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  { groupId, from, stopsAtEnd, isolation, warn, isNew }: GroupConsumerOptions,
): Promise<PartitionPlan[]> {
  if (partitions.length === 0) return []
  const assigned = await withTopicIds(client, partitions)
  const committed = await committedOffsets(client, groupId, assigned, { requireStable: true })
  const known = new Map(committed.map((item) => [partitionName(item), item.offset]))
  const ends = await listStartAndEndOffsets(client, assigned, isolation)
  const uncommitted = assigned.filter((it) => !known.has(partitionName(it)) && !isNew?.(it))
  const starts = await resolveOffsets(client, uncommitted, from, ends, { isolation, warn })
  return assigned.map((partition) => {
    const name = partitionName(partition)
    const { start, end } = ends.get(name) ?? { start: 0, end: 0 }
    const position = Math.max(known.get(name) ?? starts.get(name) ?? start, start)
    return { ...partition, from: position, to: stopsAtEnd ? end : null }
  })
}

/** Resolves with false if the member may no longer commit. */
type SendCommits = (commits: readonly Commit[]) => Promise<boolean>

/**
 * Runs a fetch loop, and commits its progress now and then and when it ends.
 *
 * @returns the plans, each beginning where the loop has stopped
 */
export async function readAndCommit(
  client: ClusterClient,
  plans: readonly PartitionPlan[],
  options: FetchLoopOptions,
  send: SendCommits,
): Promise<PartitionPlan[]> {
  const loop = new FetchLoop(client, plans, options)
  const committer = new PositionCommitter(client, send, plans)
  const timer = repeat(client.io.clock, COMMIT_INTERVAL_MS, () => {
    committer.commit(loop).catch(() => {
      // If the error persists, the final commit reports it.
    })
  })
  try {
    await loop.run()
  } finally {
    timer.cancel()
    await committer.commit(loop)
  }
  return plans.map((plan, index) => ({
    ...plan,
    from: present(loop.positions[index], 'a position').position,
  }))
}

/** Commits the positions that have changed, one request at a time. */
class PositionCommitter {
  readonly #client: ClusterClient
  readonly #send: SendCommits
  readonly #committed: Map<string, number>
  #running: Promise<void> = Promise.resolve()

  constructor(client: ClusterClient, send: SendCommits, plans: readonly PartitionPlan[]) {
    this.#client = client
    this.#send = send
    this.#committed = new Map(plans.map((plan) => [partitionName(plan), plan.from]))
  }

  commit(loop: FetchLoop): Promise<void> {
    const next = this.#running.then(
      () => this.#commitNow(loop),
      () => this.#commitNow(loop),
    )
    this.#running = next
    return next
  }

  async #commitNow({ positions }: FetchLoop): Promise<void> {
    const moved = positions.filter((it) => this.#committed.get(partitionName(it)) !== it.position)
    // A commit names its topic, so it would hide the first records of a new one of that name.
    const deletions = (await nullOnError(findDeletions(this.#client, moved), () => {})) ?? []
    const changed = moved
      .filter((it) => !deletions.some(({ topic }) => topic === it.topic))
      .map(({ topic, partition, position }) => ({ topic, partition, offset: position }))
    if (!(await this.#send(changed))) return
    for (const item of changed) this.#committed.set(partitionName(item), item.offset)
  }
}
