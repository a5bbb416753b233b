import { DeleteRecordsRequest, DeleteRecordsResponse, errorCodes } from '#kafka/protocol'
import type { Target } from '../incarnation.ts'
import { checkExcuse, defineOperation } from '../operation.ts'
import { isStillThere, pickPartition } from '../producing.ts'

interface Input extends Target {
  readonly offset: number
  /**
   * Call it once the request can no longer take effect, not even on a later topic with the same
   * name.
   */
  readonly over: () => void
}

/** Raises the log start offset. Once that is acknowledged, it must never fall. */
export const deleteRecords = defineOperation({
  name: 'delete records',
  weight: 0.7,
  request: DeleteRecordsRequest,
  response: DeleteRecordsResponse,
  sample({ shadow, prng }): Input | null {
    const target = pickPartition(shadow, prng)
    // The request names the topic, so avoid one that may be deleted and recreated meanwhile.
    if (target === null || target.topic.mayBeGone || target.partition.ackedEnd === 0) return null
    const { partition } = target
    const offset = prng.int(0, partition.ackedEnd)
    partition.mayDelete(offset)
    return { ...target, offset, over: shadow.deletes(target.topic.name, offset) }
  },
  build: ({ topic, index, offset }) => ({
    timeoutMs: 10_000,
    topics: [{ name: topic.name, partitions: [{ partitionIndex: index, offset }] }],
  }),
  predict(shadow, input, reply) {
    const { topic, partition, offset, over } = input
    if (reply.kind !== 'unsure') over()
    if (reply.kind !== 'answer' || !isStillThere(input)) return
    const { errorCode = errorCodes.UNKNOWN_SERVER_ERROR, lowWatermark = -1 } =
      reply.answer.topics[0]?.partitions[0] ?? {}
    if (errorCode === errorCodes.OFFSET_OUT_OF_RANGE && shadow.mayFailStorage) return
    if (errorCode !== 0) {
      checkExcuse(shadow, topic, 'DeleteRecords', errorCode)
      return
    }
    if (lowWatermark < offset) {
      partition.fail('undeleted', `deleted was up to ${offset}, the answer says ${lowWatermark}`)
    }
    partition.startMin = Math.max(partition.startMin, offset)
  },
})
