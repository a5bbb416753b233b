/**
 * Starts a node with `cluster.join`: queries the other listed machines, and formats an empty disk
 * for their cluster.
 */
import { NetworkError, sleep } from '#foundation/io'
import type { Io } from '#foundation/io'
import { KRAFT_VERSION } from '#kafka/metadata'
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
  errorCodes,
  errorName,
} from '#kafka/protocol'
import { NodeConnection, RpcError } from '#kafka/rpc'
import type { NodeSecurity } from '#kafka/security/node'
import { withLockedDirs } from '#storage/log'
import { formatDirectories, readStoredVoters, inspectMetadataLog } from '#broker/quorum'
import type { VoterSet } from '#broker/quorum'
import { ConfigError, RefusedByPeers } from '../config/config-error.ts'
import { controllerOf, growPage, JOIN_KEY } from '../config/join.ts'
import type { JoinEntry } from '../config/join.ts'
import type { NodeConfig } from '../config/node-config.ts'
import { reportWhileWaiting, showVoter } from '../reports/waiting.ts'
import { serveHealth } from '../storage/first-start.ts'
import type { PeerWait } from '../storage/first-start.ts'
import { formatNodeOf } from '../storage/format-node.ts'
import { allDirectories, storedIdentity } from '../storage/identity.ts'
import { judgeEmptyNode, knowsOtherVoters, loneNodeProblem } from './join.ts'
import type { MemberReport } from './join.ts'

const ASK_EVERY_MS = 500
const TIMEOUT_MS = 2_000
/** The endpoint type of DescribeCluster that lists the controllers (KIP-919). */
const CONTROLLERS = 2

/**
 * Resolves when the node's directories belong to the cluster of its `cluster.join`.
 *
 * @throws ConfigError, QuorumError, LogError LOCKED, NetworkError, DiskError
 */
export async function joinCluster(
  io: Io,
  config: NodeConfig,
  security: NodeSecurity,
  wait: PeerWait,
): Promise<void> {
  const { members, metadataLogDir } = config
  const { nodeId, dirs } = formatNodeOf(config.settings)
  const known = storedIdentity(io.disk, config)
  if (known !== undefined && known.nodeId !== nodeId) {
    throw new ConfigError(
      `Cannot set node.id: found ${nodeId}, but ${dirs.join(', ')} belongs to node ${known.nodeId}. If this machine brings the data, list it first in ${JOIN_KEY}, as ${known.nodeId}@HOST, and give it that node.id. Otherwise start it with an empty directory`,
    )
  }
  if (known !== undefined && inspectMetadataLog(io.disk, metadataLogDir).hasRecords) {
    const stored = { ...known, voters: readStoredVoters(io.disk, metadataLogDir) }
    if (knowsOtherVoters(stored)) return
    const others = members.filter(({ id }) => id !== nodeId)
    const problem = loneNodeProblem(stored, members, await askMembers(io, security, others))
    if (problem !== null) throw new RefusedByPeers(`Cannot join with ${metadataLogDir}: ${problem}`)
    return
  }
  // If it is known, an earlier start may have been killed between two directories.
  const clusterId = known?.clusterId ?? (await findCluster(io, config, security, wait))
  const plan = { clusterId, nodeId, dirs, metadataLogDir, standalone: null }
  const formatted = await withLockedDirs(io.disk, allDirectories(config), () =>
    formatDirectories(io, { ...plan, ignoreFormatted: true, isLocked: true }),
  )
  const paths = formatted.filter(({ isNew }) => isNew).map(({ path }) => path)
  if (paths.length === 0) return
  const message = `Formatted ${paths.join(', ')} for node ${nodeId} of cluster ${clusterId}. When all machines have joined, run 'highwater cluster grow'`
  io.telemetry.log('info', 'node.formatted', message)
}

/** Resolves with the cluster id once the other machines have a leader. Answers health checks meanwhile. */
async function findCluster(
  io: Io,
  config: NodeConfig,
  security: NodeSecurity,
  { givenUp, onWaitingForPeers }: PeerWait,
): Promise<string> {
  const { nodeId } = formatNodeOf(config.settings)
  let reason = `this node has no data, and asks the machines of ${JOIN_KEY}`
  let stop: Error | null = null
  void givenUp.then((error) => (stop = error))
  const askUntilDecided = async (): Promise<string> => {
    for (;;) {
      const reports = await askMembers(io, security, config.members)
      if (stop !== null) throw stop
      const verdict = judgeEmptyNode(nodeId, reports, config.clusterId)
      if (verdict.kind === 'join') return verdict.clusterId
      if (verdict.kind === 'refuse')
        throw new RefusedByPeers(`Cannot join as node ${nodeId}: ${verdict.reason}`)
      reason = verdict.reason
      onWaitingForPeers()
      await sleep(io.clock, ASK_EVERY_MS)
    }
  }
  const http = await serveHealth(config, security, () => reason)
  try {
    return await reportWhileWaiting(io, () => reason, askUntilDecided())
  } finally {
    await http?.close()
  }
}

function askMembers(
  io: Io,
  { toControllers: security }: NodeSecurity,
  members: readonly JoinEntry[],
): Promise<MemberReport[]> {
  const options = { ...io, security, clientId: 'highwater-join', timeoutMs: TIMEOUT_MS }
  const ask = async (member: JoinEntry): Promise<MemberReport> => {
    let connection: NodeConnection | null = null
    try {
      connection = await NodeConnection.connect({ ...options, ...controllerOf(member) })
      return await readReport(connection, member)
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      return { member, clusterId: null, failure: error.message }
    } finally {
      connection?.close()
    }
  }
  return Promise.all(members.map(ask))
}

async function readReport(connection: NodeConnection, member: JoinEntry): Promise<MemberReport> {
  const { errorCode, clusterId, controllerId } = await connection.send(
    DescribeClusterRequest,
    DescribeClusterResponse,
    { endpointType: CONTROLLERS, includeClusterAuthorizedOperations: false },
  )
  if (errorCode !== errorCodes.NONE)
    return { member, clusterId: null, failure: errorName(errorCode) }
  const { finalizedFeatures = [] } = connection.apiVersions ?? {}
  const level = finalizedFeatures.find(({ name }) => name === KRAFT_VERSION)?.maxVersionLevel ?? 0
  // The levels were read a moment earlier, when a starting node may have had no metadata yet.
  const isLed = controllerId >= 0 && finalizedFeatures.length > 0
  return { member, clusterId, leaderId: isLed ? controllerId : null, hasStaticVoters: level === 0 }
}

/**
 * Refuses the command of a single node on the directory of a cluster's node. It has no port for the
 * other voters, and would wait for them forever. Throws ConfigError.
 */
export function refuseStartAlone(config: NodeConfig, nodeId: number, voters: VoterSet): void {
  const hasPort = config.listeners.controllers.length > 0
  if (!config.standsAlone || hasPort || !knowsOtherVoters({ nodeId, voters })) return
  throw new ConfigError(
    `Cannot start alone with ${config.metadataLogDir}: it belongs to a cluster whose voters are ${voters.map(showVoter).join(', ')}. Start it with ${JOIN_KEY} and node.id=${nodeId}, or with its configuration file (${growPage()})`,
  )
}
