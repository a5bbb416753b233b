/** Looks up the addresses of other replicas. */
import type { Address, HostPort, QuorumState } from '../core/state.ts'
import type { Voter, VoterEndpoint } from '../core/voters.ts'

/** The voters besides this replica. */
export function otherVoters({ voters, self }: QuorumState): Voter[] {
  return voters.filter(({ id }) => id !== self.id)
}

/** The endpoint that controllers use among themselves. */
export function chooseEndpoint(
  endpoints: readonly VoterEndpoint[],
  listenerName: string | null,
): HostPort | null {
  const named = endpoints.find(({ name }) => name === listenerName) ?? endpoints[0]
  return named === undefined ? null : { host: named.host, port: named.port }
}

export function isSameAddress(a: HostPort | null | undefined, b: typeof a): boolean {
  return !!a && a.host === b?.host && a.port === b.port
}

/** True if the voter set has this node's id at the address that the node has now. */
export function isAtStoredAddress(state: QuorumState): boolean {
  const { self, selfEndpoints, voters, listenerName } = state
  const stored = voters.find(({ id }) => id === self.id)?.endpoints ?? []
  return isSameAddress(
    chooseEndpoint(stored, listenerName),
    chooseEndpoint(selfEndpoints, listenerName),
  )
}

/**
 * A voter set that does not have this node's address may be from another place, where the original
 * of a copied cluster still runs. The configured list then takes its place, until a leader has
 * stored the new addresses.
 */
export function usesListedAddresses(state: QuorumState): boolean {
  return state.listedAddresses.size > 0 && !isAtStoredAddress(state)
}

/** The endpoints at which this node looks for a voter. */
export function endpointsOf(
  state: QuorumState,
  { id, endpoints }: Voter,
): readonly VoterEndpoint[] {
  if (!usesListedAddresses(state)) return endpoints
  const listed = state.listedAddresses.get(id)
  if (listed === undefined) return []
  const isStored = isSameAddress(listed, chooseEndpoint(endpoints, state.listenerName))
  return isStored ? endpoints : [{ name: state.listenerName ?? '', ...listed }]
}

/** Null: no endpoint of it is known. */
export function addressOf(state: QuorumState, voter: Voter): Address | null {
  const endpoint = chooseEndpoint(endpointsOf(state, voter), state.listenerName)
  return endpoint === null ? null : { id: voter.id, ...endpoint }
}

/** A node's endpoint from the voter set. For this node, the configuration takes precedence. */
export function knownEndpoint(state: QuorumState, id: number): HostPort | null {
  const { self, selfEndpoints, listenerName, voters } = state
  const own = id === self.id ? chooseEndpoint(selfEndpoints, listenerName) : null
  const voter = voters.find((other) => other.id === id)
  return own ?? chooseEndpoint(voter ? endpointsOf(state, voter) : [], listenerName)
}

/** A node's endpoint on just this listener. Null if unknown, as it is for other static voters. */
export function endpointOn(
  state: QuorumState,
  id: number | null,
  listener: string,
): HostPort | null {
  const voter = state.voters.find((other) => other.id === id)
  const endpoints = id === state.self.id ? state.selfEndpoints : voter && endpointsOf(state, voter)
  return endpoints?.find(({ name }) => name === listener) ?? null
}

/**
 * A random other voter or bootstrap server to ask for the leader; null if there is none.
 *
 * @param avoided is chosen only if there is no other
 */
export function randomPeerAddress(
  state: QuorumState,
  random: number,
  avoided: HostPort | null = null,
): Address | null {
  const voters = otherVoters(state)
    .map((voter) => addressOf(state, voter))
    .filter((address) => address !== null)
  const isVoterAddress = ({ host, port }: HostPort): boolean =>
    voters.some((voter) => voter.host === host && voter.port === port)
  const servers = state.bootstrapServers
    .filter((server) => !isVoterAddress(server))
    .map(({ host, port }) => ({ id: null, host, port }))
  const all: readonly Address[] = [...voters, ...servers]
  const others = all.filter(({ host, port }) => host !== avoided?.host || port !== avoided.port)
  return others[Math.floor(random * others.length)] ?? all[0] ?? null
}

/** The leader's address or, if that is unknown, a peer that may know it. */
export function leaderAddress(state: QuorumState, random: number): Address | null {
  const { leader } = state
  if (leader === null || leader.endpoint === null) return randomPeerAddress(state, random)
  return { id: leader.id, ...leader.endpoint }
}
