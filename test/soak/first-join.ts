/**
 * The first consumer of a new node or cluster makes it create and load `__consumer_offsets`. A
 * kafkajs consumer with default settings must join and read on its first try: it crashes when
 * JoinGroup gets COORDINATOR_LOAD_IN_PROGRESS.
 *
 *     node test/soak/first-join.ts [--nodes 20] [--clusters 5]
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import kafkajs from 'kafkajs'
import type { LogEntry } from 'kafkajs'

import { HighwaterCluster } from '../harness/cluster.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'
import { eventually } from '../harness/eventually.ts'
import { countOf, numberFlag } from './flags.ts'

const TOPIC = 'orders'
const VALUE = 'first'
const READ_TIMEOUT_MS = 60_000
/** How kafkajs words COORDINATOR_LOAD_IN_PROGRESS in its log. */
const LOADING = /coordinator is loading/i

/** Starts a single node with default settings, and throws unless its first consumer has no trouble. */
export async function firstJoinOnNode(): Promise<void> {
  const [port] = await freePorts(1)
  const folder = temporaryFolder('first-join')
  const [file, logDir] = [join(folder, 'server.properties'), join(folder, 'data')]
  const bootstrap = `127.0.0.1:${port}`
  writeFileSync(file, `listeners=PLAINTEXT://${bootstrap}\nlog.dirs=${logDir}\n`)
  await readOnFirstTry(await HighwaterNode.create({ config: { file, bootstrap, logDir } }))
}

/** The same for a cluster of three nodes. */
export async function firstJoinOnCluster(): Promise<void> {
  await readOnFirstTry(await HighwaterCluster.create())
}

async function readOnFirstTry(target: HighwaterNode | HighwaterCluster): Promise<void> {
  const troubles: string[] = []
  const values: string[] = []
  const log = ({ log: { message, error } }: LogEntry): void => {
    if (LOADING.test(String(error))) troubles.push(`${message}: COORDINATOR_LOAD_IN_PROGRESS`)
  }
  // Only logging differs from the defaults: kafkajs logs some refusals only when debugging.
  const logging = { logLevel: kafkajs.logLevel.DEBUG, logCreator: () => log }
  const kafka = new kafkajs.Kafka({ brokers: target.bootstrap.split(','), ...logging })
  const producer = kafka.producer()
  const consumer = kafka.consumer({ groupId: 'first' })
  consumer.on(consumer.events.CRASH, ({ payload }) => troubles.push(`crash: ${payload.error}`))
  await target.start()
  try {
    await producer.connect()
    await producer.send({ topic: TOPIC, messages: [{ value: VALUE }] })
    await consumer.connect()
    await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
    await consumer.run({
      eachMessage: ({ message }) => Promise.resolve(void values.push(String(message.value))),
    })
    await eventually('the first record', () => troubles[0] ?? values[0], READ_TIMEOUT_MS)
    // The consumer stops when its Fetch returns, which a record does sooner than its timeout.
    await Promise.all([consumer.stop(), producer.send({ topic: TOPIC, messages: [{ value: '' }] })])
  } finally {
    await Promise.all([consumer.disconnect(), producer.disconnect()])
    await target.stop()
  }
  if (troubles.length > 0 || values[0] !== VALUE) {
    throw new Error(`The first consumer read [${values.join(', ')}] after: ${troubles.join('; ')}`)
  }
}

if (import.meta.main) {
  const { values } = parseArgs({ options: { nodes: numberFlag(20), clusters: numberFlag(5) } })
  for (let round = 1; round <= countOf(values, 'nodes', 0); round++) {
    await firstJoinOnNode()
    console.log(`new single node ${round}: joined and read on the first try`)
  }
  for (let round = 1; round <= countOf(values, 'clusters', 0); round++) {
    await firstJoinOnCluster()
    console.log(`new cluster of three ${round}: joined and read on the first try`)
  }
}
