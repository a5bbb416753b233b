/**
 * Chooses a consumer's preferred read replica (KIP-392; RackAwareReplicaSelector in Apache Kafka).
 * Pure.
 */

export interface ReadReplica {
  readonly nodeId: number
  readonly rack: string | null
  /** The replica's log end. */
  readonly end: number
  readonly logStart: number
  readonly lastCaughtUpMs: number
}

/**
 * Returns the most advanced follower in the consumer's rack that has the offset. Returns null (read
 * from the leader) if there is none, or if the leader is in that rack.
 *
 * @param followers the followers in the ISR
 */
export function nearestReplica(
  rack: string,
  offset: number,
  leaderRack: string | null,
  followers: Iterable<ReadReplica>,
): number | null {
  if (rack === '' || rack === leaderRack) return null
  let best: ReadReplica | null = null
  for (const follower of followers) {
    if (follower.rack !== rack || follower.end < offset || follower.logStart > offset) continue
    const isBetter =
      best === null ||
      follower.end > best.end ||
      (follower.end === best.end && follower.lastCaughtUpMs > best.lastCaughtUpMs)
    if (isBetter) best = follower
  }
  return best?.nodeId ?? null
}
