import type { BackupService } from '../backup/service/index.ts'
import type { BufferPool } from '../base/index.ts'
import type { Controller } from '../controller/index.ts'
import type { GroupCoordinator } from '../coordinators/groups/index.ts'
import type { AnyCoordinator } from '../coordinators/runtime/index.ts'
import type { NodeHistory } from '../http/index.ts'
import type { Io } from '../io/index.ts'
import type { ShareLeader } from '../leading/index.ts'
import type { BrokerWatch, FailureDetector } from '../liveness/index.ts'
import type { LogManager } from '../log/index.ts'
import type { Quorum } from '../quorum/index.ts'
import type { Partitions } from '../replication/index.ts'
import type { Authorizer } from '../security/acls/index.ts'
import type { NodeSecurity } from '../security/node/index.ts'
import type { QuotaLedger } from '../security/quotas/index.ts'
import type { KafkaServer } from '../server/index.ts'
import type { BrokerLifecycle } from './cluster/broker-lifecycle.ts'
import type { Identity } from './storage/identity.ts'
import type { LastRun } from './storage/last-run.ts'
import type { Leadership } from './cluster/leadership.ts'
import type { MetadataFollower } from './cluster/metadata-follower.ts'
import type { NodeConfig } from './config/node-config.ts'
import type { Teardown } from './teardown.ts'
import type { TopicPolicies } from './config/topic-policies.ts'

/** Late-bound references to the broker's parts; null until the broker starts. */
export interface Membership {
  lifecycle: BrokerLifecycle | null
  partitions: Partitions | null
  coordinators: readonly AnyCoordinator[] | null
  shares: ShareLeader | null
  groups: GroupCoordinator | null
  /** Stays null without `backup.url`. */
  backup: BackupService | null
  /** Stays null without a console. */
  history: (() => Promise<NodeHistory>) | null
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
  readonly authorizer: Authorizer | null
  readonly quotas: QuotaLedger
  readonly leadership: Leadership
  readonly membership: Membership
  readonly detector: FailureDetector
  readonly watch: BrokerWatch
  readonly server: KafkaServer
  readonly teardown: Teardown
}
