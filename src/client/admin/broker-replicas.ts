/** Lists one broker's replicas, with the role of each: leader, in sync or out of sync. Pure. */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { PartitionState } from './topic-partitions.ts'

export type ReplicaRole = 'leader' | 'in sync' | 'out of sync'

type Placement = Pick<PartitionState, 'topic' | 'partition' | 'leader' | 'replicas' | 'isr'>

export interface BrokerRoles {
  /** The partitions that have a replica on the broker, in the order given. */
  readonly replicas: ReadonlyArray<TopicPartition & { readonly role: ReplicaRole }>
  readonly leads: number
  readonly outOfSync: number
  /** Null if the metadata places no such replica here, or the caller may not describe its topic. */
  roleOf(replica: TopicPartition): ReplicaRole | null
}

export function rolesOn(brokerId: number, partitions: readonly Placement[]): BrokerRoles {
  const replicas = partitions
    .filter((it) => it.replicas.includes(brokerId))
    .map((it) => ({ topic: it.topic, partition: it.partition, role: roleIn(it, brokerId) }))
  const roles = new Map(replicas.map((it) => [partitionName(it), it.role]))
  return {
    replicas,
    leads: replicas.filter(({ role }) => role === 'leader').length,
    outOfSync: replicas.filter(({ role }) => role === 'out of sync').length,
    roleOf: (replica) => roles.get(partitionName(replica)) ?? null,
  }
}

function roleIn({ leader, isr }: Placement, brokerId: number): ReplicaRole {
  if (leader === brokerId) return 'leader'
  return isr.includes(brokerId) ? 'in sync' : 'out of sync'
}
