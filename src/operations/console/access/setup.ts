/** Describes how the cluster is secured, for the console's pages. */
import type { ClusterClient } from '#client'
import { findScramListener, readPolicy } from '#client/security'
import type { Cluster } from '../core/cluster.ts'

export const NO_AUTHORIZER =
  "This cluster has no authorizer, so every client may do everything. To use ACLs, set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users on every node, or begin with 'highwater secure --init DIRECTORY'"

/** These settings hardly change, and the node logs each request for them that it refuses. */
const FRESH_MS = 30_000

type Setup = Awaited<ReturnType<typeof readSetup>>

async function readSetup(client: ClusterClient) {
  const { superUsers, allowsWithoutAcl } = await readPolicy(client, [])
  return { superUsers, allowsWithoutAcl, listener: await findScramListener(client) }
}

export function setupOf(cluster: Cluster): Promise<Setup> {
  return cluster.share(FRESH_MS, readSetup).get()
}
