/**
 * Decides whether this node's metadata log is a copy that must not run: an outdated copy, or one
 * whose original may still run. Raft cannot detect a copy: the copy has the ids of its original,
 * and a sole voter needs no other node's vote. Pure.
 */
import { manualPage } from '#foundation/base'
import type { HostPort, QuorumState } from '../core/state.ts'
import { isVoter } from '../core/voters.ts'
import {
  chooseEndpoint,
  isSameAddress,
  otherVoters,
  usesListedAddresses,
} from '../network/peers.ts'

/** What another controller of the same cluster knows. */
export interface PeerView {
  readonly address: HostPort
  readonly epoch: number
  readonly leaderId: number | null
  /** -1 if it does not say. */
  readonly highWatermark: number
  /** Where it looks for each voter. Apache Kafka's followers name only their leader. */
  readonly voters: ReadonlyMap<number, HostPort | null>
}

export function isSoleVoter({ voters, self }: QuorumState): boolean {
  return voters.length === 1 && isVoter(voters, self)
}

/**
 * Why the only voter's log is an old copy; null if this peer does not show that. A longer log or a
 * second voter proves nothing, because a power cut can take records that a peer has fetched. But a
 * third voter is added only after the second is committed.
 *
 * @param stored the state at the start. The peer has fetched nothing from this node since.
 * @param epochMax the last epoch that the peer can have learned from this node
 */
export function rollbackProblem(
  stored: QuorumState,
  epochMax: number,
  peer: PeerView,
): string | null {
  const { self, log, controlHistory } = stored
  const others = [...peer.voters.keys()].filter((id) => id !== self.id)
  // A voter that was removed while it was down still knows the earlier voters.
  const hasShrunk = controlHistory.some(({ controlState }) =>
    controlState.voters?.some(({ id }) => id !== self.id),
  )
  const hasGrown = others.length > 1 || (peer.leaderId ?? self.id) !== self.id
  const isAhead = peer.epoch > epochMax || peer.highWatermark > log.end
  if (!isAhead && (!hasGrown || hasShrunk)) return null
  const found = `it is an old copy. It has node ${self.id} as the only voter, but the node at ${show(peer.address)}`
  return hasGrown
    ? `${found} knows that the cluster has grown since. Move this node's files away, and start it with an empty directory (${copiesPage()})`
    : `${found} has later metadata. Bring the newest disk back. If the others are voters, start this node with an empty directory instead. To go on from this copy, empty theirs (${copiesPage()})`
}

export function twinProblem({ self }: QuorumState, address: HostPort): string {
  return `node ${self.id} runs already at ${show(address)}, with the same directory.id, so one disk is a copy of the other. To move the node, stop it there first. To run copies as a separate cluster, give them a cluster.join and listeners with none of the original's addresses (${copiesPage()})`
}

/** A cluster that moves as a whole must not keep an old address: the original may run there. */
export function unlistedVoterProblem(state: QuorumState): string | null {
  if (!isVoter(state.voters, state.self) || !leavesAllAddresses(state)) return null
  const ids = otherVoters(state).flatMap(({ id }) => (state.listedAddresses.has(id) ? [] : [id]))
  if (ids.length === 0) return null
  return `all addresses have changed, but cluster.join lacks the voters ${ids.join(', ')}. List every voter (${copiesPage()})`
}

/** True if this node will contact no voter at its stored address. */
export function leavesAllAddresses(state: QuorumState): boolean {
  const stays = ({ id }: { readonly id: number }): boolean =>
    isSameAddress(storedAddress(state, id), state.listedAddresses.get(id))
  return usesListedAddresses(state) && !otherVoters(state).some(stays)
}

export function storedAddress({ voters, listenerName }: QuorumState, id: number): HostPort | null {
  return chooseEndpoint(voters.find((it) => it.id === id)?.endpoints ?? [], listenerName)
}

function show({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

function copiesPage(): string {
  return manualPage('docs/operations/grow.md', 'Copies of disks')
}
