/**
 * Finds the owners of the open transactions in partitions, as far as the user's permissions allow.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { DescribeAclsRequest, DescribeAclsResponse, errorCodes } from '#kafka/protocol'
import { ANY } from '#kafka/security/acls'
import type { ClusterClient } from '../cluster-client.ts'
import { nullOnError } from '../partial.ts'
import { findHanging, openTransactions, ownersOf } from './hanging.ts'

/** A transaction that is open in one partition. */
export interface Holder extends TopicPartition {
  readonly startOffset: number
  readonly producerId: number
  /** Null if no coordinator tells the user. */
  readonly transactionalId: string | null
  /** When it began, by its coordinator's clock. Null if unknown. */
  readonly sinceMs: number | null
  /** When its coordinator aborts it, counted from `sinceMs`. Null if unknown. */
  readonly timeoutMs: number | null
  /** No coordinator will end it. Null if the user cannot find that out. */
  readonly isHanging: boolean | null
}

const ignore = (): void => {}

/** Leaves out the partitions that the user may not read, and those whose leader does not answer. */
export async function findHolders(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
): Promise<Holder[]> {
  const open = (await nullOnError(openTransactions(client, partitions, ignore), ignore)) ?? []
  if (open.length === 0) return []
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))]
  const owners = await nullOnError(ownersOf(client, producerIds), ignore)
  const holders = open.map(({ topic, partition, startOffset, producerId }): Holder => {
    const owner = owners?.get(producerId)
    const name = partitionName(topic, partition)
    const running = owner?.partitions.some((it) => partitionName(it) === name) ? owner : null
    return {
      topic,
      partition,
      startOffset,
      producerId,
      transactionalId: owner?.transactionalId ?? null,
      sinceMs: running?.startMs ?? null,
      timeoutMs: running?.timeoutMs ?? null,
      isHanging: running === null ? null : false,
    }
  })
  if (owners === null) return holders
  return (await nullOnError(withHanging(client, holders), ignore)) ?? holders
}

/**
 * Brokers leave out the ids that the user may not describe, and do not say so. A transaction without
 * an id is therefore known to hang only in a cluster without ACLs.
 */
async function withHanging(client: ClusterClient, holders: readonly Holder[]): Promise<Holder[]> {
  const doubtful = holders.filter(({ isHanging }) => isHanging === null)
  const named = doubtful.filter(({ transactionalId }) => transactionalId !== null)
  const suspects = named.length < doubtful.length && (await hasAcls(client)) ? named : doubtful
  const partitions = new Map(suspects.map((it) => [partitionName(it), it]))
  const hanging = new Set((await findHanging(client, [...partitions.values()])).map(keyOf))
  const checked = new Set(suspects)
  return holders.map((it) => (checked.has(it) ? { ...it, isHanging: hanging.has(keyOf(it)) } : it))
}

function keyOf(start: TopicPartition & { readonly startOffset: number }): string {
  return `${partitionName(start)} ${start.startOffset}`
}

async function hasAcls(client: ClusterClient): Promise<boolean> {
  const { errorCode } = await client.send(DescribeAclsRequest, DescribeAclsResponse, {
    resourceTypeFilter: ANY,
    resourceNameFilter: null,
    patternTypeFilter: ANY,
    // Only the error code matters, so the filter matches nothing.
    principalFilter: 'User:',
    hostFilter: null,
    operation: ANY,
    permissionType: ANY,
  })
  return errorCode !== errorCodes.SECURITY_DISABLED
}
