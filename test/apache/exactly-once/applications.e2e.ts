/**
 * Kafka Streams and Connect, while they and the nodes of a cluster are killed.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { onCluster } from './common.ts'
import { checkConnect } from './connect.ts'
import { checkStreams } from './streams.ts'

test('StreamsSmokeTest with exactly_once_v2 under kills', () => onCluster(checkStreams))

test('Connect with an exactly-once source under kills', async ({ annotate }) => {
  await annotate(await onCluster(checkConnect))
})
