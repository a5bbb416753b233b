/**
 * Reassignments between brokers of both kinds. Apache Kafka's brokers do not flush for a move, and
 * its controller does not wait for that.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { testsApache } from '../../harness/broker.ts'
import { TestClient } from '../../harness/client.ts'
import { checkEveryMove } from '../../harness/moves.ts'
import { asHighwater, nodesWithOneController } from './one-controller.ts'

if (!testsApache) {
  test.for([
    ['Apache Kafka', 1],
    ['Highwater', 3],
  ] as const)(
    'moves to and from Apache Kafka end under a controller of %s',
    async ([, apacheId]) => {
      const formatted = await nodesWithOneController()
      const nodes = await Promise.all(
        formatted.map(async (node, index) => (index + 1 === apacheId ? node : asHighwater(node))),
      )
      for (const node of nodes) await node.start()
      const client = new TestClient(formatted[0].bootstrap)
      try {
        await checkEveryMove(client)
      } finally {
        await client.close()
        await Promise.all(nodes.map((node) => node.kill()))
      }
    },
  )
}
