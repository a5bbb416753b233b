/** Runs one seed of the quorum profile: faults first, then the quorum must recover. */
import { Trace } from '#foundation/simulated'
import { replicaName } from '../../src/broker/quorum/core/transitions.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { emptyDisk } from './node.ts'
import type { Node } from './node.ts'
import type { QuorumProfile } from './profile.ts'
import { Soup } from './soup.ts'

export interface QuorumOutcome extends Outcome {
  readonly elections: number
  readonly committed: number
  readonly snapshotsInstalled: number
}

/** The time without faults. It is long enough for several elections in a row. */
const PEACE_MS = 8000

export interface RunOptions {
  /** Called when the faults end. Tests of the checkers use it to break the quorum. */
  readonly beforePeace?: (soup: Soup) => void
  readonly trace?: Trace
}

export function runQuorum(profile: QuorumProfile, options: RunOptions = {}): QuorumOutcome {
  const soup = new Soup(profile, options.trace ?? new Trace(0))
  let failure: Error | null = null
  try {
    chaos(soup, profile)
    options.beforePeace?.(soup)
    peace(soup)
  } catch (error) {
    failure = error as Error
  }
  const epochs = soup.nodes.map(({ state }) => state?.epoch ?? 0)
  return {
    hash: soup.trace.hash,
    failure,
    lastLines: soup.trace.lines,
    starts: soup.starts,
    events: soup.events,
    virtualMs: soup.nowMs,
    elections: Math.max(...epochs),
    committed: soup.checks.committed.length,
    snapshotsInstalled: soup.snapshotsInstalled,
  }
}

function chaos(soup: Soup, profile: QuorumProfile): void {
  for (const node of soup.nodes) soup.boot(node)
  let { operations, faults } = profile
  const every = (meanMs: number, run: () => void): void => {
    const again = (): void => {
      if (soup.isCalm) return
      run()
      soup.after(meanMs * 2 * soup.prng.float(), again)
    }
    soup.after(meanMs * soup.prng.float(), again)
  }
  every(25, () => {
    if (operations > 0 && soup.nodes.some((node) => soup.propose(node))) operations -= 1
  })
  every(25, () => {
    if (operations > 0 && soup.propose(soup.prng.pick(soup.nodes))) operations -= 1
  })
  every(700, () => soup.takeSnapshot(soup.prng.pick(soup.nodes)))
  every(profile.faultEveryMs, () => {
    if (faults-- > 0) fault(soup, profile)
  })
  if (profile.kraftVersion === 1) every(900, () => changeVoters(soup))
  else every(900, () => soup.upgrade(soup.prng.pick(soup.nodes)))
  soup.runUntil(profile.chaosMs)
}

function fault(soup: Soup, profile: QuorumProfile): void {
  const { prng, nodes } = soup
  const node = prng.pick(nodes)
  switch (prng.int(0, 7)) {
    case 0:
    case 1: {
      soup.crash(node)
      restartLater(soup, node)
      return
    }
    case 2: {
      // Crash the leader more often than other nodes.
      const leader = nodes.find(({ state }) => state?.role.name === 'leader')
      if (leader === undefined) return
      soup.crash(leader)
      restartLater(soup, leader)
      return
    }
    case 3: {
      const { life } = node
      node.isPaused = true
      soup.note(`node ${node.id} pauses`)
      soup.after(prng.float() * 1500, () => {
        if (node.life === life) node.isPaused = false
      })
      return
    }
    case 4:
    case 5: {
      const isOneWay = prng.chance(0.3)
      const group = new Set(nodes.filter(() => prng.chance(0.4)))
      for (const a of nodes) {
        for (const b of nodes) {
          if (group.has(a) === group.has(b)) continue
          if (!isOneWay || group.has(a)) soup.blocked.add(`${a.id}>${b.id}`)
        }
      }
      soup.note(`cut: ${[...soup.blocked].join(' ')}`)
      soup.after(prng.float() * 2000, () => soup.blocked.clear())
      return
    }
    case 6: {
      const leader = nodes.find(({ state }) => state?.role.name === 'leader')
      if (leader !== undefined) soup.feed(leader, { kind: 'resign' })
      return
    }
    default:
      if (profile.wipes && prng.chance(0.3)) wipe(soup, node)
  }
}

