import type { BufferPool } from '#foundation/base'
import type { Io } from '#foundation/io'
import type { MetricsHistory } from '#kafka/http-reports'
import type { BrokerSettings, MetadataImage } from '#kafka/metadata'
import type { Authorizer } from '#kafka/security/acls'
import type { NodeSecurity } from '#kafka/security/node'
import type { QuotaManager } from '#kafka/security/quotas'
import type { LogManager } from '#storage/log'
import type { Controller } from '#broker/controller'
import type { GroupCoordinator } from '#broker/coordinators/groups'
import type { AnyCoordinator } from '#broker/coordinators/runtime'
import type { BrokerWatch, FailureDetector } from '#broker/liveness'
import type { SharePartitionManager } from '#broker/partition-leader'
import type { Quorum } from '#broker/quorum'
import type { Partitions } from '#broker/replication'
import type { KafkaServer } from '#broker/server'
import type { BackupService } from '#operations/backup/service'
import type { BrokerLifecycle } from './cluster/broker-lifecycle.ts'
import type { DegradedDisks } from './cluster/degraded-disks.ts'
import type { MetadataFollower } from './cluster/metadata-follower.ts'
import type { Leadership } from './cluster/metadata-quorum.ts'
import type { NodeConfig } from './config/node-config.ts'
import type { TopicPolicies } from './config/topic-policies.ts'
import type { ChangeLog } from './reports/change-log.ts'
import type { Identity } from './storage/identity.ts'
import type { LastRun } from './storage/last-run.ts'
import type { Teardown } from './teardown.ts'

/** Late-bound references to the broker's parts; null until the broker starts. */
export interface Membership {
  lifecycle: BrokerLifecycle | null
  partitions: Partitions | null
  coordinators: readonly AnyCoordinator[] | null
  shares: SharePartitionManager | null
  groups: GroupCoordinator | null
  /** Stays null without `backup.url`. */
  backup: BackupService | null
  /** Stays null without a console. */
  history: (() => Promise<MetricsHistory>) | null
  onLeaderChange: () => void
}

/** The components that every node has, whatever its roles. */
export interface NodeCore {
  readonly io: Io
  readonly config: NodeConfig
  readonly security: NodeSecurity
  readonly identity: Identity
  readonly buffers: BufferPool
  readonly logs: LogManager
  readonly metadata: MetadataFollower
  readonly lastRun: LastRun
  readonly policies: TopicPolicies
  readonly quorum: Quorum
  /** The local controller. It is never active on a node without the controller role. */
  readonly controller: Controller
  readonly changes: ChangeLog
  readonly authorizer: Authorizer | null
  readonly quotas: QuotaManager
  readonly leadership: Leadership
  readonly membership: Membership
  readonly detector: FailureDetector
  readonly degradedDisks: DegradedDisks
  readonly watch: BrokerWatch
  readonly server: KafkaServer
  readonly teardown: Teardown
}

/** A node that serves. */
export interface RunningNode {
  readonly nodeId: number
  readonly clusterId: string
  /** Bound addresses of the Kafka listeners. */
  readonly kafka: ReadonlyArray<{
    readonly name: string
    readonly host: string
    readonly port: number
  }>
  /** Null: switched off. */
  readonly http: { readonly host: string; readonly port: number } | null
  /** The same as a URL for this machine, without a path. */
  readonly httpUrl: string | null
  /** Where a browser on this machine finds the web console; null if this node serves none. */
  readonly consoleUrl: string | null
  /** Where a program on this machine finds the schema registry; null if this node serves none. */
  readonly schemaRegistryUrl: string | null
  /** The node's current view of the cluster, and the last metadata record that it includes. */
  readonly metadata: {
    readonly image: MetadataImage
    readonly offsetLast: number
    readonly settings: BrokerSettings
    onChange(listener: () => void): void
  }
  readonly logs: Pick<LogManager, 'opened' | 'dirs'>
  /** The parts that hold state. The simulator checks their invariants after each step. */
  readonly parts: Pick<NodeCore, 'logs' | 'quorum' | 'controller' | 'membership'>
  readonly logDirs: readonly string[]
  /** Milliseconds from the call of `startNode` until clients are served. */
  readonly startedInMs: number
  /**
   * Resolves with the reason when the node can no longer go on by itself; the caller then stops it.
   */
  readonly failed: Promise<Error>
  /** Calls `listener` whenever one of {@link logs}' dirs fails, and the node goes on without it. */
  onDirFailure(listener: () => void): void
  /** Stops serving, flushes, and leaves the log dirs as after a clean stop. */
  stop(): Promise<void>
}
