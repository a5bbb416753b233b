/**
 * Raising kraft.version from 0 to 1 (KIP-853; LeaderState in Apache Kafka). The voters move from
 * each node's configuration into the log, where each voter needs a directory id. So every voter
 * announces itself to each new leader with UpdateRaftVoter, and the leader keeps the announcements
 * in memory until it is asked to upgrade.
 */
import { ZERO_UUID } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { ownVoter } from './membership.ts'
import type { QuorumState } from './state.ts'
import type { StepContext } from './step-context.ts'
import { replicaName } from './transitions.ts'
import type { Voter, VoterSet } from './voters.ts'

/**
 * The leader notes what a configured voter says of itself. Returns the error code of the answer.
 */
export function noteAnnouncement(context: StepContext, voter: Voter): number {
  const role = context.role('leader')
  if (role === null) return errorCodes.NOT_LEADER_OR_FOLLOWER
  if (!context.state.voters.some(({ id }) => id === voter.id)) return errorCodes.VOTER_NOT_FOUND
  const isComplete = voter.directoryId !== ZERO_UUID && voter.endpoints.length > 0
  if (!isComplete) return errorCodes.INVALID_REQUEST
  context.setRole('leader', { announced: new Map(role.announced).set(voter.id, voter) })
  return errorCodes.NONE
}

/**
 * The voter set that a leader at kraft.version 0 writes to upgrade, or, as text, why it cannot now.
 */
export function upgradedVoters(state: QuorumState): VoterSet | string {
  const { role, self } = state
  if (role.name !== 'leader') return 'This node does not lead the quorum.'
  const voters: Voter[] = []
  for (const configured of state.voters) {
    const { id } = configured
    const voter = id === self.id ? ownVoter(state) : role.announced.get(id)
    // An announcement is out of date when the node has fetched with another disk since.
    const fetcher = id === self.id ? self : role.replicas.get(replicaName(configured))?.key
    if (voter === undefined || voter.directoryId !== fetcher?.directoryId) {
      return `Voter ${id} has not told the leader its directory id: it must be up, and run a version that can upgrade.`
    }
    if (voter.kraftVersionMax < 1) return `Voter ${id} supports only kraft.version 0.`
    voters.push(voter)
  }
  return voters
}

/**
 * The leader has appended the upgrade. It knew each voter's progress by node id alone, and now
 * looks it up by node id and directory id. Without this step it would think that no voter has ever
 * fetched, and resign.
 */
export function onUpgradeAppended(context: StepContext): void {
  const known = [...(context.role('leader')?.replicas.values() ?? [])]
  const replicas = new Map(known.map((replica) => [replicaName(replica.key), replica]))
  context.setRole('leader', { replicas })
}
