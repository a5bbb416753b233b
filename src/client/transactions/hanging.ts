/**
 * Finds and aborts hanging transactions (KIP-664). A transaction hangs if it is open in a partition
 * but no coordinator will write a marker there. It blocks read_committed consumers and compaction.
 */
import { byTopic, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { TRANSACTIONS_TOPIC } from '#kafka/metadata'
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
  errorCodes,
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from '#kafka/protocol'
import { withRetries } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError, KafkaError } from '../errors.ts'
import { reportMissing } from '../partial.ts'
import type { OnMissing } from '../partial.ts'
import { askLeaders, findLeaders } from '../partitions.ts'
import { describeListed, describeTransaction, listTransactions } from './coordinator.ts'
import type { TransactionDescription } from './coordinator.ts'
import { seesAllTransactionalIds } from './visibility.ts'

/** Identifies an open transaction in one partition. */
interface TransactionStart extends TopicPartition {
  readonly startOffset: number
}

interface OpenTransaction extends TransactionStart {
  readonly producerId: number
  readonly producerEpoch: number
  /** From the producer's last marker; -1 if it has none. */
  readonly coordinatorEpoch: number
  /** The timestamp of the producer's last record; -1 if it has none. */
  readonly lastTimestampMs: number
}

export interface HangingTransaction extends OpenTransaction {
  /** Null if no coordinator knows the producer id. */
  readonly transactionalId: string | null
}

/**
 * Returns the hanging transactions of these partitions.
 *
 * A healthy transaction may end just before its coordinator is asked. So the leaders are asked a
 * second time, and only what is still open is reported. This needs no minimum age and no clock.
 *
 * @param onMissing is told of each partition that cannot be checked, as when the user may not read it
 * @throws KafkaError if a leader or a coordinator is unavailable
 */
export async function findHanging(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  onMissing?: OnMissing,
): Promise<HangingTransaction[]> {
  const open = await openTransactions(client, partitions, onMissing)
  if (open.length === 0) return []
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))]
  const owners = await withRetries(client, () => ownersOf(client, producerIds))
  const suspects = open.flatMap((transaction) => {
    const owner = owners.get(transaction.producerId)
    const name = partitionName(transaction)
    if (owner?.partitions.some((it) => partitionName(it) === name) === true) return []
    return [{ ...transaction, transactionalId: owner?.transactionalId ?? null }]
  })
  const affected = new Map(suspects.map((it) => [partitionName(it), it]))
  const stillOpen = new Set((await openTransactions(client, [...affected.values()])).map(nameOf))
  const hanging = suspects.filter((it) => stillOpen.has(nameOf(it)))
  // A healthy transaction whose id is hidden from the user looks like one that no coordinator knows.
  const nameless = hanging.filter(({ transactionalId }) => transactionalId === null)
  if (nameless.length === 0 || (await seesAllTransactionalIds(client))) return hanging
  for (const it of nameless) {
    const action = `tell whether the transaction in ${nameOf(it)} hangs`
    const detail = 'That needs DESCRIBE on all transactional ids.'
    const { TRANSACTIONAL_ID_AUTHORIZATION_FAILED: code } = errorCodes
    reportMissing(new KafkaError(code, action, detail), onMissing)
  }
  return hanging.filter(({ transactionalId }) => transactionalId !== null)
}

/**
 * The hanging transaction that starts here.
 *
 * @throws KafkaError INVALID_TXN_STATE if there is none
 */
export async function hangingAt(
  client: ClusterClient,
  start: TransactionStart,
): Promise<HangingTransaction> {
  const found = (await findHanging(client, [start])).find((it) => nameOf(it) === nameOf(start))
  if (found !== undefined) return found
  const action = `abort the transaction in ${nameOf(start)}`
  const detail =
    'No hanging transaction starts there. Abort a running transaction by its transactional id.'
  throw new KafkaError(errorCodes.INVALID_TXN_STATE, action, detail)
}

