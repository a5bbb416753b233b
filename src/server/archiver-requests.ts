/** What a broker does for the archiver of a backup, and for no other client. */
import { HOLD_MS_MAX } from '../coordinators/transactions/index.ts'
import { findPartition } from '../leading/index.ts'
import { TRANSACTIONS_TOPIC } from '../metadata/index.ts'
import type { ListOffsetsRequest } from '../protocol/index.ts'
import { PendingAcks } from '../replication/index.ts'
import type { Access } from '../security/acls/index.ts'
import type { Decoded } from '../wire/index.ts'
import type { RequestContext } from './handler.ts'
import type { Broker } from './services.ts'

const CLIENT_ID = /^broker-\d+-backup$/

/**
 * The archiver needs no ACLs on topics: whoever has CLUSTER_ACTION can read them all as a follower.
 *
 * @param access absent on a node without an authorizer
 */
export function isArchiver(clientId: string, access: Access | undefined): boolean {
  return CLIENT_ID.test(clientId) && (access?.has('CLUSTER_ACTION', 'CLUSTER') ?? true)
}

/**
 * The archiver's ListOffsets for `__transaction_state` holds the transaction coordinator for its
 * `timeoutMs`, and one without a timeout ends the hold. Brokers that do not know this just answer.
 */
export async function withHold<T>(
  broker: Broker,
  { topics, timeoutMs }: Decoded<typeof ListOffsetsRequest>,
  { clientId, session }: RequestContext,
  answer: () => Promise<T>,
): Promise<T> {
  const asked = topics.find(({ name }) => name === TRANSACTIONS_TOPIC)
  if (!asked || !isArchiver(clientId, broker.authorizer?.accessOf(session, 'ListOffsets'))) {
    return answer()
  }
  const { hold } = broker.transactions.options
  if (timeoutMs <= 0) return answer().finally(() => hold.end())
  hold.begin(timeoutMs)
  // What is appended already would move the ends later.
  const pending = new PendingAcks()
  for (const { partitionIndex } of asked.partitions) {
    const partition = findPartition(broker, asked, partitionIndex)
    if (typeof partition === 'number' || partition instanceof Promise) continue
    const offsetEnd = partition.log.logEnd
    if (offsetEnd > partition.highWatermark)
      pending.add({ partition, acks: -1, offsetEnd, done() {} })
  }
  await pending.settled(broker.io.clock, Math.min(timeoutMs, HOLD_MS_MAX))
  return answer()
}
