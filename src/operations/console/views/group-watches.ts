/**
 * Keeps the observations of a group for each user's open pages. A page subscribes again whenever
 * its URL changes, and the diagnosis of the group's lag must outlive the subscription.
 */
import type { ClusterClient } from '#client'
import { observeGroup, see, seeAgain } from '#client/groups'
import type { Watch } from '#client/groups'
import type { Cluster } from '../core/cluster.ts'
import { REST_MS_MAX } from '../core/shared.ts'

/** After a longer gap between two looks, little can be said to have lasted. */
const GAP_MS_MAX = 2 * REST_MS_MAX
/** Long enough to read a record on another page, stop the consumers, and come back. */
const KEPT_MS = 600_000

const watchesOf = new WeakMap<Cluster, Map<string, Watch>>()

/** Throws KafkaError. */
export async function lookAtGroup(
  cluster: Cluster,
  client: ClusterClient,
  group: string,
): Promise<Watch> {
  const watches = watchesOf.getOrInsertComputed(cluster, () => new Map<string, Watch>())
  for (const [name, { last }] of watches) {
    if (client.nowMs() - last.atMs > KEPT_MS) watches.delete(name)
  }
  const look = await observeGroup(client, group, watches.get(group)?.last ?? null)
  const old = watches.get(group) ?? null
  const watch = old && look.atMs - old.last.atMs > GAP_MS_MAX ? seeAgain(old, look) : see(old, look)
  watches.set(group, watch)
  return watch
}
