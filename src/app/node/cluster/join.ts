/**
 * Decides whether a node with `cluster.join` may start. Pure.
 *
 * Such a node never bootstraps a cluster. With an empty disk it waits for a leader among the other
 * machines, and joins under a new directory id, so that it cannot vote in place of the replica on a
 * disk that it has lost (KIP-853). That is why one command serves for a machine's first start and
 * after the loss of its disk.
 */
import type { VoterSet } from '#broker/quorum'
import { showAddress } from '../config/host-port.ts'
import { controllerOf, growPage, JOIN_KEY } from '../config/join.ts'
import type { JoinEntry } from '../config/join.ts'

/** What the controller of a member says. */
export type MemberReport =
  | { readonly member: JoinEntry; readonly clusterId: null; readonly failure: string }
  | {
      readonly member: JoinEntry
      readonly clusterId: string
      /** Null if it knows no leader. */
      readonly leaderId: number | null
      readonly hasStaticVoters: boolean
    }

export type JoinVerdict =
  | { readonly kind: 'join'; readonly clusterId: string }
  | { readonly kind: 'wait' | 'refuse'; readonly reason: string }

const upgradeAdvice = (): string =>
  `run 'highwater feature upgrade kraft.version=1' while the cluster runs with its controller.quorum.voters (${growPage()})`

/**
 * For a node without data.
 *
 * @param reports of all members, this node's own address included
 * @param wantedId `CLUSTER_ID`, if it is set
 */
export function judgeEmptyNode(
  nodeId: number,
  reports: readonly MemberReport[],
  wantedId: string | null,
): JoinVerdict {
  const answers = reports.filter((it) => it.clusterId !== null)
  const refuse = (reason: string): JoinVerdict => ({ kind: 'refuse', reason })
  const twin = answers.find(({ member }) => member.id === nodeId)
  if (twin !== undefined)
    return refuse(`${showReport(twin)} and runs already. Give each machine its own node.id`)
  const clusterId = wantedId ?? answers[0]?.clusterId
  if (answers.some((it) => it.clusterId !== clusterId)) {
    const wanted = wantedId === null ? 'one cluster' : `the CLUSTER_ID ${wantedId}`
    return refuse(`${answers.map(showReport).join(', ')}; wanted ${wanted}`)
  }
  // The others may still take this node's lost disk for their leader.
  const led = answers.find(({ leaderId }) => leaderId !== null && leaderId !== nodeId)
  if (led?.hasStaticVoters)
    return refuse(`the cluster's voters are static. First ${upgradeAdvice()}`)
  if (led !== undefined) return { kind: 'join', clusterId: led.clusterId }
  const others = reports.filter(({ member }) => member.id !== nodeId).map(showReport)
  const advice =
    answers.length === 0
      ? `The machine that has the data must run with the same ${JOIN_KEY}. If no machine has data, start the first one once without it`
      : 'They have no leader: start the other voters, or restore a backup if most of them are lost'
  const reason = `this node has no data, and waits for a cluster to join: ${others.join(', ') || 'no other machine is listed'}. ${advice} (${growPage()})`
  return { kind: 'wait', reason }
}

export interface StoredNode {
  readonly nodeId: number
  readonly clusterId: string
  /** The voters in its metadata log. Null if the log has none, as with static voters. */
  readonly voters: VoterSet | null
}

/** True if the stored data shows that the node has belonged to a cluster of several machines. */
export function knowsOtherVoters({ nodeId, voters }: Omit<StoredNode, 'clusterId'>): boolean {
  return voters?.some(({ id }) => id !== nodeId) ?? false
}

/**
 * Why a node with a metadata log, but without {@link knowsOtherVoters}, must not start; null if it
 * may. It would lead at once, and could be a second cluster at an address of the first.
 *
 * @param reports of the other members
 */
export function loneNodeProblem(
  { nodeId, clusterId, voters }: StoredNode,
  members: readonly JoinEntry[],
  reports: readonly MemberReport[],
): string | null {
  const empty = 'To join the others, move its files away and start with an empty directory'
  const answers = reports.filter((it) => it.clusterId !== null)
  const stranger = answers.find((it) => it.clusterId !== clusterId)
  if (stranger !== undefined)
    return `it holds the cluster ${clusterId}, but ${showReport(stranger)}. ${empty}`
  if (voters === null) {
    // A node that was stopped while it copied the log may not have reached the voters yet.
    const isDynamic = answers.some((it) => it.leaderId !== null && !it.hasStaticVoters)
    return isDynamic ? null : `its metadata log has static voters. First ${upgradeAdvice()}`
  }
  if (members[0]?.id === nodeId) return null
  return `it holds a cluster of its own, which only the first machine of ${JOIN_KEY} may bring. ${empty}`
}

function showReport(report: MemberReport): string {
  const node = `node ${report.member.id} at ${showAddress(controllerOf(report.member))}`
  return report.clusterId === null
    ? `${node} does not answer (${report.failure})`
    : `${node} is in cluster ${report.clusterId}`
}
