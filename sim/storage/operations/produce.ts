import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { encodeBatch } from '../batch.ts'
import type { Target } from '../incarnation.ts'
import { defineOperation } from '../operation.ts'
import type { BatchShadow } from '../partition-shadow.ts'
import { enterProduced, isStillThere, pickPartition, sampleBatch } from '../producing.ts'

interface Input extends Target {
  readonly batch: BatchShadow
  readonly acks: number
}

/**
 * Sends one batch without retries. If no response comes, the batch may or may not be in the log.
 */
export const produce = defineOperation({
  name: 'produce',
  weight: 6,
  request: ProduceRequest,
  response: ProduceResponse,
  sample({ shadow, prng, client }): Input | null {
    const target = pickPartition(shadow, prng)
    if (target === null) return null
    const sent = sampleBatch(shadow, prng, client.process.io.clock.wallMs(), null, -1)
    return { ...target, batch: target.partition.sending(sent), acks: prng.pick([-1, -1, 1]) }
  },
  build: ({ topic, index, batch, acks }) => ({
    acks,
    timeoutMs: 10_000,
    topicData: [
      {
        name: topic.name,
        topicId: topic.id,
        partitionData: [{ index, records: encodeBatch(batch.sent) }],
      },
    ],
  }),
  predict(shadow, input, reply) {
    if (reply.kind === 'notSent') input.batch.fate = 'refused'
    if (reply.kind === 'answer' && isStillThere(input)) {
      enterProduced(shadow, input, input.batch, reply.answer)
    }
  },
})
