/**
 * Evens out the brokers by moving one replica at a time from the most to the least loaded broker,
 * or between the next pair if racks forbid it. Each move lowers the sum of the squared loads, so
 * the search ends.
 */
import { MinHeap } from '#foundation/base'
import type { BrokerLoads, Draft } from './broker-loads.ts'

/** Brokers hold evenly many bytes if they differ by at most this share of their average. */
const BYTES_TOLERANCE = 0.05
/** A replica larger than this share of the difference would mostly reverse it: not worth a copy. */
const GAP_SHARE_MAX = 0.75

/** Returns the next partition to move between two brokers, or undefined if none helps. */
type Offer = () => Draft | undefined

interface Measure {
  loadOf(id: number): number
  /** The greatest difference between two brokers that counts as even. */
  readonly gapMax: number
  /** Orders the candidates once for each pair of brokers, so that a move costs no search. */
  offer(drafts: readonly Draft[], from: number, to: number): Offer
}

/** Spreads the partitions that have a weight by bytes, and then the others by count. */
export function balance(drafts: readonly Draft[], loads: BrokerLoads): void {
  const totalBytes = loads.open.reduce((sum, id) => sum + loads.bytes(id), 0)
  const byBytes: Measure = {
    loadOf: (id) => loads.bytes(id),
    gapMax: (BYTES_TOLERANCE * totalBytes) / loads.open.length,
    offer: (movable, from, to) => offerBySize(loads, movable, from, to),
  }
  const byCount: Measure = {
    loadOf: (id) => loads.count(id),
    gapMax: 1,
    offer: (movable, from, to) => offerByTopic(loads, movable, from, to),
  }
  const heavy = drafts.filter(({ weightBytes }) => weightBytes > 0)
  const light = drafts.filter(({ weightBytes }) => weightBytes === 0)
  // An offer does not see the candidates that later moves create. The next pass does.
  while (pass(heavy, loads, byBytes) > 0);
  while (pass(light, loads, byCount) > 0);
}

/** Returns how many replicas it has moved. */
function pass(drafts: readonly Draft[], loads: BrokerLoads, measure: Measure): number {
  const held = new Map(loads.open.map((id) => [id, [] as Draft[]]))
  for (const draft of drafts) for (const id of draft.to) held.get(id)?.push(draft)
  const offers = new Map(loads.open.map((id) => [id, new Map<number, Offer>()]))

  const offerOf = (from: number, to: number): Offer => {
    const known = offers.get(from)?.get(to)
    if (known !== undefined) return known
    const movable = held.get(from)?.filter((draft) => loads.canMove(draft, from, to)) ?? []
    // A move adds no copying if the plan has only just put the replica there, or returns it.
    const isFree = (draft: Draft): boolean => !draft.from.includes(from) || draft.from.includes(to)
    const free = measure.offer(movable.filter(isFree), from, to)
    const costly = measure.offer(
      movable.filter((draft) => !isFree(draft)),
      from,
      to,
    )
    const offer: Offer = () => free() ?? costly()
    offers.get(from)?.set(to, offer)
    return offer
  }

  const moveOne = (): boolean => {
    const byLoad = loads.open.toSorted((a, b) => measure.loadOf(a) - measure.loadOf(b) || a - b)
    for (const from of byLoad.toReversed()) {
      for (const to of byLoad) {
        if (measure.loadOf(from) - measure.loadOf(to) <= measure.gapMax) break
        const draft = offerOf(from, to)()
        if (draft === undefined) continue
        loads.move(draft, from, to)
        return true
      }
    }
    return false
  }

  let moves = 0
  while (moveOne()) moves += 1
  return moves
}

/** Offers a partition of the topic that is spread most unevenly over the two brokers. */
function offerByTopic(
  loads: BrokerLoads,
  drafts: readonly Draft[],
  from: number,
  to: number,
): Offer {
  const gapOf = (topic: string): number =>
    loads.topicCount(topic, from) - loads.topicCount(topic, to)
  const topics = new MinHeap<{ topic: string; left: Draft[]; gap: number }>(
    (a, b) => b.gap - a.gap || (a.topic < b.topic ? -1 : 1),
  )
  for (const [topic, left] of Map.groupBy(drafts, (draft) => draft.topic))
    topics.push({ topic, left: left.toReversed(), gap: gapOf(topic) })
  return () => {
    for (let best = topics.pop(); best !== undefined; best = topics.pop()) {
      // If moves have changed the topic's gap, it must find its place in the heap again.
      const gap = gapOf(best.topic)
      const draft = gap === best.gap ? best.left.pop() : undefined
      if (best.left.length > 0) topics.push({ ...best, gap })
      if (draft !== undefined && loads.canMove(draft, from, to)) return draft
    }
    return undefined
  }
}

/**
 * Offers the largest partition within one broker's share of the difference, or else the smallest.
 * A larger one could take `from` below the average, and filling it up would cost another copy.
 */
function offerBySize(
  loads: BrokerLoads,
  drafts: readonly Draft[],
  from: number,
  to: number,
): Offer {
  const left = drafts.toSorted((a, b) => a.weightBytes - b.weightBytes)
  return () => {
    const gap = loads.bytes(from) - loads.bytes(to)
    for (;;) {
      const index = lastWithin(left, gap / loads.open.length)
      const draft = left[index]
      if (draft === undefined || draft.weightBytes > GAP_SHARE_MAX * gap) return undefined
      left.splice(index, 1)
      if (loads.canMove(draft, from, to)) return draft
    }
  }
}

/** The index of the last partition of at most `sizeBytes`, or 0 if there is none. */
function lastWithin(bySize: readonly Draft[], sizeBytes: number): number {
  let [first, last] = [0, bySize.length - 1]
  while (first < last) {
    const middle = Math.ceil((first + last) / 2)
    if ((bySize[middle]?.weightBytes ?? Infinity) <= sizeBytes) first = middle
    else last = middle - 1
  }
  return first
}