function restartLater(soup: Soup, node: Node): void {
  soup.bootLater(node, soup.prng.chance(0.5) ? 20 : 1000)
}

/**
 * Gives the node an empty disk with a new directory id, but only if a majority of every node's
 * voter set keeps its disks.
 */
function wipe(soup: Soup, node: Node): void {
  const isSafe = soup.nodes.every(({ state, disk }) => {
    const voters = state?.voters ?? []
    if (state === null) return disk === node.disk
    const intact = voters.filter((voter) =>
      soup.nodes.some(
        (other) =>
          other !== node &&
          replicaName({ id: other.id, directoryId: other.disk.directoryId }) === replicaName(voter),
      ),
    )
    return voters.length === 0 || intact.length * 2 > voters.length + 1
  })
  if (!isSafe) return
  soup.crash(node)
  soup.note(`node ${node.id} loses its disk`)
  soup.lostDisks.push({ ...node.disk, nodeId: node.id })
  Object.assign(node.disk, emptyDisk(soup.profile.directoryOf(node.id, ++soup.wipes)))
  node.delivered = 0
  node.forgetsVoters = true
  restartLater(soup, node)
}

function changeVoters(soup: Soup): void {
  const { prng, nodes } = soup
  const leader = nodes.find(({ state }) => state?.role.name === 'leader')
  if (leader?.state === null || leader === undefined) return
  const { voters } = leader.state
  const token = soup.token()
  const node = prng.pick(nodes)
  const key = { id: node.id, directoryId: node.disk.directoryId }
  const isVoter = voters.some((voter) => replicaName(voter) === replicaName(key))
  if (!isVoter && node.setup.canVote) {
    const stale = voters.find(({ id }) => id === node.id)
    if (stale !== undefined)
      return soup.feed(leader, { kind: 'removeVoterAsked', token, voter: stale })
    const range = { kraftVersionMin: 0, kraftVersionMax: 1 }
    const voter = { ...key, endpoints: [node.endpointOf(node.id)], ...range }
    const ackWhenCommitted = prng.chance(0.5)
    return soup.feed(leader, { kind: 'addVoterAsked', token, voter, ackWhenCommitted })
  }
  // Removing a working voter while another has lost its disk could leave no majority.
  const areIntact = voters.every((voter) =>
    nodes.some(
      ({ id, disk }) => replicaName({ id, directoryId: disk.directoryId }) === replicaName(voter),
    ),
  )
  if (isVoter && areIntact && voters.length > 1 && prng.chance(0.4)) {
    soup.feed(leader, { kind: 'removeVoterAsked', token, voter: key })
  }
}

/** Ends all faults. One node must become leader, and all nodes must get what it commits. */
function peace(soup: Soup): void {
  soup.isCalm = true
  soup.blocked.clear()
  for (const node of soup.nodes) {
    node.isPaused = false
    if (node.state === null) soup.boot(node)
  }
  soup.note('peace')
  soup.runUntil(soup.nowMs + PEACE_MS)
  const leaders = soup.nodes.filter(({ state }) => state?.role.name === 'leader')
  const [leader] = leaders
  if (leaders.length !== 1 || leader === undefined || !soup.propose(leader)) {
    throw new Violation('liveness', `${leaders.length} leaders after the peace`)
  }
  soup.runUntil(soup.nowMs + 2000)
  const end = leader.logEnd
  for (const node of soup.nodes) {
    if (node.delivered >= end) continue
    const text = `node ${node.id} (${node.state?.role.name}) has ${node.delivered} of ${end}`
    throw new Violation('liveness', text)
  }
}
