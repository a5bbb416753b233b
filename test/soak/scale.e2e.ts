/**
 * Many partitions, commits and clients. The nodes get long timeouts, so a busy machine causes no
 * election. The programs run with the default timeouts.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { longTimeouts as settings } from '../harness/long-timeouts.ts'
import { crowdOfEveryApi } from './crowd.ts'
import { manyCommits } from './many-commits.ts'
import { manyPartitions } from './many-partitions.ts'

test('a thousand partitions are created and written without an election, and a killed node rejoins all', ({
  annotate,
}) =>
  manyPartitions({ topics: 20, partitions: 50, written: 20, restarts: true, settings }, annotate))

test('compaction keeps committed offsets small, and the next coordinator has the last ones', ({
  annotate,
}) => manyCommits(400_000, annotate, settings))

test('for every API, a crowd of clients is answered within the memory that the manual states', ({
  annotate,
}) => {
  const sizes = {
    topics: 40,
    partitionsPerTopic: 100,
    ownTopics: 1,
    fetchedTopics: 10,
    groups: 4_000,
  }
  return crowdOfEveryApi({ ...sizes, clients: 1_000, variants: 50 }, annotate)
})
