/** An application of which every node of the cluster is restarted and killed in turn: nothing reaches it. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { byDepth, isLong } from '../../harness/depth.ts'
import { eventually } from '../../harness/eventually.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { step } from '../step.ts'
import { Application } from './application.ts'
import { wellReplicated } from './moves.ts'
import { restart, type Cluster, type Node } from './nodes.ts'
import type { ToolName, Tools } from '../tools/tools.ts'

const TOPIC = 'survivor'
const PARTITIONS = 6

/** Leaves in the metadata log what the admin tools write: more partitions, configs, a move and a deletion. */
export async function writeHistory(tools: Tools): Promise<void> {
  const run = (tool: ToolName, words: string) => tools.run(tool, words.split(' '))
  await run('topics', '--create --topic moved --replica-assignment 1:2')
  await run('topics', '--create --topic replicated --partitions 3 --replication-factor 3')
  await run('topics', '--create --topic deleted')
  await run(
    'producerPerformance',
    '--topic moved --num-records 3000 --record-size 500 --throughput -1',
  )
  await run('topics', '--alter --topic replicated --partitions 6')
  await run('configs', '--alter --broker-defaults --add-config message.max.bytes=1234567')
  await run('topics', '--delete --topic deleted')
  const file = join(temporaryFolder('reassignment'), 'plan.json')
  const partitions = [{ topic: 'moved', partition: 0, replicas: [2, 3] }]
  writeFileSync(file, JSON.stringify({ version: 1, partitions }))
  const plan = ['--reassignment-json-file', file]
  await tools.run('reassignments', [...plan, '--execute', '--throttle', '50000000'])
  await eventually('the end of the move', async () => {
    const said = await tools.run('reassignments', [...plan, '--verify'])
    return said.includes('is completed.') || undefined
  })
}

/** Returns a note on what the application has written. */
export async function checkSurvival(cluster: Cluster, tools: Tools): Promise<string> {
  const create = ['--create', '--topic', TOPIC, '--partitions', String(PARTITIONS)]
  await tools.run('topics', [...create, '--replication-factor', '3'])
  const application = new Application(tools, {
    topic: TOPIC,
    partitions: PARTITIONS,
    recordsPerSecond: byDepth(60, 60, 600),
    valueBytes: 8,
  })
  const inTurn = async (
    nodes: readonly Node[],
    down: (node: Node) => Promise<void>,
  ): Promise<void> => {
    await application.flows()
    for (const node of nodes) {
      await down(node)
      await application.flows()
      await restart(node)
      await wellReplicated(tools)
    }
  }
  const { nodes } = cluster
  try {
    await step('Java producer and group: a rolling restart', () =>
      inTurn(isLong ? nodes : nodes.slice(0, 1), (node) => node.stop()),
    )
    await step('Java producer and group: kill -9 of each node', () =>
      inTurn(isLong ? nodes : nodes.slice(1, 2), (node) => node.kill()),
    )
    return await step('no error reached the application, every record once and in order', () =>
      application.finish(),
    )
  } finally {
    await application.stop()
  }
}
