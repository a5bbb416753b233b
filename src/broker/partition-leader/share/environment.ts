/** The dependencies, types and helpers that the classes of a share-partition have in common. */
import { partitionName, topicsOfQueue } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import type { LogLimiter } from '#foundation/io'
import type { SharePartitionKey } from '#kafka/coordinator-records/share-state'
import { errorCodes } from '#kafka/protocol'
import type { ReadCache } from '#storage/log'
import type { Partition } from '#broker/replication'
import type { LeadingNode } from '../lookup.ts'
import type { ShareStateClient } from '../share-state/client.ts'
import { refusal } from './acknowledgements.ts'
import type { DeadLetterProducer } from './dead-letter-producer.ts'

export const NOT_LEADER = refusal(errorCodes.NOT_LEADER_OR_FOLLOWER)

/** One for each node. */
export interface ShareEnv {
  readonly node: LeadingNode
  readonly states: Pick<ShareStateClient, 'read' | 'write' | 'summary'>
  readonly deadLetterProducer: Pick<DeadLetterProducer, 'addressOf' | 'send'>
  readonly buffers: BufferPool
  readonly readCache: ReadCache
  readonly log: LogLimiter
}

/** A share-partition, and the leadership under which this node serves it. */
export interface LedShare {
  readonly key: SharePartitionKey
  readonly partition: Partition
  readonly leader: NonNullable<Partition['leader']>
  /** Runs work that no request waits for. A bug in it stops only this share-partition. */
  readonly contain: (work: () => unknown) => void
}

/** False for good once the leader epoch is over, or the log is. */
export function isLed({ partition, leader }: LedShare): boolean {
  return partition.leader === leader && partition.isUsable
}

/**
 * True if the group is a job queue, and the topic is not its own. Its start offset then passes
 * deleted records only in a fetch, whose response names them, so that no restart hides them.
 */
export function isSourceOfJobQueue({ node }: ShareEnv, { key, partition }: LedShare): boolean {
  const exists = (topic: string): boolean => node.image().topics.byName(topic) !== undefined
  return partition.topic !== key.groupId && topicsOfQueue(key.groupId).every(exists)
}

export function nameOf({ key, partition }: Pick<LedShare, 'key' | 'partition'>): string {
  return `${partitionName(partition.topic, partition.index)} in share group ${key.groupId}`
}
