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

export interface Claim {
  /** The pools that the member may take from, each once. */
  readonly pools: readonly number[]
  /** The pool of each partition that it has now. */
  readonly held: readonly number[]
}

/** A member or a pool. */
class Node {
  readonly isPool: boolean
  readonly links: Link[] = []
  /** A pool's partitions that nobody has yet. */
  free: number
  /** The length of the shortest way from a free partition to here, when it was last measured. */
  distance = UNREACHABLE
  /** The links before this one lead to no free partition at that distance. */
  cursor = 0
  isQueued = false

  constructor(isPool: boolean, free: number) {
    this.isPool = isPool
    this.free = free
  }
}

interface Link {
  readonly member: Node
  readonly pool: Node
  held: number
  count: number
}

const UNREACHABLE = Infinity
/** A way's length is its number of links, plus this for each partition that it moves. */
const MOVE = 2 ** 24

/**
 * @param sizes the number of partitions in each pool
 * @returns for each claim, the pool of each partition that the member is to have
 */
export function quotasOf(sizes: readonly number[], claims: readonly Claim[]): number[][] {
  const pools = sizes.map((size) => new Node(true, size))
  const members = claims.map((claim) => memberOf(claim, pools))
  measure(pools, members)
  let takers = members
  while (takers.length > 0) takers = giveOneEach(takers, () => measure(pools, members))
  return members.map(({ links }, index) => {
    const quota: number[] = []
    claims[index]?.pools.forEach((pool, at) => {
      for (let count = (links[at] as Link).count; count > 0; count--) quota.push(pool)
    })
    return quota
  })
}

function memberOf(claim: Claim, pools: readonly Node[]): Node {
  const member = new Node(false, 0)
  for (const index of claim.pools) {
    const link = { member, pool: pools[index] as Node, held: 0, count: 0 }
    member.links.push(link)
    link.pool.links.push(link)
  }
  for (const index of claim.held) {
    const { links } = pools[index] as Node
    const own = links[links.length - 1] as Link
    own.held += 1
  }
  return member
}

/** One round. Returns the members that got a partition; the others will never get one. */
function giveOneEach(takers: readonly Node[], measureAgain: () => void): Node[] {
  const served: Node[] = []
  let waiting = takers
  for (;;) {
    let nearest = UNREACHABLE
    for (const { distance } of waiting) nearest = Math.min(nearest, distance)
    if (nearest === UNREACHABLE) return served
    const dearer = (Math.floor(nearest / MOVE) + 1) * MOVE
    const later: Node[] = []
    let isOutdated = false
    for (const member of waiting) {
      if (member.distance < dearer && take(member)) served.push(member)
      else {
        later.push(member)
        isOutdated ||= member.distance < dearer
      }
    }
    if (isOutdated) measureAgain()
    waiting = later
  }
}

/** Brings a free partition to `member` on a shortest way. False if no way is that short any more. */
function take(member: Node): boolean {
  const way: Node[] = []
  let node = member
  while (node.free === 0) {
    const link = node.links[node.cursor]
    if (link === undefined) {
      const before = way.pop()
      if (before === undefined) return false
      node = before
      node.cursor += 1
      continue
    }
    const giver = node.isPool ? link.member : link.pool
    if (giver.distance + lengthFrom(giver, link) === node.distance) {
      way.push(node)
      node = giver
    } else node.cursor += 1
  }
  node.free -= 1
  for (const { links, cursor, isPool } of way) (links[cursor] as Link).count += isPool ? -1 : 1
  return true
}

/** Sets all distances (Bellman and Ford, with a queue). */
function measure(pools: readonly Node[], members: readonly Node[]): void {
  for (const nodes of [pools, members]) {
    for (const node of nodes) {
      node.distance = node.free > 0 ? 0 : UNREACHABLE
      node.cursor = 0
    }
  }
  const queue = pools.filter(({ free }) => free > 0)
  for (const giver of queue) {
    giver.isQueued = false
    for (const link of giver.links) {
      const distance = giver.distance + lengthFrom(giver, link)
      const taker = giver.isPool ? link.member : link.pool
      if (distance >= taker.distance) continue
      taker.distance = distance
      if (!taker.isQueued) queue.push(taker)
      taker.isQueued = true
    }
  }
}

/** What it costs that `giver` hands one partition over `link`. */
function lengthFrom(giver: Node, { count, held }: Link): number {
  if (giver.isPool) return count < held ? 1 : 1 + MOVE
  if (count === 0) return UNREACHABLE
  return count > held ? 1 - MOVE : 1
}
