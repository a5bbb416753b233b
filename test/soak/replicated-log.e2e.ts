/**
 * The replicated log before Porcupine. Its short form is the simulator's profile `replicated`.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { firstSeed as seed } from '../harness/depth.ts'
import { replicatedLog } from './replicated-log.ts'

test('100,000 operations of five processes on a replicated log are linearizable', ({ annotate }) =>
  replicatedLog(
    { operations: 100_000, rounds: 1, subject: 'machine', brokers: 'highwater', seed },
    annotate,
  ))

test('operations on a replicated log are linearizable on Apache Kafka too', ({ annotate }) =>
  replicatedLog(
    { operations: 3_000, rounds: 1, subject: 'machine', brokers: 'apache', seed },
    annotate,
  ))

test('30,000 operations of five processes on a store are linearizable', ({ annotate }) =>
  replicatedLog(
    { operations: 30_000, rounds: 1, subject: 'store', brokers: 'highwater', seed },
    annotate,
  ))
