/** A transactional producer that never rests. */
import * as api from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { withRetries } from '../../../client/backoff.ts'

export interface Busy {
  readonly transactionalId: string
  readonly topic: string
  readonly partition: number
  readonly version: 1 | 2
  /** Called after each commit. Returns whether to go on. */
  readonly onCommit: (tookMs: number) => boolean
}

/** Each transaction has one record, and appends Ongoing, Prepare and Complete to the state log. */
export async function runTransactions(client: ClusterClient, busy: Busy): Promise<void> {
  const { transactionalId, topic, partition, version } = busy
  const { clock } = client.io
  const init = { transactionalId, transactionTimeoutMs: 60_000 }
  let { producerId, producerEpoch } = await withRetries(client, async () => {
    const node = await client.transactionCoordinator(transactionalId)
    const answer = await node.send(api.InitProducerIdRequest, api.InitProducerIdResponse, init)
    checkError(answer.errorCode, 'start')
    return answer
  })
  const coordinator = await client.transactionCoordinator(transactionalId)
  const leader = await client.node(
    (await client.topic(topic)).partitions[partition]?.leaderId ?? -1,
  )
  for (let count = 0, goesOn = true; goesOn; count++) {
    const startMs = clock.monotonicMs()
    if (version === 1) {
      await coordinator.send(
        api.AddPartitionsToTxnRequest,
        api.AddPartitionsToTxnResponse,
        {
          v3AndBelowTransactionalId: transactionalId,
          v3AndBelowProducerId: producerId,
          v3AndBelowProducerEpoch: producerEpoch,
          v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
        },
        { version: 3 },
      )
    }
    const producer = { producerId, producerEpoch }
    const records = buildBatch([{ key: null, value: Buffer.from('x') }], {
      ...producer,
      baseSequence: version === 1 ? count : 0,
      transactional: true,
      timestampMs: clock.wallMs(),
    })
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }]
    await withRetries(client, async () => {
      const { responses } = await leader.send(
        api.ProduceRequest,
        api.ProduceResponse,
        { transactionalId, acks: -1, timeoutMs: 10_000, topicData },
        { version: version === 1 ? 11 : 12 },
      )
      checkError(responses[0]?.partitionResponses[0]?.errorCode ?? -1, 'produce')
    })
    const ended = await coordinator.send(
      api.EndTxnRequest,
      api.EndTxnResponse,
      { transactionalId, ...producer, committed: true },
      { version: version === 1 ? 4 : 5 },
    )
    checkError(ended.errorCode, 'commit')
    if (version === 2) ({ producerId, producerEpoch } = ended)
    goesOn = busy.onCommit(clock.monotonicMs() - startMs)
  }
}
