/**
 * Each node of a Highwater cluster is killed and returns as Apache Kafka, and then the other way
 * round. Leaders and coordinators move with them. The Java copier (transaction protocol 2) and
 * librdkafka (protocol 1, with a compacted topic) run all the time.
 */
import { installConfluentKafka } from '../../clients/install.ts'
import { firstSeed } from '../../harness/depth.ts'
import { eventually } from '../../harness/eventually.ts'
import { required } from '../../harness/install.ts'
import { eagerCleaning, fewCoordinators } from '../../harness/transactions.ts'
import { transactionLoad } from '../../soak/transactions.ts'
import { wellReplicated } from '../cluster/moves.ts'
import { changingNodes } from '../mixed/changing-nodes.ts'
import { Tools } from '../tools/tools.ts'
import { copyDuring } from './copier.ts'

const SETTINGS = {
  ...eagerCleaning,
  ...fewCoordinators,
}
const ELECT_ALL = ['--election-type', 'preferred', '--all-topic-partitions']

export async function checkMixedCluster(): Promise<string> {
  const python = await required(installConfluentKafka())
  const nodes = await changingNodes(SETTINGS)
  await Promise.all(nodes.map((node) => node.start()))
  const tools = new Tools(nodes.map(({ bootstrap }) => bootstrap).join(','))
  const load = transactionLoad(python, tools.bootstrap, { rate: 200, seed: firstSeed })
  try {
    await load.nextAck()
    const note = await copyDuring(tools, async (progress) => {
      await progress()
      for (const node of [...nodes, ...nodes]) {
        await node.kill()
        node.change()
        await node.start()
        await wellReplicated(tools)
        await eventually('preferred leaders', () => tools.run('elections', ELECT_ALL))
        await progress()
        await load.nextAck()
        await load.verify('verify')
      }
    })
    return `Java: ${note}; librdkafka: ${(await load.verify('finish')).acknowledged}`
  } finally {
    await load.stop()
    await Promise.all(nodes.map((node) => node.kill()))
  }
}
