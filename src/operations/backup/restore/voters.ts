/**
 * Chooses the initial voters of a cluster that is restored with `cluster.join`. Pure: all nodes
 * choose the same voters.
 */
import { uuidFromBytes, uuidToBytes } from '#foundation/base'
import { RestoreError } from './error.ts'
import type { RestoreTarget, VoterFlags } from './options.ts'

const VOTERS = 3
const NODE_ID_POSITION = 12

type Members = RestoreTarget['members']

/**
 * The first three machines, or of two only the first, as `cluster grow` leaves them. Empty without
 * `cluster.join`, or if a flag names the voters.
 *
 * @throws RestoreError
 */
export function votingMembers(node: RestoreTarget, flags: VoterFlags): Members {
  if (flags.standalone || flags.noInitialControllers || flags.initialControllers) return []
  const voters = node.members.slice(0, node.members.length < VOTERS ? 1 : VOTERS)
  if (node.isController || !voters.some(({ id }) => id === node.nodeId)) return voters
  throw new RestoreError(
    'INVALID',
    `Cannot restore node ${node.nodeId}: the first machines of cluster.join become the voters, but it is no controller. List the controllers first, or name them with --initial-controllers`,
  )
}

/** A voter's directory id is made of the new cluster's id, which is random, and the node's. */
export function voterFlagsOf(node: RestoreTarget, voters: Members, clusterId: string): VoterFlags {
  if (!voters.some(({ id }) => id === node.nodeId)) return { noInitialControllers: true }
  const entries = voters.map(({ id, controller }) => {
    const directoryId = uuidToBytes(clusterId)
    directoryId.writeUInt32BE(id, NODE_ID_POSITION)
    return `${id}@${controller}:${uuidFromBytes(directoryId)}`
  })
  return { initialControllers: entries.join() }
}
