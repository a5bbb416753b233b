/**
 * A store on three nodes of Apache Kafka, whose leaders and instances are killed and paused.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { firstSeed as seed } from '../../harness/depth.ts'
import { replicatedLog } from '../../soak/replicated-log.ts'

test('three instances of a store are linearizable, and each done books once', ({ annotate }) =>
  replicatedLog(
    { operations: 3_000, rounds: 1, subject: 'store', brokers: 'apache', processes: 3, seed },
    annotate,
  ))
