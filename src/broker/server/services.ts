/** The interfaces through which API handlers reach the rest of the node. */
import type { BufferPool } from '#foundation/base'
import type { Io, JobPool } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import type { BrokerSettings, MetadataImage, SettingFailure } from '#kafka/metadata'
import type {
  AddRaftVoterRequest,
  AddRaftVoterResponse,
  Api,
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '#kafka/protocol'
import type { ProbeDisksResponse } from '#kafka/protocol/extensions'
import type { ListenerSecurity } from '#kafka/security'
import type { Authorizer } from '#kafka/security/acls'
import type { QuotaManager } from '#kafka/security/quotas'
import type { LogManager, ReadCache } from '#storage/log'
import type { ClusterController, RequestInfo, TopicCreator } from '#broker/controller'
import type { GroupCoordinator } from '#broker/coordinators/groups'
import type { AnyCoordinator } from '#broker/coordinators/runtime'
import type { ShareCoordinator, ShareStateRpcs } from '#broker/coordinators/share-state'
import type { TransactionCoordinator } from '#broker/coordinators/transactions'
import type {
  MarkerWriter,
  SharePartitionManager,
  TransactionVerifier,
} from '#broker/partition-leader'
import type { Quorum } from '#broker/quorum'
import type { FetchSessionCache, Partitions, ProducerOrderGuard } from '#broker/replication'
import type { ProducerIdManager } from './producer-ids.ts'

/**
 * The broker configs that the network server reads directly. Each comment gives the Kafka config
 * key.
 */
export interface ServerSettings {
  /** `auto.create.topics.enable` */
  readonly autoCreateTopics: boolean
  /** `fetch.max.bytes` */
  readonly fetchBytesMax: number
  /** `max.request.partition.size.limit` */
  readonly describedPartitionsMax: number
  /** `socket.request.max.bytes` */
  readonly requestBytesMax: number
  /** `queued.max.request.bytes` */
  readonly requestMemoryBytesMax: number
  /** `max.connections` */
  readonly connectionsMax: number
  /** `max.connections.per.ip` and its overrides */
  connectionsPerHostMax(host: string): number
  /** `connections.max.idle.ms` */
  readonly connectionsIdleMsMax: number
}

/** An address that clients or other nodes connect to. */
export interface ListenerAddress {
  readonly name: string
  /** Empty: all interfaces. */
  readonly host: string
  /** 0: any free port. */
  readonly port: number
  /** Default: PLAINTEXT. */
  readonly security?: ListenerSecurity
}

/** The log dirs of this broker that take no new replicas (KIP-1066). */
export interface LogDirCordon {
  /**
   * Returns an error message if `cordoned.log.dirs` in these settings is invalid, otherwise null.
   */
  validate(settings: BrokerSettings): string | null
  /** True if the broker's registration at the controller lists the currently cordoned log dirs. */
  readonly isKnownToController: boolean
}

/** The services that handlers can use on every node, whatever its roles. */
export interface NodeServices {
  readonly io: Io
  /** A pool of buffers for large request frames and for log reads. */
  readonly buffers: BufferPool
  readonly nodeId: number
  readonly clusterId: string
  /** The current broker configuration, by Kafka's keys. */
  brokerSettings(): BrokerSettings
  /** The current values of the configs that the network server uses. */
  readonly settings: ServerSettings
  /** The latest committed metadata image. Call it once per request, for a consistent view. */
  image(): MetadataImage
  /** Null if authorization is disabled. */
  readonly authorizer: Authorizer | null
  readonly quotas: QuotaManager
  readonly controller: ClusterController
  readonly quorum: Quorum
  /** Starts to measure this node's disks, and returns what is known so far. */
  probeDisks(): Decoded<typeof ProbeDisksResponse>['dirs']
  /**
   * Only on a broker with TLS or SASL. Validates changes to dynamic configs; a null value deletes
   * the key. Resolves with an error message, or with null if they are valid.
   */
  readonly validateSecurityConfigs?:
    | ((changes: ReadonlyMap<string, string | null>) => Promise<string | null>)
    | null
  /** Only on a broker. */
  readonly cordon?: LogDirCordon
  /** Only on a broker: true during its controlled shutdown. */
  readonly isShuttingDown?: () => boolean
  /** The APIs served on the listeners that use these services. */
  readonly servedApis: readonly { readonly api: Api }[]
}

/** Admin requests for the metadata quorum, which a broker forwards to the quorum's leader. */
export interface QuorumAdmin {
  describeQuorum(
    request: Decoded<typeof DescribeQuorumRequest>,
    info: RequestInfo,
  ): Promise<Draft<typeof DescribeQuorumResponse>>
  addRaftVoter(
    request: Decoded<typeof AddRaftVoterRequest>,
    info: RequestInfo,
  ): Promise<Draft<typeof AddRaftVoterResponse>>
  removeRaftVoter(
    request: Decoded<typeof RemoveRaftVoterRequest>,
    info: RequestInfo,
  ): Promise<Draft<typeof RemoveRaftVoterResponse>>
}

/** The services for requests that arrive on a broker listener. */
export interface Broker extends NodeServices {
  readonly controller: TopicCreator
  readonly quorumAdmin: QuorumAdmin
  readonly logs: LogManager
  readonly readCache: ReadCache
  /** Worker threads that decompress and scan produced batches. */
  readonly batchScanPool: JobPool | null
  readonly partitions: Partitions
  readonly fetchSessions: FetchSessionCache
  /** Remembers the idempotent producers' batches that this broker has recently rejected. */
  readonly producerOrderGuard: ProducerOrderGuard
  readonly producerIds: ProducerIdManager
  readonly groups: GroupCoordinator
  readonly transactions: TransactionCoordinator
  readonly shareCoordinator: ShareCoordinator
  /** All coordinators, including the ones above. */
  readonly coordinators: readonly AnyCoordinator[]
  readonly transactionVerifier: TransactionVerifier
  /** Appends transaction markers to the partitions that this broker leads. */
  readonly markerWriter: MarkerWriter
  /** Manages the share-partitions (KIP-932) that this broker leads. */
  readonly shares: SharePartitionManager
  /** The client of the share coordinator, which may run on any broker. */
  readonly shareStateClient: ShareStateRpcs
  /**
   * True if our connection to the broker has just broken. Metadata and FindCoordinator responses
   * then do not direct clients to it, even if the metadata still lists it as alive.
   */
  isUnreachable(brokerId: number): boolean
  /**
   * True for a broker that was fenced a moment ago. Metadata responses still list such a broker.
   */
  wasRecentlyFenced(brokerId: number): boolean
  /** Tells the backup of compacted topics that this broker has erased. Null: that has worked. */
  readonly erasureMarks: { add(topicIds: readonly string[]): Promise<SettingFailure | null> }
}

/**
 * The services for requests that arrive on a controller listener. There, `controller` is this
 * node's own controller, whether it is active or a standby.
 */
export type ControllerServices = NodeServices
