/** The condition under which the simulator may take records from a disk: every other copy is intact. */
import type { RunningNode } from '#app/node'
import type { Cluster } from '../cluster.ts'

/**
 * True if all nodes serve, and every replica is in sync and has all committed records. It reads
 * the nodes' memory, so that the fault can strike in the same instant.
 */
export function isEveryCopyIntact({ nodes }: Pick<Cluster, 'nodes'>): boolean {
  const running = nodes.flatMap((node) => node.running ?? [])
  if (running.length < nodes.length || nodes.some(({ isHeld }) => isHeld)) return false
  return running.every(({ metadata, logs, parts }) => {
    const isSound = logs.dirs.every(({ failure }) => failure === null)
    if (!isSound || parts.membership.partitions?.hasUnverifiedReplicas !== false) return false
    return [...metadata.image.topics].every(({ id, partitions }) =>
      partitions.every(({ index, replicas, leader, isr }) => {
        const replicaOn = (nodeId: number) =>
          running
            .find((node) => node.nodeId === nodeId)
            ?.parts.membership.partitions?.getIfOpen(id, index)
        const led = replicaOn(leader)
        if (isr.length < replicas.length || led?.isUsable !== true) return false
        if (led.leader?.state.isFullyInSync !== true || led.isHighWatermarkCatchingUp) return false
        return replicas
          .map(replicaOn)
          .every((replica) => replica?.isUsable === true && replica.log.logEnd >= led.highWatermark)
      }),
    )
  })
}

/** True if a running node knows of damage that it has not repaired yet. */
export function isAnyLogDamaged({ nodes }: Pick<Cluster, 'nodes'>): boolean {
  const logs = nodes.flatMap(({ running }) => [...(running?.parts.logs.opened() ?? [])])
  return logs.some((log) => log.isUsable && log.damage.length > 0)
}

/** True if the voters have the same metadata log, so that one of them can lose its end. */
export function doVotersAgree(voters: readonly RunningNode[]): boolean {
  return new Set(voters.map(({ parts }) => parts.quorum.nextOffset)).size === 1
}
