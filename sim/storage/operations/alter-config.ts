import {
  errorCodes,
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '#kafka/protocol'
import type { Incarnation } from '../incarnation.ts'
import { checkExcuse, defineOperation } from '../operation.ts'

const TOPIC = 2
const SET = 0

interface Input {
  readonly topic: Incarnation
  readonly name: string
  readonly value: string
  /** Call it once the request can no longer take effect later. */
  readonly over: () => void
}

/**
 * Changes how a topic rolls, indexes and retains. The flush settings stay, because the checks
 * depend on them.
 */
export const alterConfig = defineOperation({
  name: 'alter config',
  weight: 0.7,
  request: IncrementalAlterConfigsRequest,
  response: IncrementalAlterConfigsResponse,
  sample({ shadow, prng }): Input | null {
    const topics = shadow.present()
    if (topics.length === 0) return null
    const topic = prng.pick(topics)
    const [name, value] = prng.pick([
      ['segment.ms', prng.pick(['50', '600000'])],
      ['index.interval.bytes', prng.pick(['0', '4096'])],
      ['retention.bytes', prng.pick(['0', '5000', '-1'])],
      ['message.timestamp.type', prng.pick(['CreateTime', 'LogAppendTime'])],
    ] as const)
    // Retention may delete records as soon as the request is sent.
    if (name === 'retention.bytes') {
      for (const partition of topic.partitions) partition.mayDelete(Infinity)
    }
    // The request names the topic, so it may hit a later topic with the same name.
    const over = name === 'retention.bytes' ? shadow.deletes(topic.name, Infinity) : () => {}
    return { topic, name, value, over }
  },
  build: ({ topic, name, value }) => ({
    validateOnly: false,
    resources: [
      {
        resourceType: TOPIC,
        resourceName: topic.name,
        configs: [{ name, configOperation: SET, value }],
      },
    ],
  }),
  predict(shadow, { topic, name, value, over }, reply) {
    if (reply.kind !== 'unsure') over()
    if (reply.kind !== 'answer' || topic.mayBeGone) return
    const { errorCode = errorCodes.UNKNOWN_SERVER_ERROR } = reply.answer.responses[0] ?? {}
    if (errorCode === 0) topic.configs.set(name, value)
    else checkExcuse(shadow, topic, 'IncrementalAlterConfigs', errorCode)
  },
})
