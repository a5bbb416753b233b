/**
 * Plans replica moves so that the given brokers hold all replicas, evenly and spread over racks. It
 * moves as few as possible, because each move copies a whole log over the network.
 *
 * Each step preserves what the earlier steps achieved:
 * 1. Remove replicas on excluded brokers, and replicas beyond the wanted number.
 * 2. Place missing replicas: prefer a rack that the partition does not use, then the least loaded
 *    broker.
 * 3. If a partition has two replicas in one rack and none in another, move one of them.
 * 4. Even out the brokers by bytes or by count (`balance.ts`), without a partition spanning fewer
 *    racks.
 * 5. Balance the preferred leaders (first replicas) of the partitions that change anyway.
 */
import { comparePartitions, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { Copy } from '#client/admin'
import { balance } from './balance.ts'
import { BrokerLoads } from './broker-loads.ts'
import type { Draft, PlanBroker } from './broker-loads.ts'

export interface Placement extends TopicPartition {
  /** Ids of brokers, the preferred leader first. */
  readonly replicas: readonly number[]
  /** The log dir of each replica, or null where its broker chooses. Absent if none is named. */
  readonly logDirs?: ReadonlyArray<string | null>
}

/** A partition whose replicas change from `from` to `replicas`. */
export interface Move extends Placement {
  readonly from: readonly number[]
}

/** The size of one replica in bytes, by partition name. */
export type Sizes = ReadonlyMap<string, number>

/** Partitions below this share of the average size hardly matter for bytes, and are spread by count. */
const NEARLY_EMPTY = 0.01

/**
 * @param brokers the brokers that may hold replicas
 * @param replicas the replication factor, or null to keep each partition's
 * @param sizes given to balance bytes instead of counts
 * @returns the partitions that change, sorted
 * @throws RangeError if there are too few brokers for the replicas
 */
export function planMoves(
  placements: readonly Placement[],
  brokers: readonly PlanBroker[],
  replicas: number | null = null,
  sizes: Sizes = new Map(),
): Move[] {
  const drafts = draftsOf(placements, replicas, sizes)
  const most = drafts.reduce((max, { wanted }) => Math.max(max, wanted), 0)
  if (most > brokers.length)
    throw new RangeError(`Cannot place ${most} replicas: there are ${brokers.length} brokers`)
  const loads = new BrokerLoads(brokers)
  for (const draft of drafts) keep(draft, loads)
  for (const draft of largestFirst(drafts)) fill(draft, loads)
  for (const draft of largestFirst(drafts)) spreadOverRacks(draft, loads)
  balance(drafts, loads)
  return movesOf(drafts, loads)
}

/**
 * Finds another broker for each replica on broker `id`, and changes no other partition.
 *
 * @param others the brokers that stay
 * @param sizes given to fill the brokers by bytes instead of counts
 * @throws RangeError if a partition has no broker to go to
 */
export function planEvacuation(
  placements: readonly Placement[],
  id: number,
  others: readonly PlanBroker[],
  sizes: Sizes = new Map(),
): Move[] {
  const drafts = draftsOf(placements, null, sizes)
  const loads = new BrokerLoads(others)
  for (const draft of drafts) {
    if (draft.from.includes(id)) keep(draft, loads)
    else for (const holder of draft.to) loads.add(draft, holder)
  }
  for (const draft of largestFirst(drafts)) fill(draft, loads)
  return movesOf(drafts, loads)
}

/** The brokers that get a copy. */
export function targetsOf({ from, replicas }: Move): number[] {
  return replicas.filter((id) => !from.includes(id))
}

export function copyOfMove(move: Move): Copy {
  const { topic, partition, from: sources } = move
  return { topic, partition, sources, targets: targetsOf(move) }
}

/** How many bytes the moves copy between brokers. */
export function copyBytesOf(moves: readonly Move[], sizes: Sizes): number {
  return moves.reduce(
    (sum, move) => sum + targetsOf(move).length * (sizes.get(partitionName(move)) ?? 0),
    0,
  )
}

function draftsOf(placements: readonly Placement[], wanted: number | null, sizes: Sizes): Draft[] {
  const sizeOf = (it: Placement): number => sizes.get(partitionName(it)) ?? 0
  const meanBytes = placements.reduce((sum, it) => sum + sizeOf(it), 0) / placements.length
  return placements.toSorted(comparePartitions).map((it) => ({
    topic: it.topic,
    partition: it.partition,
    from: it.replicas,
    to: [...it.replicas],
    wanted: wanted ?? it.replicas.length,
    weightBytes: sizeOf(it) < NEARLY_EMPTY * meanBytes ? 0 : sizeOf(it),
  }))
}

/** In this order, small partitions even out what large ones leave uneven. */
function largestFirst(drafts: readonly Draft[]): Draft[] {
  return drafts.toSorted((a, b) => b.weightBytes - a.weightBytes)
}

function movesOf(drafts: readonly Draft[], loads: BrokerLoads): Move[] {
  const moved = drafts.filter(
    ({ from, to }) => to.some((id, index) => id !== from[index]) || to.length !== from.length,
  )
  spreadLeaders(moved, drafts, loads.open)
  return moved.map(({ topic, partition, from, to }) => ({ topic, partition, from, replicas: to }))
}

function keep(draft: Draft, loads: BrokerLoads): void {
  draft.to = draft.to.filter((id) => loads.has(id))
  while (draft.to.length > draft.wanted) {
    // In a tie remove the last replica, to keep the preferred leader.
    const surplus = draft.to.toReversed()
    const racks = draft.to.map((id) => loads.rackOf(id))
    const isTwice = (id: number): boolean =>
      racks.filter((it) => it === loads.rackOf(id)).length > 1
    const victim = surplus.find(isTwice) ?? surplus[0]
    draft.to = draft.to.filter((id) => id !== victim)
  }
  for (const id of draft.to) loads.add(draft, id)
}

/**
 * Puts each new replica at the position of a removed one, so that the order and the preferred
 * leader change as little as possible.
 */
function fill(draft: Draft, loads: BrokerLoads): void {
  const gone = draft.from.flatMap((id, index) => (draft.to.includes(id) ? [] : [index]))
  while (draft.to.length < draft.wanted) {
    const id = loads.leastLoaded(draft, loads.racksWithout(draft))
    draft.to.splice(Math.min(gone.shift() ?? Infinity, draft.to.length), 0, id)
    loads.add(draft, id)
  }
}

function spreadOverRacks(draft: Draft, loads: BrokerLoads): void {
  for (;;) {
    const unused = loads.racksWithout(draft)
    const crowded = loads.crowded(draft)
    const [first] = crowded
    if (first === undefined || unused === null) return
    const victim = crowded.reduce(
      (worst, id) => (loads.compare(draft, id, worst) >= 0 ? id : worst),
      first,
    )
    loads.move(draft, victim, loads.leastLoaded(draft, unused))
  }
}

/** Balances preferred leaders. Counts the leaders of `all` partitions, but changes only `moved`. */
function spreadLeaders(
  moved: readonly Draft[],
  all: readonly Draft[],
  open: readonly number[],
): void {
  const counts = new Map<number, number>()
  const countOf = (id: number): number => counts.get(id) ?? 0
  for (const { to } of all) counts.set(to[0] ?? -1, countOf(to[0] ?? -1) + 1)
  let hasChanged = true
  // The loop ends because each swap makes the counts more even.
  while (hasChanged) {
    hasChanged = false
    for (const draft of moved) {
      const [leader] = draft.to
      if (leader === undefined) continue
      const next = draft.to
        .filter((id) => open.includes(id))
        .reduce((best, id) => (countOf(id) < countOf(best) ? id : best), leader)
      if (countOf(leader) - countOf(next) < 2) continue
      draft.to = [next, ...draft.to.filter((id) => id !== next)]
      counts.set(leader, countOf(leader) - 1).set(next, countOf(next) + 1)
      hasChanged = true
    }
  }
}
