/**
 * A store on three nodes of Apache Kafka, whose leaders and instances are killed and paused.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { firstSeed as seed } from '../../harness/depth.ts'
import { replicatedLog } from '../../soak/replicated-log.ts'
import { storeTopics } from '../../soak/store-topics.ts'

test('three instances of a store are linearizable, and each done books once', ({ annotate }) =>
  replicatedLog(
    { operations: 3_000, rounds: 1, subject: 'store', brokers: 'apache', processes: 3, seed },
    annotate,
  ))

test('three instances count from topic to topic, and publish each count once', ({ annotate }) =>
  storeTopics(
    { rounds: 1, rate: 300, consumers: ['librdkafka', 'java'], brokers: 'apache', seed },
    annotate,
  ))
