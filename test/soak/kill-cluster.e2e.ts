/**
 * One node of three is killed, stopped or cut off, under load from librdkafka.
 *
 * @module-tag long
 */
import { describe, test } from 'vitest'

import { firstSeed as seed } from '../harness/depth.ts'
import { killCluster } from './kill-cluster.ts'

const options = { rounds: 2, rate: 300, seed }

describe('rounds of kill -9', () => {
  for (const what of ['leader', 'follower', 'controller'] as const) {
    test(`of the ${what} of three`, ({ annotate }) =>
      killCluster({ ...options, what, how: 'kill' }, annotate))
  }
})

describe.concurrent('rounds of a silence', () => {
  test('SIGSTOP of the leader of three', ({ annotate }) =>
    killCluster({ ...options, what: 'leader', how: 'pause' }, annotate))

  test('a network cut of any node of three', ({ annotate }) =>
    killCluster({ ...options, what: 'any', how: 'cut' }, annotate))

  test('a one-way cut of the leader of three', ({ annotate }) =>
    killCluster({ ...options, what: 'leader', how: 'half' }, annotate))
})
