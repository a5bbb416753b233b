/** All profiles of the simulator. Each loads on demand, because some need only a part of a node. */
import type { BackupProfile } from './backup/profile.ts'
import type { ClusterProfile } from './cluster/profile.ts'
import type { DegradedProfile } from './cluster/degraded/index.ts'
import type { SlowProfile } from './cluster/slow.ts'
import type { CompactionProfile } from './compaction/profile.ts'
import type { EmbeddedProfile } from './embedded/profile.ts'
import type { GroupsProfile } from './groups/profile.ts'
import type { JoinProfile } from './join/profile.ts'
import type { OverloadProfile } from './overload/profile.ts'
import type { QueueProfile } from './queue/profile.ts'
import type { QuorumProfile } from './quorum/profile.ts'
import type { RegistryProfile } from './registry/profile.ts'
import type { ReplicatedProfile } from './replicated/profile.ts'
import type { RequestsProfile } from './requests/profile.ts'
import type { SecurityProfile } from './security/profile.ts'
import type { Simulation } from './seeds.ts'
import type { Profile as StorageProfile } from './storage/profile.ts'
import type { EmbeddedStoreProfile, ReplicatedStoreProfile } from './store/profile.ts'

/** What a seed draws in each profile. */
export interface Profiles {
  storage: StorageProfile
  cluster: ClusterProfile
  transactions: ClusterProfile
  disks: ClusterProfile
  cuts: ClusterProfile
  'transaction-cuts': ClusterProfile
  groups: GroupsProfile
  queue: QueueProfile
  registry: RegistryProfile
  replicated: ReplicatedProfile
  join: JoinProfile
  degraded: DegradedProfile
  slow: SlowProfile
  overload: OverloadProfile
  outage: ClusterProfile
  security: SecurityProfile
  requests: RequestsProfile
  backup: BackupProfile
  compaction: CompactionProfile
  quorum: QuorumProfile
  embedded: EmbeddedProfile
  'embedded-store': EmbeddedStoreProfile
  'replicated-store': ReplicatedStoreProfile
  'store-on-kafka': ReplicatedStoreProfile
}

export type ProfileName = keyof Profiles

export const simulations: { [Name in ProfileName]: () => Promise<Simulation<Profiles[Name]>> } = {
  storage: async () => (await import('./storage/index.ts')).storage,
  cluster: async () => (await import('./cluster/index.ts')).cluster,
  transactions: async () => (await import('./cluster/transactions/index.ts')).transactions,
  disks: async () => (await import('./cluster/disks/index.ts')).disks,
  cuts: async () => (await import('./cluster/cuts/index.ts')).cuts,
  'transaction-cuts': async () => (await import('./cluster/cuts/transactions.ts')).transactionCuts,
  groups: async () => (await import('./groups/index.ts')).groups,
  queue: async () => (await import('./queue/index.ts')).queue,
  registry: async () => (await import('./registry/index.ts')).registry,
  replicated: async () => (await import('./replicated/index.ts')).replicated,
  join: async () => (await import('./join/index.ts')).join,
  degraded: async () => (await import('./cluster/degraded/index.ts')).degraded,
  slow: async () => (await import('./cluster/slow.ts')).slow,
  overload: async () => (await import('./overload/index.ts')).overload,
  outage: async () => (await import('./outage/index.ts')).outage,
  security: async () => (await import('./security/index.ts')).security,
  requests: async () => (await import('./requests/index.ts')).requests,
  backup: async () => (await import('./backup/index.ts')).backup,
  compaction: async () => (await import('./compaction/index.ts')).compaction,
  quorum: async () => (await import('./quorum/index.ts')).quorum,
  embedded: async () => (await import('./embedded/index.ts')).embedded,
  'embedded-store': async () => (await import('./store/index.ts')).embeddedStore,
  'replicated-store': async () => (await import('./store/index.ts')).replicatedStore,
  'store-on-kafka': async () => (await import('./store/index.ts')).storeOnKafka,
}

/** For callers that only pass the drawn profile on, and so need not know its type. */
export function loadSimulation(name: string): Promise<Simulation<Profiles[ProfileName]>> {
  if (!Object.hasOwn(simulations, name)) {
    throw new Error(`Cannot run ${name}: the profiles are ${Object.keys(simulations).join(', ')}`)
  }
  return simulations[name as ProfileName]()
}
