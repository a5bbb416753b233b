/**
 * Three nodes judged by Apache Kafka: by its tools, by an application of its Java client over
 * restarts and kills, and by its readers of the files that the nodes leave behind.
 */
import { afterAll, beforeAll, describe, test } from 'vitest'

import { newCluster } from '../brokers.ts'
import { step } from '../step.ts'
import { Tools } from '../tools/tools.ts'
import { adminTests, writeReplicated } from './admin.ts'
import { checkFiles } from './files.ts'
import { movingTests } from './moves.ts'
import { checkSurvival, writeHistory } from './survival.ts'

/** The tools expect leaders to stay, so a node that is slow must not pass for dead. */
const PATIENT = {
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '30000',
  'controller.quorum.fetch.timeout.ms': '30000',
  'replica.lag.time.max.ms': '60000',
}

describe('the tools', async () => {
  const cluster = await newCluster(PATIENT)
  const tools = new Tools(cluster.bootstrap)
  beforeAll(async () => {
    await cluster.start()
    await writeReplicated(tools)
  })
  afterAll(() => cluster.stop())

  adminTests(tools)
  movingTests(cluster, tools)
})

test(
  'an application outlives restarts and kills, and Apache Kafka reads the files',
  { tags: 'long' },
  async ({ annotate }) => {
    const cluster = await newCluster({
      'metadata.log.max.record.bytes.between.snapshots': '20000',
    })
    const tools = new Tools(cluster.bootstrap)
    await step('three nodes start', () => cluster.start())
    await step('topics, configs and replicas change', () => writeHistory(tools))
    await annotate(await checkSurvival(cluster, tools))
    await step('three nodes stop cleanly', () => cluster.stop())
    await checkFiles(cluster)
  },
)
