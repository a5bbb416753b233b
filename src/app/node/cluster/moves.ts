/**
 * Detects, for a node with `cluster.join`, that its disk was moved or copied to a machine with
 * another address. Pure.
 */
import type { ClusterImage } from '#kafka/metadata'
import type { HostPort } from '#broker/quorum'
import { controllerOf } from '../config/join.ts'
import type { NodeConfig } from '../config/node-config.ts'

/**
 * This node's controller port on each host that it advertises to other nodes. If the configuration
 * was copied with the disk, the original answers there.
 */
export function ownAddressesOf(config: NodeConfig): HostPort[] {
  const { members, nodeId, listeners, controllerEndpoints } = config
  const own = members.find(({ id }) => id === nodeId)
  if (own === undefined) return []
  const hosts = listeners.advertised.filter(({ name }) => name === listeners.interBrokerName)
  return [...controllerEndpoints, ...hosts.map(({ host }) => controllerOf({ ...own, host }))]
}

/** True if no controller has registered at the address that it has now. */
export function hasClusterMoved(config: NodeConfig, { controllers }: ClusterImage): boolean {
  const { members, nodeId, controllerEndpoints } = config
  if (members.length === 0 || controllers.size === 0) return false
  return !members.some((member) => {
    const current = member.id === nodeId ? controllerEndpoints : [controllerOf(member)]
    const stored = controllers.get(member.id)?.endpoints ?? []
    return stored.some(({ host, port }) =>
      current.some((it) => it.host === host && it.port === port),
    )
  })
}
