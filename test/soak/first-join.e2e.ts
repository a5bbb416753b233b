/**
 * A kafkajs consumer joins and reads on its first try. It races with the loading of the offsets, so
 * each new node is a new chance to lose.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { firstJoinOnCluster, firstJoinOnNode } from './first-join.ts'

for (let round = 1; round <= 8; round++)
  test(`first join: new single node ${round}`, firstJoinOnNode)

for (const round of [1, 2]) test(`first join: new cluster of three ${round}`, firstJoinOnCluster)
