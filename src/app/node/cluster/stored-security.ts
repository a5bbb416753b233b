import type { Disk } from '#foundation/io'
import type { NodeSecurity } from '#kafka/security/node'
import { readStoredVoters } from '#broker/quorum'
import type { NodeConfig } from '../config/node-config.ts'
import { imageOnDisk } from '../storage/last-run.ts'

/**
 * Secures the controller listener of `cluster.join` with the dynamic settings on this disk. Resolves
 * with false if it must wait until the node has caught up. An empty node can: it has no vote yet.
 */
export function recallSecurity(
  disk: Disk,
  config: NodeConfig,
  security: NodeSecurity,
): Promise<boolean> {
  const { metadataLogDir, nodeId } = config
  const image = imageOnDisk(disk, metadataLogDir)
  const isEmpty = image.provenance.offsetLast < 0 && readStoredVoters(disk, metadataLogDir) === null
  return security.recall(isEmpty ? null : image, nodeId ?? 1)
}
