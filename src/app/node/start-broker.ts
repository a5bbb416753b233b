/**
 * Builds and starts the broker role of a node: its partitions, coordinators and client listeners,
 * and its registration with the controller.
 */
import { randomUuid } from '#foundation/base'
import { diskFaultOf, endpointOf } from '#kafka/metadata'
import { NodeConnection, RpcError } from '#kafka/rpc'
import { checkController } from '#kafka/security/node'
import { ReadCache } from '#storage/log'
import { controllerRequests, leadsAnything } from '#broker/controller'
import type { ClusterController } from '#broker/controller'
import {
  DeadLetterProducer,
  MarkerSender,
  MarkerWriter,
  PartitionEnds,
  PartitionHistories,
  Reminders,
  SharePartitionManager,
  ShareStateClient,
  TransactionVerifier,
} from '#broker/partition-leader'
import type { LeadingNode } from '#broker/partition-leader'
import { FetchSessionCache, Partitions, ProducerOrderGuard } from '#broker/replication'
import {
  handlers,
  openBatchScanPool,
  ProducerIdManager,
  registerBrokerMetrics,
  registerExporterMetrics,
  startMetricsHistoryDeferred,
  readCacheMemoryOf,
} from '#broker/server'
import type {
  Broker,
  ListenerAddress,
  OpenListenerGroup,
  ProducerIdBlock,
  QuorumAdmin,
} from '#broker/server'
import { startBackup } from './backup.ts'
import { BrokerLifecycle } from './cluster/broker-lifecycle.ts'
import { BrokerCordon } from './cluster/cordon.ts'
import { registrationRequest } from './cluster/registration.ts'
import { RemovalFlushes } from './cluster/removal-flushes.ts'
import { warnOfUnreachable } from './config/addresses.ts'
import { httpAddress, serverSettings } from './config/node-config.ts'
import type { NodeConfig } from './config/node-config.ts'
import type { ConsoleUsers } from './console-users.ts'
import { makeCoordinators } from './coordinators.ts'
import { ErasureMarks } from './erasure-marks.ts'
import type { NodeCore } from './node-core.ts'
import type { ClusterAccess } from './remote/cluster-access.ts'
import {
  declareLostReplicas,
  removeDeletedTopics,
  reportStrays,
  setAsideEarlierCopies,
} from './storage/reconcile.ts'
import { refuseUnrestoredBroker } from './storage/restored-cluster.ts'
import { registerStoreMetrics } from './store-metrics.ts'

const CONNECT_MS_MAX = 2_000
/** Longer than a fetch waits by default. */
const STUCK_MS = 750

/**
 * Resolves with the bound addresses when the broker is registered and unfenced; requests wait until
 * the node serves.
 *
 * @param onListening runs when the listeners are open, before the broker waits for the quorum
 */
export async function startBroker(
  core: NodeCore,
  access: ClusterAccess,
  consoleUsers: ConsoleUsers | null,
  onListening: () => void,
): Promise<ListenerAddress[]> {
  const { io, config, identity, logs, metadata, quorum, server, membership, teardown } = core
  const { controller, voters } = access
  reportUncleanStart(core)
  const ports = new Map<string, number>()
  const incarnationId = randomUuid((size) => io.entropy.randomBytes(size))
  const cordon = new BrokerCordon(core)
  const lifecycle = new BrokerLifecycle({
    ...io,
    nodeId: identity.nodeId,
    controller,
    metadata,
    registration: () =>
      registrationRequest({
        ...identity,
        incarnationId,
        config,
        ports,
        logs,
      }),
    metadataOffset: (): number => removals.metadataOffset,
    offlineDirs: () =>
      logs.dirs.flatMap(({ directoryId, failure, holdsPartitions }) =>
        directoryId === null || failure === null || !holdsPartitions ? [] : [directoryId],
      ),
    cordonedDirs: () => cordon.directoryIds(),
    heartbeatIntervalMs: core.detector.timing.heartbeatMs,
    registrationTimeoutMs: config.settings.get('initial.broker.registration.timeout.ms'),
  })
  membership.lifecycle = lifecycle
  const broker = makeBroker(core, controller, voters, lifecycle, cordon)
  membership.partitions = broker.partitions
  membership.coordinators = broker.coordinators
  membership.shares = broker.shares
  membership.groups = broker.groups
  teardown.push(() => broker.partitions.close())
  const removals = new RemovalFlushes({
    clock: io.clock,
    nodeId: identity.nodeId,
    metadata,
    partitions: broker.partitions,
    onFlushed: () => lifecycle.beat(),
  })
  teardown.push(() => removals.close())
  for (const coordinator of broker.coordinators) teardown.push(() => coordinator.close())
  const addresses = clientListeners(config).map((listener) => core.security.secured(listener))
  const clients = { listeners: addresses, handlers, services: broker, quotas: core.quotas }
  const endpoint = await server.open(consoleUsers?.extend(clients) ?? clients, {
    deferUntilServing: true,
  })
  teardown.push(() => endpoint.close())
  for (const [name, port] of endpoint.ports) ports.set(name, port)
  warnOfUnreachable(io.telemetry, config.listeners, endpoint.localListenerNames)
  onListening()

  await quorum.whenCaughtUp()
  // A copy of a disk has the marker of a clean stop too, but with an older epoch.
  const lastEpoch = metadata.image.cluster.broker(identity.nodeId)?.epoch
  broker.partitions.setPreviousShutdown(logs.previousBrokerEpoch === lastEpoch)
  if (core.authorizer !== null) await checkController(core, controller)
  refuseUnrestoredBroker(core)
  await lifecycle.register()
  teardown.push(() => leave(core, lifecycle, endpoint))
  await declareLostReplicas(core, broker.partitions)
  setAsideEarlierCopies(core)
  removeDeletedTopics(core)
  metadata.follow(broker)
  metadata.onChange((delta) => void removals.apply(delta))
  void logs.idle().then(() => reportStrays(core))
  releaseClientsOfHangingDisks(core, endpoint)
  cordon.watch(() => lifecycle.beat())
  await lifecycle.join()
  metadata.onChange(() => {
    // A stopping broker waits until the others' heartbeats show that they saw its handover.
    const brokers = [...metadata.image.cluster.brokers.values()]
    if (brokers.some((broker) => broker.inControlledShutdown && !broker.fenced)) lifecycle.beat()
  })
  if (httpAddress(config.settings) !== null) {
    registerBrokerMetrics(broker)
    registerStoreMetrics(core, broker)
    teardown.push(registerExporterMetrics(broker, (brokerId) => connectTo(core, brokerId, 'lag')))
    if (config.settings.get('console.access') !== 'off') {
      const history = startMetricsHistoryDeferred(broker)
      membership.history = history.get
      teardown.push(history.close)
    }
  }
  await startBackup(core, broker)
  return addresses.map(({ name, host, port }) => ({ name, host, port: ports.get(name) ?? port }))
}

