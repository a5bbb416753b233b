import type { Io } from '#foundation/io'
import { brokerConfigs } from '#kafka/metadata'
import type { NodeSecurity } from '#kafka/security/node'
import type { LogManager } from '#storage/log'
import type { FailureDetector } from '#broker/liveness'
import { openMetadataLog, Quorum } from '#broker/quorum'
import type { LeaderChange } from '#broker/quorum'
import { controllerOf } from '../config/join.ts'
import type { NodeConfig } from '../config/node-config.ts'
import { checkMetadataEnd } from '../storage/evidence.ts'
import type { Identity } from '../storage/identity.ts'
import type { LastRun } from '../storage/last-run.ts'
import { emptyClusterCheck } from './empty-cluster.ts'
import { ownAddressesOf } from './moves.ts'
import { SupportCheck } from './support-check.ts'

/** How long a voter that has just started looks for a leader, with the default election timeout. */
const FIRST_ELECTION_MS = 100

export interface StartQuorumOptions {
  readonly config: NodeConfig
  readonly security: NodeSecurity
  readonly identity: Identity
  readonly logs: LogManager
  /** Gets the committed records, and passes them on to the node's metadata. */
  readonly lastRun: LastRun
  readonly leadership: Leadership
  readonly detector: FailureDetector
  onFailure(error: Error): void
}

/**
 * Opens the metadata log; a sole voter leads when this resolves. Rejects with QuorumError,
 * LogError, ConfigError.
 */
export async function startQuorum(io: Io, options: StartQuorumOptions): Promise<Quorum> {
  const { config, identity, logs, lastRun, leadership } = options
  const { settings } = config
  const directoryId = logs.dirs.find(({ path }) => path === config.metadataLogDir)?.directoryId
  const log = await openMetadataLog(logs, config.metadataLogDir, {
    segmentBytes: settings.get('metadata.log.segment.bytes'),
    segmentMs: settings.get('metadata.log.segment.ms'),
  })
  checkMetadataEnd(io.disk, config, log.logEnd, logs.previousBrokerEpoch)
  const support = new SupportCheck(io, config, identity.nodeId)
  const emptyClusterRefusalOf = emptyClusterCheck(io.disk, config, identity.clusterId)
  const [listenerName] = config.listeners.controllerNames
  const disk = logs.diskOf(config.metadataLogDir)
  const deps = { ...io, disk, security: options.security.toControllers, health: options.detector }
  const electionTimeoutMs = settings.get('controller.quorum.election.timeout.ms')
  const isUsual =
    electionTimeoutMs === brokerConfigs['controller.quorum.election.timeout.ms'].defaultValue
  return Quorum.start(deps, log, lastRun, {
    ...identity,
    directoryId: directoryId ?? '',
    staticVoters: config.staticVoters,
    endpoints: config.controllerEndpoints,
    canVote: config.isController,
    bootstrapServers: config.bootstrapServers,
    listedAddresses: new Map(config.members.map((it) => [it.id, controllerOf(it)])),
    ownAddresses: ownAddressesOf(config),
    autoJoin: settings.get('controller.quorum.auto.join.enable'),
    resignsWhenFull: settings.get('disk.step.aside.enable'),
    replacesLostVoter: config.members.length > 0,
    fetchBytesMax: settings.get('controller.quorum.fetch.max.bytes'),
    snapshotBytesMax: settings.get('controller.quorum.fetch.snapshot.max.bytes'),
    ...(listenerName === undefined ? {} : { listenerName }),
    timings: {
      electionTimeoutMs,
      firstElectionMs: isUsual ? FIRST_ELECTION_MS : electionTimeoutMs,
      fetchTimeoutMs: settings.get('controller.quorum.fetch.timeout.ms'),
      electionBackoffMaxMs: settings.get('controller.quorum.election.backoff.max.ms'),
      requestTimeoutMs: settings.get('controller.quorum.request.timeout.ms'),
      retryBackoffMs: settings.get('controller.quorum.retry.backoff.ms'),
    },
    retention: {
      snapshotAfterBytes: settings.get('metadata.log.max.record.bytes.between.snapshots'),
      retainedBytes: settings.get('metadata.max.retention.bytes'),
    },
    refusalOf: (image, kraftVersion) =>
      support.refusalOf(image, kraftVersion) ?? emptyClusterRefusalOf(image),
    onLeaderChange: (change) => leadership.changed(change),
    onFailure: (error) => options.onFailure(error),
  })
}

/** Relays changes of the quorum leader. A listener that subscribes late gets the latest change. */
export class Leadership {
  #last: LeaderChange | null = null
  #listener: (change: LeaderChange) => void = () => {}

  changed(change: LeaderChange): void {
    this.#last = change
    this.#listener(change)
  }

  follow(listener: (change: LeaderChange) => void): void {
    this.#listener = listener
    if (this.#last !== null) listener(this.#last)
  }
}
