/** What each version of Produce and TxnOffsetCommit gets for a coordinator's answer. */
import { describe, expect, test } from 'vitest'
import { TimeSliceScheduler } from '#foundation/io'
import type { Draft } from '#kafka/codec'
import { emptyImage } from '#kafka/metadata'
import { errorCodes, errorName } from '#kafka/protocol'
import type { TxnOffsetCommitResponse } from '#kafka/protocol'
import { buildBatch, readBatchHeader } from '#kafka/records'
import { RpcError } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'
import { TransactionVerifier } from '#broker/partition-leader'
import type { Partition } from '#broker/replication'
import type { RequestContext } from './handler.ts'
import { offsetHandlers } from './handlers/offsets.ts'
import { verifyProduce } from './produce-verification.ts'
import type { Broker } from './services.ts'

/** An error's name, or a connection that breaks. */
type Reply = keyof typeof errorCodes | 'no answer'

const PRODUCER = { transactionalId: 'a', producerId: 7, producerEpoch: 0 }

/** Node 1 leads partition 0 of `topic`. Node 2 coordinates, and repeats its last reply. */
function leaderOf(topic: string, apiVersion: number, replies: readonly Reply[]) {
  const asked = { count: 0, nowMs: 0 }
  const clock = {
    monotonicMs: () => asked.nowMs,
    wallMs: () => 0,
    soon: setImmediate,
    after(delayMs: number, run: () => void) {
      asked.nowMs += delayMs
      setImmediate(run)
      return { cancel: () => {} }
    },
  }
  const send = (): Promise<unknown> => {
    const reply = replies[asked.count++] ?? replies.at(-1) ?? 'NONE'
    if (reply === 'no answer') return Promise.reject(new RpcError('CLOSED', 'closed'))
    const resultsByPartition = [{ partitionIndex: 0, partitionErrorCode: errorCodes[reply] }]
    const topicResults = [{ name: topic, resultsByPartition }]
    return Promise.resolve({ resultsByTransaction: [{ ...PRODUCER, topicResults }] })
  }
  const connection = { send, onClosed: () => {}, close: () => {} } as unknown as NodeConnection
  const partition = {
    topic,
    index: 0,
    isUsable: true,
    leader: {},
    replica: { name: `${topic}-0` },
    log: { producer: () => null },
  } as unknown as Partition
  const settings = new Map<string, unknown>([
    ['transaction.partition.verification.enable', true],
    ['add.partitions.to.txn.retry.backoff.ms', 20],
    ['add.partitions.to.txn.retry.backoff.max.ms', 100],
  ])
  const partitionFor = (): number => 0
  const loading = [{ partitions: [{ errorCode: errorCodes.COORDINATOR_LOAD_IN_PROGRESS }] }]
  const byName = (name: string) => ({ partitions: [{ leader: name === topic ? 1 : 2 }] })
  const node = {
    nodeId: 1,
    io: { clock },
    brokerSettings: () => settings,
    image: () => ({ topics: { byName } }),
    partitions: { get: () => partition },
    transactions: { partitionFor },
    groups: {
      partitionFor,
      options: { topics: () => emptyImage.topics },
      shardStateIfConfirmedLeader: () => ({ offsets: { committed: new Map() } }),
      submit: () => Promise.resolve({ topics: loading }),
    },
  } as unknown as Broker
  const verifier = new TransactionVerifier(node, node.transactions, () =>
    Promise.resolve(connection),
  )
  const broker = { ...node, transactionVerifier: verifier }
  const context = {
    apiVersion,
    scheduler: new TimeSliceScheduler(clock, 'requests'),
  } as unknown as RequestContext
  return { broker, partition, context, asked }
}

/** The error's name, and how often the leader has asked the coordinator. */
async function produce(apiVersion: number, ...replies: Reply[]): Promise<[string, number]> {
  const { broker, partition, context, asked } = leaderOf('t', apiVersion, replies)
  const records = buildBatch([{ key: null, value: null, timestampMs: 1 }], {
    ...PRODUCER,
    baseSequence: 0,
    transactional: true,
  })
  const topicData = [{ name: 't', topicId: '', partitionData: [{ index: 0, records }] }]
  let errorCode = -1
  await verifyProduce(broker, PRODUCER.transactionalId, topicData, context, (check) => {
    errorCode = check(partition, readBatchHeader(records, 0))?.errorCode ?? 0
    return Promise.resolve()
  })
  return [errorName(errorCode), asked.count]
}