/**
 * A request that is inside a disk call stays there when its partition gets another leader. It would
 * hold its client, or a follower's other partitions, until their own timeouts.
 */
function releaseClientsOfHangingDisks(
  { metadata, identity: { nodeId } }: NodeCore,
  endpoint: OpenListenerGroup,
): void {
  metadata.onChange(({ topics }) => {
    const hasReportedDiskFault = topics.partitions.some(
      ({ partition, before = partition }) =>
        diskFaultOf(partition, nodeId) === 'hanging' && diskFaultOf(before, nodeId) === null,
    )
    if (hasReportedDiskFault) endpoint.closeStuckConnections(STUCK_MS)
  })
}

/** A new node has no clean-shutdown marker either, but it has no logs. */
function reportUncleanStart({ io, logs, identity }: NodeCore): void {
  const [anyLog] = logs.list()
  if (anyLog === undefined || logs.previousBrokerEpoch !== null) return
  const message = `Broker ${identity.nodeId} starts after an unclean stop`
  io.telemetry.log('info', 'broker.unclean', message)
}

/**
 * Hands the leaderships over. A leader that resigns cannot confirm the batches that it has stored,
 * and their producers would send them again. So it first lets them commit, and takes no new ones.
 */
async function leave(
  { config, identity, metadata, quorum, watch }: NodeCore,
  lifecycle: BrokerLifecycle,
  endpoint: OpenListenerGroup,
): Promise<void> {
  const canAsk = quorum.failure === null && config.settings.get('controlled.shutdown.enable')
  if (!canAsk) return lifecycle.close()
  await endpoint.pauseAppends()
  // The requests that were held are then refused, and their answers name the new leaders.
  void metadata
    .when((image) => !leadsAnything(image, identity.nodeId))
    .then(() => endpoint.resumeAppends())
  await lifecycle.leave(() => watch.hasLivePeer)
}

