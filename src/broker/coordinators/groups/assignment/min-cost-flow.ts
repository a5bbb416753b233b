/**
 * Decides how many partitions each member gets from each pool. A pool is a set of partitions that
 * can be assigned to the same members. The result is optimal: no other assignment is more even, and
 * no equally even assignment moves fewer partitions.
 *
 * In each round every member gets one more partition, until the member can reach no free partition.
 * If a member's own pools are empty, it takes a partition from a member that can get a replacement
 * from another pool, and so on. A partition costs nothing while the member has fewer partitions of
 * that pool than it held before, and the cheapest path is always taken first. This is a
 * minimum-cost flow by successive shortest paths, with Dinic's labels so that one search serves
 * many paths.
 */

/** Distances stay small integers, which is much faster than `Infinity`. */
const UNREACHABLE = 2 ** 30
/** A path's length is its number of edges, plus this for each partition that it moves. */
const MOVE = 2 ** 15

/** A member or a pool. */
export class Vertex {
  readonly isPool: boolean
  readonly edges: Edge[] = []
  /** A pool's partitions that nobody has yet. */
  free: number
  /** The length of the shortest path from a free partition to here, when it was last measured. */
  distance = UNREACHABLE
  /** The edges before this one lead to no free partition at that distance. */
  cursor = 0
  isQueued = false

  /** @param size of a pool; none for a member */
  constructor(size?: number) {
    this.isPool = size !== undefined
    this.free = size ?? 0
  }
}

/** Says that a member may take from a pool. */
export interface Edge<Pool extends Vertex = Vertex> {
  readonly member: Vertex
  readonly pool: Pool
  /** How many of the pool's partitions the member has now. */
  held: number
  /** How many it is to have. */
  count: number
}

export function addEdge<Pool extends Vertex>(member: Vertex, pool: Pool): Edge<Pool> {
  const edge = { member, pool, held: 0, count: 0 }
  member.edges.push(edge)
  pool.edges.push(edge)
  return edge
}

/** Sets the `count` of each edge. */
export function solveFlow(pools: readonly Vertex[], members: readonly Vertex[]): void {
  const [only] = pools
  if (only !== undefined && pools.length === 1) return divide(only)
  measureDistances(pools, members)
  let takers = members
  while (takers.length > 0) takers = giveOneEach(takers, () => measureDistances(pools, members))
}

/** The usual case needs no search: what is left over goes first to those who held that many. */
function divide(pool: Vertex): void {
  const quota = Math.floor(pool.free / pool.edges.length)
  let extras = pool.free % pool.edges.length
  for (const edge of pool.edges) {
    edge.count = extras > 0 && edge.held > quota ? quota + 1 : quota
    extras -= edge.count - quota
  }
  for (const edge of pool.edges) {
    if (extras === 0) break
    if (edge.count > quota) continue
    edge.count += 1
    extras -= 1
  }
}

/** One round. Returns the members that got a partition; the others will never get one. */
function giveOneEach(takers: readonly Vertex[], measureAgain: () => void): Vertex[] {
  const served: Vertex[] = []
  const path: Vertex[] = []
  let waiting = takers
  for (;;) {
    let nearest = UNREACHABLE
    for (const { distance } of waiting) nearest = Math.min(nearest, distance)
    if (nearest === UNREACHABLE) return served
    const dearer = (Math.floor(nearest / MOVE) + 1) * MOVE
    const later: Vertex[] = []
    let isOutdated = false
    for (const member of waiting) {
      if (member.distance < dearer && augment(member, path)) served.push(member)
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
 * Brings a free partition to `member` on a shortest path. False if no path is that short any more.
 *
 * @param path an empty list to work with
 */
function augment(member: Vertex, path: Vertex[]): boolean {
  let vertex = member
  while (vertex.free === 0) {
    const edge = vertex.edges[vertex.cursor]
    if (edge === undefined) {
      const before = path.pop()
      if (before === undefined) return false
      vertex = before
      vertex.cursor += 1
      continue
    }
    const giver = vertex.isPool ? edge.member : edge.pool
    if (distanceOver(giver, edge) === vertex.distance) {
      path.push(vertex)
      vertex = giver
    } else vertex.cursor += 1
  }
  vertex.free -= 1
  for (let taker = path.pop(); taker !== undefined; taker = path.pop()) {
    const edge = taker.edges[taker.cursor] as Edge
    edge.count += taker.isPool ? -1 : 1
  }
  return true
}

/** Sets all distances (Bellman and Ford, with a queue). */
function measureDistances(pools: readonly Vertex[], members: readonly Vertex[]): void {
  for (const vertices of [pools, members]) {
    for (const vertex of vertices) {
      vertex.distance = vertex.free > 0 ? 0 : UNREACHABLE
      vertex.cursor = 0
    }
  }
  const queue = pools.filter(({ free }) => free > 0)
  for (const giver of queue) {
    giver.isQueued = false
    for (const edge of giver.edges) {
      const distance = distanceOver(giver, edge)
      if (distance === UNREACHABLE) continue
      const taker = giver.isPool ? edge.member : edge.pool
      if (distance >= taker.distance) continue
      taker.distance = distance
      if (!taker.isQueued) queue.push(taker)
      taker.isQueued = true
    }
  }
}

/** The distance of the vertex to which `giver` hands one partition over `edge`. */
function distanceOver({ isPool, distance }: Vertex, { count, held }: Edge): number {
  if (distance === UNREACHABLE) return UNREACHABLE
  if (isPool) return distance + (count < held ? 1 : 1 + MOVE)
  if (count === 0) return UNREACHABLE
  return distance + (count > held ? 1 - MOVE : 1)
}