async function commit(apiVersion: number, reply: Reply): Promise<[string, number]> {
  const { broker, context, asked } = leaderOf('__consumer_offsets', apiVersion, [reply])
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0 }] }]
  const request = { ...PRODUCER, groupId: 'g', topics }
  const handler = offsetHandlers.find(({ api }) => api.name === 'TxnOffsetCommit')
  const answer = await handler?.handle(broker, request, context)
  const [topic] = (answer as Draft<typeof TxnOffsetCommitResponse>).topics
  return [errorName(topic?.partitions[0]?.errorCode ?? -1), asked.count]
}

describe('Produce', () => {
  test.each<[Reply, number, string, number]>([
    ['CONCURRENT_TRANSACTIONS', 11, 'NOT_ENOUGH_REPLICAS', 1],
    ['CONCURRENT_TRANSACTIONS', 12, 'CONCURRENT_TRANSACTIONS', 6],
    ['COORDINATOR_LOAD_IN_PROGRESS', 12, 'NOT_ENOUGH_REPLICAS', 1],
    ['COORDINATOR_NOT_AVAILABLE', 12, 'NOT_ENOUGH_REPLICAS', 1],
    ['NOT_COORDINATOR', 12, 'NOT_ENOUGH_REPLICAS', 1],
    ['no answer', 12, 'NOT_ENOUGH_REPLICAS', 1],
    ['PRODUCER_FENCED', 12, 'INVALID_PRODUCER_EPOCH', 1],
    ['TRANSACTION_ABORTABLE', 10, 'INVALID_TXN_STATE', 1],
    ['TRANSACTION_ABORTABLE', 11, 'TRANSACTION_ABORTABLE', 1],
  ])('after %s, version %i gets %s from %i calls', async (reply, version, ...expected) => {
    expect(await produce(version, reply)).toEqual(expected)
  })

  test('succeeds if the previous transaction completes during the retries', async () => {
    expect(await produce(12, 'CONCURRENT_TRANSACTIONS', 'NONE')).toEqual(['NONE', 2])
  })
})

describe('TxnOffsetCommit', () => {
  test.each<[Reply, number, string]>([
    ['CONCURRENT_TRANSACTIONS', 4, 'CONCURRENT_TRANSACTIONS'],
    ['CONCURRENT_TRANSACTIONS', 5, 'CONCURRENT_TRANSACTIONS'],
    ['COORDINATOR_LOAD_IN_PROGRESS', 1, 'COORDINATOR_NOT_AVAILABLE'],
    ['COORDINATOR_LOAD_IN_PROGRESS', 2, 'COORDINATOR_LOAD_IN_PROGRESS'],
    ['COORDINATOR_NOT_AVAILABLE', 5, 'COORDINATOR_NOT_AVAILABLE'],
    ['NOT_COORDINATOR', 5, 'NOT_COORDINATOR'],
    ['no answer', 1, 'COORDINATOR_NOT_AVAILABLE'],
    ['no answer', 2, 'COORDINATOR_LOAD_IN_PROGRESS'],
    ['TRANSACTION_ABORTABLE', 3, 'INVALID_TXN_STATE'],
    ['TRANSACTION_ABORTABLE', 4, 'TRANSACTION_ABORTABLE'],
  ])('after %s, version %i gets %s without a retry', async (reply, version, expected) => {
    expect(await commit(version, reply)).toEqual([expected, 1])
  })

  test("version 1 does not hear that the group's own coordinator is loading", async () => {
    expect(await commit(1, 'NONE')).toEqual(['COORDINATOR_NOT_AVAILABLE', 1])
    expect(await commit(2, 'NONE')).toEqual(['COORDINATOR_LOAD_IN_PROGRESS', 1])
  })
})
