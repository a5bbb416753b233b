/**
 * The short form of `test/soak/first-join.ts`.
 *
 * @module-tag ci
 */
import { describe, test } from 'vitest'
import { firstJoinOnCluster, firstJoinOnNode } from '../soak/first-join.ts'

describe.concurrent('a kafkajs consumer with default settings', () => {
  test('joins a new single node and reads on its first try', firstJoinOnNode)
  test(
    'joins a new cluster of three and reads on its first try',
    { tags: 'long' },
    firstJoinOnCluster,
  )
})
