/**
 * The composition root: configuration in, running node out. Everything is built here and in
 * `start-broker.ts`, in this order, and nowhere else:
 *
 *     configuration → identity → log dirs → metadata quorum → controller → controller's listener
 *       → HTTP → partitions, groups → brokers' listeners → registration → unfenced → serving
 *
 * A node has the role of a controller, of a broker, or both. A single node is a quorum of one and a
 * cluster of one, and runs the same code as a node of a larger cluster.
 */
import { BufferPool, randomUuid, msUntilNextMultiple } from '#foundation/base'
import type { Io, Timer } from '#foundation/io'
import { SecurityConfigError } from '#kafka/security'
import {
  listenerKeyWarnings,
  loggingTlsFailures,
  NodeSecurity,
  startAuthorizer,
} from '#kafka/security/node'
import { QuotaManager } from '#kafka/security/quotas'
import { Controller } from '#broker/controller'
import { BrokerWatch, FailureDetector, timingOf } from '#broker/liveness'
import { QuorumError, readBootstrapRecords } from '#broker/quorum'
import {
  controllerHandlers,
  KafkaServer,
  registerBackupMetrics,
  registerNodeMetrics,
} from '#broker/server'
import type { NodeServices } from '#broker/server'
import { checkBackup } from './backup.ts'
import { ControllerRegistration } from './cluster/controller-registration.ts'
import { DegradedDisks } from './cluster/degraded-disks.ts'
import { joinCluster, refuseStartAlone } from './cluster/join-driver.ts'
import { MetadataFollower } from './cluster/metadata-follower.ts'
import { Leadership, startQuorum } from './cluster/metadata-quorum.ts'
import { hasClusterMoved } from './cluster/moves.ts'
import { recallSecurity } from './cluster/stored-security.ts'
import { withOwnName } from './config/addresses.ts'
import { ConfigError, RefusedByPeers } from './config/config-error.ts'
import { withLevels } from './config/log-levels.ts'
import { refuseNestedDirs } from './config/nested-dirs.ts'
import { httpAddress, readNodeConfig, serverSettings } from './config/node-config.ts'
import type { NodeConfig } from './config/node-config.ts'
import { withProvidedValues } from './config/provided.ts'
import type { PropertySource } from './config/server-properties.ts'
import { TopicPolicies } from './config/topic-policies.ts'
import { ConsoleUsers } from './console-users.ts'
import { openHttp, urlsOf } from './http-port.ts'
import type { Membership, NodeCore, RunningNode } from './node-core.ts'
import { openRegistryPort } from './registry-port.ts'
import { openClusterAccess } from './remote/cluster-access.ts'
import type { ClusterAccess } from './remote/cluster-access.ts'
import { ChangeLog } from './reports/change-log.ts'
import { EventLog } from './reports/event-log.ts'
import { LogAllowances } from './reports/log-allowances.ts'
import { reportWhileWaiting, waitingReason } from './reports/waiting.ts'
import { startBroker } from './start-broker.ts'
import { checkEvidence, forgetRestore } from './storage/evidence.ts'
import { formatNewNode } from './storage/first-start.ts'
import { allDirectories, establishIdentity } from './storage/identity.ts'
import { LastRun } from './storage/last-run.ts'
import { openLogs } from './storage/open-logs.ts'
import { checkRestoredCluster } from './storage/restored-cluster.ts'
import { Teardown } from './teardown.ts'

/**
 * Starts a node; resolves when it serves clients, or, as a controller alone, knows the metadata.
 *
 * @param givenUp cancels an unfinished start when it resolves; everything is closed as by `stop`
 * @throws ConfigError, LogError (`LOCKED`: another process has the log dirs), QuorumError,
 *   NetworkError, DiskError, StartGivenUp
 */
