/**
 * Formats the directories of a new node of a cluster, if `CLUSTER_ID` is in its environment, as Apache
 * Kafka's container image does. A voter first asks its peers whether the cluster exists already,
 * because a voter that has lost its disk must not start again as a new one.
 */
import { manualPage } from '#foundation/base'
import { serveHttp, sleep } from '#foundation/io'
import type { HttpServer, Io } from '#foundation/io'
import type { NodeSecurity } from '#kafka/security/node'
import { withLockedDirs } from '#storage/log'
import {
  askPeer,
  formatDirectories,
  isRestoredClusterId,
  judgeNewVoter,
  listenAsUnformatted,
  planFormat,
} from '#broker/quorum'
import type { FormatFlags, PeerReport } from '#broker/quorum'
import { ConfigError, RefusedByPeers } from '../config/config-error.ts'
import { httpAddress } from '../config/node-config.ts'
import type { NodeConfig } from '../config/node-config.ts'
import { reportWhileWaiting, showVoter } from '../reports/waiting.ts'
import { Teardown } from '../teardown.ts'
import { formatNodeOf } from './format-node.ts'
import { allDirectories, storedIdentity } from './identity.ts'
import type { Identity } from './identity.ts'
import { RESTORE_HERE } from './restored-cluster.ts'

const ASK_EVERY_MS = 200

const NO_FLAGS: Omit<FormatFlags, 'clusterId'> = {
  standalone: false,
  noInitialControllers: false,
  initialControllers: null,
  ignoreFormatted: false,
  releaseVersion: null,
  features: [],
}

const REPORT_TEXTS: Readonly<Record<PeerReport, string>> = {
  silent: 'does not answer',
  empty: 'is new',
  unsure: 'has a metadata log',
  neverMember: 'leads',
  wasMember: 'has this node in its metadata log',
  otherCluster: 'has another cluster id',
}

const REMEDIES = {
  otherCluster: () => 'Give all nodes the same CLUSTER_ID, and check controller.quorum.voters',
  wasMember: () =>
    `This voter has lost its data, and must not vote as if it were new. If its volume is only missing, mount it. To replace the node: wait until 'highwater quorum describe' shows the other voters without lag, run 'highwater format' with this node's configuration, and start it again. With kraft.version 1, also run 'highwater quorum remove-voter' before and 'highwater quorum add-voter' after (${manualPage('docs/operations/cluster.md', 'Replace a node that is lost')})`,
}

/** What a node that asks its peers before it formats has from its caller. */
export interface PeerWait {
  /** Resolves with the error to throw when the node is stopped meanwhile. */
  readonly givenUp: Promise<Error>
  /** Runs after each round of answers that decides nothing. */
  readonly onWaitingForPeers: () => void
}

/**
 * Does nothing when one of the node's directories is formatted already.
 *
 * @throws ConfigError, QuorumError, LogError LOCKED, NetworkError, DiskError
 */
export async function formatNewNode(
  io: Io,
  config: NodeConfig,
  security: NodeSecurity,
  wait: PeerWait,
): Promise<void> {
  const { standsAlone, isController, settings } = config
  const clusterId = config.clusterId ?? config.defaultClusterId
  if (clusterId === null || standsAlone || storedIdentity(io.disk, config) !== undefined) return
  const plan = planFormat(formatNodeOf(settings), { ...NO_FLAGS, clusterId })
  if (typeof plan === 'string') {
    throw new ConfigError(
      `${plan}. CLUSTER_ID alone is not enough: run 'highwater format' with that flag, or set controller.quorum.voters`,
    )
  }
  if (isController) await checkVoterIsNew(io, config, security, plan, wait)
  // Not locked while it waits, because the operator may have to format or restore this node then.
  // Another start of the same node may have formatted it meanwhile.
  const dirs = await withLockedDirs(io.disk, allDirectories(config), () =>
    formatDirectories(io, { ...plan, ignoreFormatted: true, isLocked: true }),
  )
  const paths = dirs.filter(({ isNew }) => isNew).map(({ path }) => path)
  if (paths.length === 0) return
  const message = `Formatted ${paths.join(', ')} for node ${plan.nodeId} of cluster ${clusterId}`
  io.telemetry.log('info', 'node.formatted', message)
}

/**
 * Resolves when the other voters show that this node has never voted. Meanwhile it answers them,
 * and health checks.
 */
async function checkVoterIsNew(
  io: Io,
  config: NodeConfig,
  security: NodeSecurity,
  identity: Identity,
  { givenUp, onWaitingForPeers }: PeerWait,
): Promise<void> {
  const peers = config.staticVoters.filter(({ id }) => id !== identity.nodeId)
  // An empty voter that won the first election would begin a cluster without the restored topics.
  const needsRestore = isRestoredClusterId(identity.clusterId)
  if (peers.length === 0 && !needsRestore) return
  let reports: PeerReport[] = []
  const findings = (): string =>
    peers.map((peer, i) => `${showVoter(peer)} ${REPORT_TEXTS[reports[i] ?? 'silent']}`).join(', ')
  const reason = (): string =>
    needsRestore
      ? `this voter has no data, and CLUSTER_ID names the restored cluster ${identity.clusterId}, which never begins empty. ${RESTORE_HERE}. If all nodes have lost their data since, begin with --prepare again`
      : `this voter is not formatted, and waits until a majority of the voters is new too, or their leader says that it was never a member: ${findings()}`

  const deps = { ...io, security: security.toControllers }
  let stop: Error | null = null
  void givenUp.then((error) => (stop = error))
  const askUntilDecided = async (): Promise<void> => {
    const startMs = io.clock.monotonicMs()
    for (;;) {
      reports = await Promise.all(peers.map((peer) => askPeer(deps, peer, identity)))
      if (stop !== null) throw stop
      const verdict = judgeNewVoter(reports, io.clock.monotonicMs() - startMs)
      if (verdict === 'format' && !needsRestore) return
      if (verdict !== 'wait' && verdict !== 'format') {
        const action = `Cannot format ${config.metadataLogDir} for node ${identity.nodeId}`
        throw new RefusedByPeers(`${action}: ${findings()}. ${REMEDIES[verdict]()}`)
      }
      onWaitingForPeers()
      await sleep(io.clock, ASK_EVERY_MS)
    }
  }

  const { listeners, controllerNames } = config.listeners
  const teardown = new Teardown()
  try {
    for (const listener of listeners.filter(({ name }) => controllerNames.includes(name))) {
      teardown.push(
        await listenAsUnformatted(io, listener, security.secured(listener).security?.tls),
      )
    }
    const http = await serveHealth(config, security, reason)
    teardown.push(() => http?.close())
    await reportWhileWaiting(io, reason, askUntilDecided())
  } finally {
    await teardown.run()
  }
}

/** Serves only liveness and the reason why the unformatted node is not ready. */
export async function serveHealth(
  { settings }: NodeConfig,
  security: NodeSecurity,
  reason: () => string,
): Promise<HttpServer | null> {
  const address = httpAddress(settings)
  if (address === null) return null
  const handle = ({ url }: Request): Response => {
    const { pathname } = new URL(url)
    if (pathname === '/health/live') return Response.json({ status: 'live' })
    const status = pathname === '/health/in-sync' ? 'not in sync' : 'not ready'
    return Response.json({ status, reason: reason() }, { status: 503 })
  }
  const tls = address.isTls ? await security.tls.serve('HTTP') : null
  return serveHttp({ ...address, tls }, () => Promise.resolve(handle))
}
