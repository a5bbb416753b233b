/** Finds the replicated logs and job queues that own topics and groups. */
import * as v from 'valibot'
import type { ClusterClient } from '#client'
import { listOwners } from '#client/admin'
import type { Owner } from '#client/admin'
import type { Cluster } from './cluster.ts'

/** In the query of a change: make it even if it would break an owner. */
export const forceQuery = { force: v.optional(v.boolean()) }

/** The list of topics that each user's owners were last found in. */
const searched = new WeakMap<Cluster, unknown>()

/** For views. A change asks the cluster itself, with `checkOwners`. */
export async function ownersOf(cluster: Cluster): Promise<readonly Owner[]> {
  const shared = cluster.share(10_000, load)
  const topics = await cluster.topics.recent()
  if (searched.get(cluster) !== topics) shared.forget()
  searched.set(cluster, topics)
  return shared.recent()
}

async function load(client: ClusterClient, cluster: Cluster): Promise<Owner[]> {
  const names = (await cluster.topics.recent()).map(({ topic }) => topic)
  return listOwners(client, names)
}
