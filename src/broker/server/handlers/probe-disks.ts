/**
 * ProbeDisks, a private API of Highwater: reports how fast this node's disks are, without waiting
 * for a disk.
 */
import { errorCodes } from '#kafka/protocol'
import { ProbeDisksApi } from '#kafka/protocol/extensions'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'

export const probeDisks = defineHandler(ProbeDisksApi, {
  authorize: requireClusterAcl('CLUSTER_ACTION'),
  handle: (node: NodeServices) => ({ errorCode: errorCodes.NONE, dirs: node.probeDisks() }),
})