/**
 * Writes an abort marker for a hanging transaction, and returns that transaction.
 *
 * @throws KafkaError INVALID_TXN_STATE if none hangs there. A marker for a healthy transaction
 *   would abort it in this partition while its producer commits it in the others.
 */
export async function abortHanging(
  client: ClusterClient,
  start: TransactionStart,
): Promise<HangingTransaction> {
  const action = `abort the transaction in ${nameOf(start)}`
  const found = await hangingAt(client, start)
  const marker = {
    producerId: found.producerId,
    producerEpoch: found.producerEpoch,
    coordinatorEpoch: Math.max(found.coordinatorEpoch, 0),
    transactionResult: false,
    topics: [{ name: found.topic, partitionIndexes: [found.partition] }],
  }
  // Not retried: a second marker could abort the producer's next transaction.
  const leaders = await findLeaders(client, [found.topic])
  const leader = await client.node(leaders.get(partitionName(found)) ?? -1)
  const { markers } = await leader.send(WriteTxnMarkersRequest, WriteTxnMarkersResponse, {
    markers: [marker],
  })
  const result = markers[0]?.topics[0]?.partitions[0]
  checkError(result?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR, action)
  return found
}

function nameOf(start: TransactionStart): string {
  return `${partitionName(start)} at offset ${start.startOffset}`
}

export async function openTransactions(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  onMissing?: OnMissing,
): Promise<OpenTransaction[]> {
  const answers = await askLeaders(client, partitions, async (node, led) => {
    const { topics } = await node.send(DescribeProducersRequest, DescribeProducersResponse, {
      topics: byTopic(led).map(({ topic, items }) => ({
        name: topic,
        partitionIndexes: items.map(({ partition }) => partition),
      })),
    })
    return topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex: partition, errorCode, activeProducers }) => ({
        topic: name,
        partition,
        errorCode,
        activeProducers,
      })),
    )
  })
  return answers.flatMap(({ topic, partition, errorCode, activeProducers }) => {
    if (errorCode !== 0) {
      const action = `list the producers of ${partitionName(topic, partition)}`
      reportMissing(new KafkaError(errorCode, action), onMissing)
      return []
    }
    return activeProducers
      .filter(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0)
      .map((producer) => ({
        topic,
        partition,
        startOffset: producer.currentTxnStartOffset,
        producerId: producer.producerId,
        producerEpoch: producer.producerEpoch,
        coordinatorEpoch: producer.coordinatorEpoch,
        lastTimestampMs: producer.lastTimestamp,
      }))
  })
}

/** Returns what the coordinators know about these producers, by producer id. */
export async function ownersOf(
  client: ClusterClient,
  producerIds: readonly number[],
): Promise<Map<number, TransactionDescription>> {
  // No broker lists the ids of a coordinator that is offline or moving. They would seem to hang.
  const before = await coordinatorEpochs(client)
  const listed = await listTransactions(client, { producerIds })
  if (before === null || before !== (await coordinatorEpochs(client))) {
    const detail = `A partition of ${TRANSACTIONS_TOPIC} has no stable leader.`
    throw new KafkaError(errorCodes.COORDINATOR_NOT_AVAILABLE, 'find hanging transactions', detail)
  }
  const described = await describeListed(client, listed, () => {})
  const byId = new Map(described.map((it) => [it.transactionalId, it]))
  // An owner that is left out would make its transaction seem to hang, so it is asked for alone.
  const owners = await Promise.all(
    listed.map(async ({ transactionalId: id }) => byId.get(id) ?? describeTransaction(client, id)),
  )
  return new Map(owners.map((owner) => [owner.producerId, owner]))
}

/** The sum of the state topic's leader epochs, which grows with each move; null if a leader is missing. */
async function coordinatorEpochs(client: ClusterClient): Promise<number | null> {
  const { topics } = await client.metadata([TRANSACTIONS_TOPIC])
  const partitions = topics.flatMap((topic) => topic.partitions)
  if (partitions.some(({ leaderId }) => leaderId < 0)) return null
  return partitions.reduce((sum, { leaderEpoch }) => sum + leaderEpoch, 0)
}
