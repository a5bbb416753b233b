/**
 * Decides how many partitions each member gets from each *pool*, a set of partitions that the same
 * members may have. The result is the best there is: no other is more even, and none that is as
 * even moves fewer partitions.
 *
 * In each round every member gets one more partition, until there is none that it can reach. If its
 * own pools are empty, it takes one from a member that can have another instead, and so on. A
 * partition costs nothing while the member has fewer of that pool than it held, and the cheapest
 * way is always taken first. This is a flow of least cost by successive shortest paths, with
 * Dinic's labels so that one search serves many paths.
 */

/** Distances stay small integers, which is much faster than `Infinity`. */
const UNREACHABLE = 2 ** 30
/** A way's length is its number of links, plus this for each partition that it moves. */
const MOVE = 2 ** 15

/** A member or a pool. */
export class Party {
  readonly isPool: boolean
  readonly links: Link[] = []
  /** A pool's partitions that nobody has yet. */
  free: number
  /** The length of the shortest way from a free partition to here, when it was last measured. */
  distance = UNREACHABLE
  /** The links before this one lead to no free partition at that distance. */
  cursor = 0
  isQueued = false

  /** @param size of a pool; none for a member */
  constructor(size?: number) {
    this.isPool = size !== undefined
    this.free = size ?? 0
  }
}

/** Says that a member may take from a pool. */
export interface Link<Pool extends Party = Party> {
  readonly member: Party
  readonly pool: Pool
  /** How many of the pool's partitions the member has now. */
  held: number
  /** How many it is to have. */
  count: number
}

export function linkOf<Pool extends Party>(member: Party, pool: Pool): Link<Pool> {
  const link = { member, pool, held: 0, count: 0 }
  member.links.push(link)
  pool.links.push(link)
  return link
}

/** Sets the `count` of each link. */
export function setQuotas(pools: readonly Party[], members: readonly Party[]): void {
  const [only] = pools
  if (only !== undefined && pools.length === 1) return divide(only)
  measure(pools, members)
  let takers = members
  while (takers.length > 0) takers = giveOneEach(takers, () => measure(pools, members))
}

/** The usual case needs no search: what is left over goes first to those who held that many. */
function divide(pool: Party): void {
  const quota = Math.floor(pool.free / pool.links.length)
  let extras = pool.free % pool.links.length
  for (const link of pool.links) {
    link.count = extras > 0 && link.held > quota ? quota + 1 : quota
    extras -= link.count - quota
  }
  for (const link of pool.links) {
    if (extras === 0) break
    if (link.count > quota) continue
    link.count += 1
    extras -= 1
  }
}

/** One round. Returns the members that got a partition; the others will never get one. */
function giveOneEach(takers: readonly Party[], measureAgain: () => void): Party[] {
  const served: Party[] = []
  const way: Party[] = []
  let waiting = takers
  for (;;) {
    let nearest = UNREACHABLE
    for (const { distance } of waiting) nearest = Math.min(nearest, distance)
    if (nearest === UNREACHABLE) return served
    const dearer = (Math.floor(nearest / MOVE) + 1) * MOVE
    const later: Party[] = []
    let isOutdated = false
    for (const member of waiting) {
      if (member.distance < dearer && take(member, way)) served.push(member)
      else {
        later.push(member)
        isOutdated ||= member.distance < dearer
      }
    }
    if (isOutdated) measureAgain()
    waiting = later
  }
}

/**
 * Brings a free partition to `member` on a shortest way. False if no way is that short any more.
 *
 * @param way an empty list to work with
 */
function take(member: Party, way: Party[]): boolean {
  let party = member
  while (party.free === 0) {
    const link = party.links[party.cursor]
    if (link === undefined) {
      const before = way.pop()
      if (before === undefined) return false
      party = before
      party.cursor += 1
      continue
    }
    const giver = party.isPool ? link.member : link.pool
    if (distanceOver(giver, link) === party.distance) {
      way.push(party)
      party = giver
    } else party.cursor += 1
  }
  party.free -= 1
  for (let taker = way.pop(); taker !== undefined; taker = way.pop()) {
    const link = taker.links[taker.cursor] as Link
    link.count += taker.isPool ? -1 : 1
  }
  return true
}

/** Sets all distances (Bellman and Ford, with a queue). */
function measure(pools: readonly Party[], members: readonly Party[]): void {
  for (const partys of [pools, members]) {
    for (const party of partys) {
      party.distance = party.free > 0 ? 0 : UNREACHABLE
      party.cursor = 0
    }
  }
  const queue = pools.filter(({ free }) => free > 0)
  for (const giver of queue) {
    giver.isQueued = false
    for (const link of giver.links) {
      const distance = distanceOver(giver, link)
      if (distance === UNREACHABLE) continue
      const taker = giver.isPool ? link.member : link.pool
      if (distance >= taker.distance) continue
      taker.distance = distance
      if (!taker.isQueued) queue.push(taker)
      taker.isQueued = true
    }
  }
}

/** The distance of the party to which `giver` hands one partition over `link`. */
function distanceOver({ isPool, distance }: Party, { count, held }: Link): number {
  if (distance === UNREACHABLE) return UNREACHABLE
  if (isPool) return distance + (count < held ? 1 : 1 + MOVE)
  if (count === 0) return UNREACHABLE
  return distance + (count > held ? 1 - MOVE : 1)
}
