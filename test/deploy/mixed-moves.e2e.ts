/**
 * Reassignments in the middle of a rolling upgrade. Brokers of 0.4 do not flush for a move, and its
 * controller does not wait for that.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { TestClient } from '../harness/client.ts'
import { MAIN } from '../harness/command.ts'
import { required } from '../harness/install.ts'
import { checkEveryMove } from '../harness/moves.ts'
import { installCommit, startEarlier } from './earlier-version.ts'

const COMMIT = '31dded0b'

test.for([
  ['this version', [1, 2]],
  [COMMIT, [2, 3]],
] as const)(
  `moves to and from brokers of ${COMMIT} end under a controller of %s`,
  async ([, upgraded]) => {
    const [earlier = ''] = await required(installCommit(COMMIT))
    const cluster = await startEarlier(earlier, 3, {}, withOneController)
    const client = new TestClient(cluster.bootstrap)
    try {
      for (const node of upgraded.map((id) => cluster.node(id))) {
        await node.stop()
        node.launch(MAIN)
        await node.ready()
      }
      await checkEveryMove(client)
    } finally {
      await client.close()
      await Promise.all(cluster.nodes.map((node) => node.kill()))
    }
  },
)

/** Only node 1 votes, so the test knows the version of the active controller. */
function withOneController(id: number, planned: ReadonlyMap<string, string>) {
  const firstOf = (key: string): string => planned.get(key)?.split(',')[0] ?? ''
  return {
    'controller.quorum.voters': firstOf('controller.quorum.voters'),
    ...(id > 1 && { 'process.roles': 'broker', listeners: firstOf('listeners') }),
  }
}