function makeBroker(
  core: NodeCore,
  controller: ClusterAccess['controller'],
  voters: QuorumAdmin,
  lifecycle: BrokerLifecycle,
  cordon: BrokerCordon,
): Broker {
  const { io, config, identity, logs, metadata, policies, buffers, quorum, watch } = core
  const { nodeId } = identity
  const partitions = new Partitions({
    ...io,
    nodeId,
    logs,
    detector: core.detector,
    degradedDiskOf: (logDir) => core.degradedDisks.degradedDiskOf(logDir),
    effectiveConfigOf: (topic, partition) =>
      policies.of(metadata.image, metadata.settings, topic, partition),
    image: () => metadata.image,
    settings: () => metadata.settings,
    brokerEpoch: () => lifecycle.epoch,
    // An unfenced broker can lose a leadership too, and only the metadata would tell it.
    lastControllerContactMs: () => Math.min(lifecycle.unfencedMs, quorum.leaderHeardMs),
    alterPartition: (request) => controller.submit(controllerRequests.alterPartition, request),
    assignReplicasToDirs: (request) =>
      controller.submit(controllerRequests.assignReplicasToDirs, request),
    connectTo: (brokerId) => connectTo(core, brokerId, 'fetcher'),
  })
  const producerIds = new ProducerIdManager(() =>
    nextProducerIds(controller, nodeId, lifecycle.epoch),
  )
  const node: LeadingNode = {
    io,
    nodeId,
    partitions,
    image: () => metadata.image,
    brokerSettings: () => metadata.settings,
  }
  const histories = new PartitionHistories(node, (id) => connectTo(core, id, 'histories'))
  core.teardown.push(() => histories.close())
  const deadLetters: Reminders = new Reminders(
    node,
    (key) => shares.load(key),
    (brokerId) => connectTo(core, brokerId, 'reminders'),
  )
  core.teardown.push(() => deadLetters.close())
  const coordinators = makeCoordinators(core, partitions, producerIds, (job) => sender.send(job), {
    histories,
    deadLetters,
    shareStates: () => shareStates,
    endOffsetOf: (topic, partition) => ends.of(topic, partition),
  })
  const connect = (brokerId: number) => connectTo(core, brokerId, 'transactions')
  const transactionVerifier = new TransactionVerifier(node, coordinators.transactions, connect)
  const markerWriter = new MarkerWriter(node, transactionVerifier, coordinators.groups)
  const sender: MarkerSender = new MarkerSender(node, markerWriter, connect)
  core.teardown.push(() => sender.close())
  core.teardown.push(() => transactionVerifier.close())
  const ends: PartitionEnds = new PartitionEnds(node, (id) => connectTo(core, id, 'share-ends'))
  core.teardown.push(() => ends.close())
  const shareStates: ShareStateClient = new ShareStateClient(
    node,
    coordinators.shareCoordinator,
    (brokerId) => connectTo(core, brokerId, 'share-state'),
    (name) => controller.ensureTopic(name),
  )
  core.teardown.push(() => shareStates.close())
  const deadLetterProducer = new DeadLetterProducer(
    node,
    (name, configs) => controller.ensureTopic(name, { configs }),
    (brokerId) => connectTo(core, brokerId, 'dead-letters'),
  )
  const readCache = new ReadCache(
    io.clock,
    buffers,
    readCacheMemoryOf(core.server.admission.budget),
  )
  core.teardown.push(() => readCache.clear())
  const shares = new SharePartitionManager(node, shareStates, deadLetterProducer, {
    buffers,
    readCache,
  })
  core.teardown.push(() => deadLetterProducer.close())
  core.teardown.push(() => shares.close())
  const batchScanPool = openBatchScanPool(io)
  core.teardown.push(() => batchScanPool?.close())
  const { tls, sasl } = core.security
  return {
    io,
    ...identity,
    buffers,
    get settings() {
      return serverSettings(metadata.settings)
    },
    brokerSettings: () => metadata.settings,
    image: () => metadata.image,
    controller,
    quorum,
    quorumAdmin: voters,
    probeDisks: () => core.degradedDisks.report(),
    quotas: core.quotas,
    authorizer: core.authorizer,
    servedApis: handlers,
    validateSecurityConfigs:
      tls.isUsed || sasl.isUsed
        ? async (changes) => sasl.check(changes) ?? tls.check(changes)
        : null,
    cordon,
    isShuttingDown: () => lifecycle.isLeaving,
    logs,
    readCache,
    batchScanPool,
    partitions,
    fetchSessions: new FetchSessionCache(
      config.settings.get('max.incremental.fetch.session.cache.slots'),
    ),
    producerOrderGuard: new ProducerOrderGuard(io.clock),
    producerIds,
    ...coordinators,
    transactionVerifier,
    markerWriter,
    shares,
    shareStateClient: shareStates,
    isUnreachable: (brokerId) => watch.isLost(brokerId),
    wasRecentlyFenced: (brokerId) => watch.hasJustLeft(brokerId),
    erasureMarks: new ErasureMarks(core, controller),
  }
}

/** Connects to another broker's inter-broker listener. */
export function connectTo(
  { io, config, identity, metadata, buffers, security, detector }: NodeCore,
  id: number,
  purpose: string,
): Promise<NodeConnection> {
  const broker = metadata.image.cluster.broker(id)
  const endpoint = broker && endpointOf(broker, config.listeners.interBrokerName)
  if (endpoint === undefined) {
    return Promise.reject(
      new RpcError('CLOSED', `Cannot connect to broker ${id}: no address known`),
    )
  }
  return NodeConnection.connect({
    ...io,
    security: security.toBrokers,
    host: endpoint.host,
    port: endpoint.port,
    clientId: `broker-${identity.nodeId}-${purpose}`,
    buffers,
    timeoutMs: CONNECT_MS_MAX * detector.timeoutMultiplier,
  })
}

/** A block of producer ids, or null when the controller has none now. */
async function nextProducerIds(
  controller: ClusterController,
  brokerId: number,
  brokerEpoch: number,
): Promise<ProducerIdBlock | null> {
  const answer = await controller.submit(controllerRequests.allocateProducerIds, {
    brokerId,
    brokerEpoch,
  })
  const { errorCode, producerIdStart, producerIdLen } = answer
  return errorCode === 0 ? { firstId: producerIdStart, count: producerIdLen } : null
}

function clientListeners({ listeners }: NodeConfig): NodeConfig['listeners']['listeners'] {
  return listeners.listeners.filter(({ name }) => !listeners.controllerNames.includes(name))
}