export async function startNode(
  { telemetry, ...seams }: Io,
  sources: readonly PropertySource[],
  givenUp: Promise<unknown> = new Promise(() => {}),
  hooks: StartHooks = {},
): Promise<RunningNode> {
  const events = new EventLog(seams.clock)
  const allowances = new LogAllowances(telemetry, seams.clock)
  const written = withLevels(allowances.telemetry, sources)
  const logging: Io = { ...seams, telemetry: events.over(written) }
  const io: Io = { ...logging, network: loggingTlsFailures(logging) }
  const startedMs = io.clock.monotonicMs()
  const config = readNodeConfig(withProvidedValues(sources, io))
  refuseNestedDirs(io.disk, config)
  for (const warning of [...config.warnings, ...listenerKeyWarnings(config)]) {
    io.telemetry.log('warn', 'config.ignored', warning)
  }
  if (io.disk.flushWarning) io.telemetry.log('warn', 'log.flush.weak', io.disk.flushWarning)
  const teardown = new Teardown()
  teardown.push(() => allowances.flush())
  try {
    const refusal = givenUp.then((): Error => new StartGivenUp())
    const disk = allDirectories(config).reduce(
      (inner, dir) => io.diskAtRealPath?.(inner, dir) ?? inner,
      io.disk,
    )
    return await assemble({ ...io, disk }, await withOwnName(io, config), {
      teardown,
      events,
      startedMs,
      refusal,
      ...hooks,
    })
  } catch (error) {
    // Report the error that stopped the start, not any later one from the cleanup.
    await teardown.run().catch(() => {})
    if (error instanceof QuorumError && error.code === 'COPY')
      throw new RefusedByPeers(error.message)
    throw error instanceof SecurityConfigError ? new ConfigError(error.message) : error
  }
}

export class StartGivenUp extends Error {
  constructor() {
    super('The node was stopped before it served')
  }
}

export interface StartHooks {
  /** Runs before anything is formatted, with the node's own seams. */
  readonly onChecked?: (io: Io, config: NodeConfig) => void
  /** Runs when the node has locked its log dirs. */
  readonly onLocked?: OnLocked
  /**
   * Runs, perhaps repeatedly, when the start cannot go on without other nodes. The node's ports are
   * open then, unless it must ask those nodes before it formats. The only voter never calls it.
   */
  readonly onWaitingForPeers?: () => void
}

/** Resolves with a function that the node calls before it unlocks its log dirs. */
export type OnLocked = (node: LockedNode) => Promise<() => Promise<void>>
export type LockedNode = Pick<NodeCore, 'config' | 'identity' | 'logs'>

interface StartContext extends StartHooks {
  readonly teardown: Teardown
  readonly events: EventLog
  readonly startedMs: number
  /** Resolves with the error to throw when the start is cancelled. */
  readonly refusal: Promise<Error>
}

async function assemble(
  io: Io,
  config: NodeConfig,
  {
    teardown,
    events,
    startedMs,
    refusal,
    onChecked,
    onLocked,
    onWaitingForPeers = () => {},
  }: StartContext,
): Promise<RunningNode> {
  const security = new NodeSecurity(io, config)
  teardown.push(() => security.close())
  await security.load()
  await checkBackup(io, config)
  checkRestoredCluster(io.disk, config)
  checkEvidence(io, config)
  onChecked?.(io, config)
  if (config.derivedListener !== null) await recallSecurity(io.disk, config, security)
  const wait = { givenUp: refusal, onWaitingForPeers }
  if (config.members.length > 0) await joinCluster(io, config, security, wait)
  else await formatNewNode(io, config, security, wait)
  const failed = Promise.withResolvers<Error>()
  const dirListeners: Array<() => void> = []
  const core = await startCore(io, config, security, teardown, {
    onLocked,
    onFailure: failed.resolve,
    onDirFailure: () => dirListeners.forEach((listener) => listener()),
  })
  const { identity, quorum, logs } = core
  const access = openClusterAccess(core)
  registerAsController(core, access)
  if (httpAddress(config.settings) !== null) {
    registerNodeMetrics(core)
    const isArchiver = (): boolean => core.membership.backup?.isArchiver ?? false
    registerBackupMetrics(io.telemetry.metrics, () => core.metadata.image, isArchiver)
  }

  let phase: 'starting' | 'serving' | 'stopping' = 'starting'
  const whyNotReady = (): string | null => {
    if (phase === 'starting') return waitingReason(core)
    const isSound = quorum.failure === null && logs.dirs.some(({ failure }) => failure === null)
    return phase === 'serving' && isSound ? null : 'stopping, or its log directories failed'
  }
  let kafka: RunningNode['kafka'] = []
  const consoleUsers = ConsoleUsers.of(core)
  const serving = Promise.withResolvers<void>()
  const registry = await openRegistryPort(core, access.controller, serving.promise)
  const openRegistry = registry?.open ?? null
  // HTTP opens before the node waits for its peers, so that an orchestrator does not kill it
  // meanwhile.
  const http = await openHttp(core, {
    events,
    consoleUsers,
    openRegistry,
    whyNotReady,
    kafka: () => kafka,
  })

  const onListening = (): void => {
    const isOnlyVoter = quorum.voters.length === 1 && quorum.voters[0]?.id === identity.nodeId
    if (!isOnlyVoter) onWaitingForPeers()
  }
  if (!config.isBroker) onListening()
  const started = config.isBroker
    ? startBroker(core, access, consoleUsers, onListening)
    : quorum.whenCaughtUp().then(() => [])
  const settled = unlessFailed(started, Promise.race([failed.promise, refusal]))
  kafka = await reportWhileWaiting(io, () => waitingReason(core), settled)
  await forgetRestore(io.disk, config)
  await security.startServing(core.metadata, identity.clusterId)
  core.server.serve()
  phase = 'serving'
  serving.resolve()
  const startedInMs = io.clock.monotonicMs() - startedMs
  return {
    ...identity,
    kafka,
    http,
    ...urlsOf(core, http),
    schemaRegistryUrl: registry?.url ?? null,
    logDirs: config.logDirs,
    startedInMs,
    metadata: core.metadata,
    logs,
    parts: core,
    failed: failed.promise,
    onDirFailure: (listener) => void dirListeners.push(listener),
    async stop() {
      phase = 'stopping'
      await teardown.run()
    },
  }
}

