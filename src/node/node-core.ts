import type { BackupService } from '../backup/service/index.ts'
import type { BufferPool } from '../base/index.ts'
import type { Controller } from '../controller/index.ts'
import type { GroupCoordinator } from '../coordinators/groups/index.ts'
import type { AnyCoordinator } from '../coordinators/runtime/index.ts'
import type { MetricsHistory } from '../http-reports/index.ts'
import type { Io } from '../io/index.ts'
import type { BrokerWatch, FailureDetector } from '../liveness/index.ts'
import type { LogManager } from '../log/index.ts'
import type { BrokerSettings, MetadataImage } from '../metadata/index.ts'
import type { SharePartitionManager } from '../partition-leader/index.ts'
import type { Quorum } from '../quorum/index.ts'
import type { Partitions } from '../replication/index.ts'
import type { Authorizer } from '../security/acls/index.ts'
import type { NodeSecurity } from '../security/node/index.ts'
import type { QuotaManager } from '../security/quotas/index.ts'
import type { KafkaServer } from '../server/index.ts'
import type { BrokerLifecycle } from './cluster/broker-lifecycle.ts'
import type { MetadataFollower } from './cluster/metadata-follower.ts'
import type { Leadership } from './cluster/metadata-quorum.ts'
import type { DegradedDisks } from './cluster/degraded-disks.ts'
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
