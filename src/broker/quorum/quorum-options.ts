/**
 * The types of a quorum's options and of its leader notifications, and the function that builds the
 * core's initial state from the options.
 */
import type { Uuid } from '#foundation/base'
import type { MetadataImage } from '#kafka/metadata'
import { initialState } from './core/quorum.ts'
import { TIMING_DEFAULTS } from './core/state.ts'
import type { HostPort, QuorumState, QuorumTimings } from './core/state.ts'
import type { VoterEndpoint, VoterSet } from './core/voters.ts'
import type { QuorumError } from './error.ts'
import type { RetentionOptions } from './snapshots/snapshot-generator-driver.ts'
import type { LoadedFiles } from './storage/open-driver.ts'

/**
 * A change of leader. `isSelf` becomes true only when the listener has the epoch's first record,
 * which is then committed. It becomes false at once, before any record of the next leader is
 * delivered.
 */
export interface LeaderChange {
  /** Null: not known. */
  readonly leaderId: number | null
  readonly epoch: number
  readonly isSelf: boolean
}

/** The leader as this node knows it. */
export interface KnownLeader {
  readonly id: number | null
  readonly epoch: number
  /** The address of its controller listener. */
  readonly endpoint: HostPort | null
}

export interface QuorumOptions {
  readonly nodeId: number
  /** `directory.id` of the metadata log dir. */
  readonly directoryId: Uuid
  /** `controller.quorum.voters`; counts only while neither snapshot nor log has a voter set. */
  readonly staticVoters: VoterSet
  /** This node's advertised controller listeners. If empty, its voter entry stays unchanged. */
  readonly endpoints: readonly VoterEndpoint[]
  readonly retention: RetentionOptions
  /** Requests that name another cluster are refused. Default: no check. */
  readonly clusterId?: string
  /**
   * A node with the role controller: it may vote, and lead. Default true. False: it only ever
   * observes (broker only).
   */
  readonly canVote?: boolean
  /**
   * `controller.quorum.auto.join.enable`: a controller that does not vote yet asks to. Default
   * false.
   */
  readonly autoJoin?: boolean
  /**
   * A controller whose node id votes with another directory id replaces that voter. Default false.
   */
  readonly replacesLostVoter?: boolean
  /** `controller.quorum.bootstrap.servers`: nodes to ask for the leader, besides the voters. */
  readonly bootstrapServers?: readonly HostPort[]
  /** The controllers of `cluster.join`, by node id. */
  readonly listedAddresses?: ReadonlyMap<number, HostPort>
  /** Addresses that must lead to this node. It does not start if one with its ids answers there. */
  readonly ownAddresses?: readonly HostPort[]
  /**
   * First of `controller.listener.names`: which of a voter's endpoints is used. Default: the
   * voter's first.
   */
  readonly listenerName?: string
  /** `disk.step.aside.enable`. Default true. */
  readonly resignsWhenFull?: boolean
  /** Overrides of Apache Kafka's defaults. */
  readonly timings?: Partial<QuorumTimings>
  /** `controller.quorum.fetch.max.bytes`. Default 1 MiB. */
  readonly fetchBytesMax?: number
  /** `controller.quorum.fetch.snapshot.max.bytes`. Default 1 MiB. */
  readonly snapshotBytesMax?: number
  /**
   * Why the node must not run with this metadata; null if it may. A refusal ends the quorum with
   * `UNSUPPORTED`. It is asked often, whenever the listener's image is current, and before the node
   * counts as caught up or as leader. A sole voter asks before it writes anything.
   */
  readonly refusalOf?: (image: MetadataImage, kraftVersion: number) => string | null
  /** See {@link LeaderChange}. Must not throw. */
  readonly onLeaderChange?: (change: LeaderChange) => void
  /** Called once when the metadata log failed after the start: the node must stop. */
  readonly onFailure: (error: QuorumError) => void
}

/** Builds the core's initial state from the options and the files. */
export function stateOf(options: QuorumOptions, found: LoadedFiles): QuorumState {
  const { log, controlHistory, snapshot } = found
  return initialState({
    self: { id: options.nodeId, directoryId: options.directoryId },
    selfEndpoints: options.endpoints,
    staticVoters: options.staticVoters,
    canVote: options.canVote ?? true,
    autoJoin: options.autoJoin ?? false,
    replacesLostVoter: options.replacesLostVoter ?? false,
    timings: { ...TIMING_DEFAULTS, ...options.timings },
    bootstrapServers: options.bootstrapServers ?? [],
    listedAddresses: options.listedAddresses ?? new Map(),
    listenerName: options.listenerName ?? null,
    log,
    controlHistory,
    highWatermark: snapshot?.id.offsetEnd ?? null,
  })
}
