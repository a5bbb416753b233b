/** A store counts from topic to topic, under faults. `test/apache/cluster/store.e2e.ts` has it on Apache Kafka. */
import { test } from 'vitest'

import { firstSeed as seed } from '../harness/depth.ts'
import { storeTopics } from './store-topics.ts'

const options = { brokers: 'highwater', rounds: 1, rate: 300, seed } as const

test('a store publishes each count once through a power cut of all nodes', ({ annotate }) =>
  storeTopics({ ...options, consumers: ['librdkafka'], only: /power cut/ }, annotate))

test(
  'a store publishes each count once through kills and pauses, and loses none in a restore',
  { tags: 'long' },
  ({ annotate }) => storeTopics({ ...options, consumers: ['librdkafka', 'java'] }, annotate),
)

test(
  'a store skips no record after power cuts that take the end of its input',
  { tags: 'long' },
  ({ annotate }) =>
    storeTopics(
      {
        ...options,
        consumers: ['librdkafka', 'java'],
        mode: 'page-cache',
        only: /power cut/,
        rounds: 5,
      },
      annotate,
    ),
)
