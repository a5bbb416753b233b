/** An application of which every node of the cluster is restarted and killed in turn: nothing reaches it. */
import type { Suite } from '../../harness/suite.ts'
import { Application } from './application.ts'
import { wellReplicated } from './moves.ts'
import { restart, type Cluster, type Node } from './nodes.ts'
import type { Tools } from '../tools/tools.ts'

const TOPIC = 'survivor'
const PARTITIONS = 6
const IN_TURN_MS = 400_000

/** Runs the checks. */
export async function survivalCheck(suite: Suite, cluster: Cluster, tools: Tools): Promise<void> {
  const create = ['--create', '--topic', TOPIC, '--partitions', String(PARTITIONS)]
  const created = await suite.attempt('a topic of three replicas', async () => {
    await tools.run('topics', [...create, '--replication-factor', '3'])
  })
  if (!created) return
  const application = new Application(tools, {
    topic: TOPIC,
    partitions: PARTITIONS,
    recordsPerSecond: 600,
    valueBytes: 8,
  })
  const inTurn = async (down: (node: Node) => Promise<void>): Promise<void> => {
    await application.flows()
    for (const node of cluster.nodes) {
      await down(node)
      await application.flows()
      await restart(node)
      await wellReplicated(tools)
    }
  }
  const rolling = 'Java producer and group: a rolling restart'
  await suite.check(rolling, () => inTurn((node) => node.stop()), IN_TURN_MS)
  const killing = 'Java producer and group: kill -9 of each node'
  await suite.check(killing, () => inTurn((node) => node.kill()), IN_TURN_MS)
  const whole = 'no error reached the application, every record once and in order'
  await suite.check(whole, async () => suite.note(await application.finish()))
  await application.stop()
}