/** Rejects early if the log dirs or the quorum fail, because `work` may then never settle. */
function unlessFailed<T>(work: Promise<T>, failed: Promise<Error>): Promise<T> {
  return Promise.race([
    work,
    failed.then((error): never => {
      throw error
    }),
  ])
}

interface Callbacks {
  readonly onLocked: OnLocked | undefined
  readonly onFailure: (error: Error) => void
  readonly onDirFailure: () => void
}

/** Everything but the broker. */
async function startCore(
  io: Io,
  config: NodeConfig,
  security: NodeSecurity,
  teardown: Teardown,
  { onLocked, onFailure, onDirFailure }: Callbacks,
): Promise<NodeCore> {
  const identity = await establishIdentity(io, config)
  const metadata = new MetadataFollower(identity.nodeId, config.settings, io.telemetry)
  security.follow(metadata)
  const policies = new TopicPolicies()
  const leadership = new Leadership()
  const membership: Membership = {
    lifecycle: null,
    partitions: null,
    coordinators: null,
    shares: null,
    groups: null,
    backup: null,
    history: null,
    onLeaderChange: () => {},
  }
  const buffers = openBufferPool(io, teardown)
  const storageIo = { ...io, clock: io.storageClock ?? io.clock }
  const logs = await openLogs(storageIo, {
    config,
    identity,
    metadata,
    policies,
    buffers: openBufferPool(io, teardown),
    isInTouch: () => membership.lifecycle?.isInTouch ?? false,
    onDirFailure: () => {
      membership.partitions?.onDirFailure()
      membership.lifecycle?.beat()
      onDirFailure()
    },
    onFailure,
  })
  teardown.push(() => {
    // The next process must not trust logs that this one has not verified.
    if (membership.partitions?.hasUnverifiedReplicas === true)
      return logs.close({ brokerEpoch: -1 })
    const epoch = membership.lifecycle?.epoch ?? -1
    // If the broker never registered, keep the previous epoch in the clean-shutdown marker. The
    // controller compares it with the last registration.
    return logs.close({ brokerEpoch: epoch >= 0 ? epoch : (logs.previousBrokerEpoch ?? -1) })
  })
  if (onLocked !== undefined) teardown.push(await onLocked({ config, identity, logs }))
  // Again, because the commit journal may have brought back the end of the metadata log.
  const servesEarly =
    config.derivedListener === null || (await recallSecurity(io.disk, config, security))
  const lastRun = new LastRun(io.disk, { ...identity, config, logs }, metadata)
  const detector = startDetector(io, config, teardown)
  const shared = { config, security, identity, logs, metadata, lastRun, leadership, detector }
  const quorum = await startQuorum(io, { ...shared, onFailure })
  const reviewReplicas = (mayLeave: boolean) => membership.partitions?.reviewDegradedDisks(mayLeave)
  const degradedDisks = new DegradedDisks({ ...shared, io, quorum, reviewReplicas })
  // A leader resigns first, because the last probe may hang.
  teardown.push(() => degradedDisks.close())
  teardown.push(() => quorum.close())
  refuseStartAlone(config, identity.nodeId, quorum.voters)
  const controller = new Controller({ ...io, detector }, quorum, metadata, {
    ...identity,
    broker: config.settings,
    ignoresCase: logs.ignoresCase,
    hasMoved: ({ cluster }) => hasClusterMoved(config, cluster),
    bootstrap: readBootstrapRecords(io.disk, config.metadataLogDir),
  })
  teardown.push(() => controller.resign())
  const changes = new ChangeLog(io, identity.nodeId, () => metadata.image)
  teardown.push(() => changes.flush())
  const authorizer = startAuthorizer(io, config, metadata, quorum)
  const services: NodeServices = {
    io,
    ...identity,
    buffers,
    get settings() {
      return serverSettings(metadata.settings)
    },
    brokerSettings: () => metadata.settings,
    image: () => metadata.image,
    controller: changes.over(controller, authorizer),
    quotas: new QuotaManager(metadata),
    authorizer,
    quorum,
    probeDisks: () => degradedDisks.report(),
    servedApis: controllerHandlers,
  }
  const server = new KafkaServer(services)
  const watch = watchBrokers(io, { config, identity, controller, metadata })
  teardown.push(() => watch.close())
  const core: NodeCore = {
    io,
    buffers,
    watch,
    degradedDisks,
    policies,
    controller,
    quotas: services.quotas,
    changes,
    authorizer,
    server,
    teardown,
    membership,
    quorum,
    ...shared,
  }
  leadership.follow((change) => {
    if (change.isSelf) {
      controller.lead(change.epoch)
      watch.repeatRefusals()
    } else controller.resign()
    membership.onLeaderChange()
  })
  if (config.isController) await openControllerListeners(core, services, servesEarly)
  return core
}

/** Registers in the background. A standalone node skips this. */
function registerAsController(core: NodeCore, { controller }: ClusterAccess): void {
  const { io, config, identity, metadata, teardown } = core
  if (!config.isController || config.standsAlone) return
  const registration = new ControllerRegistration({
    ...io,
    nodeId: identity.nodeId,
    incarnationId: randomUuid((size) => io.entropy.randomBytes(size)),
    endpoints: config.controllerEndpoints,
    protocols: config.listeners.protocols,
    controller,
    metadata,
  })
  registration.start()
  teardown.push(() => registration.close())
}

function startDetector(io: Io, config: NodeConfig, teardown: Teardown): FailureDetector {
  const detector = new FailureDetector(io.clock, timingOf(config.settings))
  teardown.push(() => detector.close())
  const notes = config.standsAlone ? [] : detector.timing.notes
  for (const note of notes) io.telemetry.log('info', 'config.failover', note)
  return detector
}

function watchBrokers(
  io: Io,
  {
    config,
    identity,
    controller,
    metadata,
  }: Pick<NodeCore, 'config' | 'identity' | 'controller' | 'metadata'>,
): BrokerWatch {
  const watch = new BrokerWatch({
    ...io,
    nodeId: identity.nodeId,
    listenerName: config.listeners.interBrokerName,
    idleMsMax: config.settings.get('connections.max.idle.ms'),
    sessionMs: config.settings.get('broker.session.timeout.ms'),
    onRefused: (broker, hasWorked) => controller.onConnectionRefused(broker, hasWorked),
  })
  metadata.onChange(() => watch.update(metadata.image))
  return watch
}

/** Once these listeners are open, other nodes can reach this one and it can lead. */
async function openControllerListeners(
  { config, security, server, teardown }: NodeCore,
  services: NodeServices,
  servesEarly: boolean,
): Promise<void> {
  const { listeners, controllerNames } = config.listeners
  const own = listeners.filter(({ name }) => controllerNames.includes(name))
  const endpoint = await server.open(
    {
      listeners: own.map((listener) => security.secured(listener)),
      handlers: controllerHandlers,
      isControllerListener: true,
      services,
    },
    { deferUntilServing: !servesEarly },
  )
  teardown.push(() => endpoint.close())
}

/** Maximum bytes of idle buffers in a pool. A process with little memory keeps less. */
const REUSED_BYTES_MAX = 32 * 1024 * 1024
const MEMORY_SHARE = 1 / 32
/** Buffers that stay unused for this long are released. */
const TRIM_MS = 2_000

/** A pool that grows with the traffic and shrinks when idle. */
function openBufferPool({ clock, memoryBytesMax = Infinity }: Io, teardown: Teardown): BufferPool {
  const heldBytesMax = Math.min(REUSED_BYTES_MAX, memoryBytesMax * MEMORY_SHARE)
  const buffers = new BufferPool(heldBytesMax)
  let timer: Timer
  const trimLater = (): void => {
    timer = clock.after(msUntilNextMultiple(clock.monotonicMs(), TRIM_MS), () => {
      buffers.trim()
      trimLater()
    })
  }
  trimLater()
  teardown.push(() => timer.cancel())
  return buffers
}
