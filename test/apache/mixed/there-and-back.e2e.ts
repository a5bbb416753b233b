/**
 * Three Highwater nodes become Apache Kafka one by one, each on its own directory and with its own server.properties, and then Highwater again. An application
 * writes and reads all the while, and each node has to catch up with several MiB for every partition: more than fits into one answer.
 */
import { test } from 'vitest'

import { expect, expectEqual } from '../../clients/records.ts'
import { testsApache } from '../../harness/broker.ts'
import { byDepth, sample } from '../../harness/depth.ts'
import { expectSameBytes } from '../../harness/replicas.ts'
import { Application, groupOf } from '../cluster/application.ts'
import { wellReplicated } from '../cluster/moves.ts'
import { step } from '../step.ts'
import { lines, Tools } from '../tools/tools.ts'
import { changingNodes, type ChangingNode } from './changing-nodes.ts'

const TOPIC = 'changing'
const PARTITIONS = 4
/** Answers of 1 MiB end within a batch of these. */
const VALUE_BYTES = 5_000
const BACKLOG_RECORDS = Math.ceil((byDepth(2, 2, 4) * 1024 * 1024) / VALUE_BYTES)
/** A group that reads so many records while all is Highwater, and nothing later. */
const BYSTANDER = 'bystander'
const BYSTANDER_RECORDS = 100
/** How often the nodes go there and back. In every second round they are killed instead of stopped. */
const ROUNDS = byDepth(1, 1, 2)

if (!testsApache) {
  test('there and back: nodes become Apache Kafka and Highwater again', async ({ annotate }) => {
    const journey = new Journey(await changingNodes())
    await step('three nodes of Highwater serve an application', () => journey.begin())
    for (let round = 1; round <= ROUNDS; round++) {
      const isKilled = round % 2 === 0
      for (const wanted of ['Apache Kafka', 'Highwater']) {
        for (const node of sample(journey.nodes, 1, 1)) {
          const name = `round ${round}, node ${node.id} is ${isKilled ? 'killed' : 'stopped'} and becomes ${wanted}`
          await step(name, () => journey.change(node, isKilled))
        }
      }
    }
    const whole = 'no error reached the application, every record once, unchanged and in order'
    await annotate(await step(whole, () => journey.finish()))
    await step('what the groups have committed is what they had read', () => journey.checkGroups())
    await annotate(await step('the replicas are the same bytes', () => journey.compare()))
  })
}

class Journey {
  readonly nodes: readonly ChangingNode[]
  readonly #tools: Tools
  #application: Application | null = null
  #bystander: readonly string[] = []

  constructor(nodes: readonly ChangingNode[]) {
    this.nodes = nodes
    this.#tools = new Tools(nodes.map(({ bootstrap }) => bootstrap).join(','))
  }

  async begin(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()))
    await this.#tools.createTopic(TOPIC, PARTITIONS)
    this.#application = new Application(this.#tools, {
      topic: TOPIC,
      partitions: PARTITIONS,
      recordsPerSecond: 60,
      valueBytes: VALUE_BYTES,
    })
    await this.#application.flows()
    const some = ['--from-beginning', '--max-messages', String(BYSTANDER_RECORDS)]
    const silent = ['--formatter-property', 'print.value=false']
    const group = ['--topic', TOPIC, '--group', BYSTANDER]
    await this.#tools.run('consoleConsumer', [...group, ...some, ...silent])
    this.#bystander = await this.#committed(BYSTANDER)
  }

  async change(node: ChangingNode, isKilled: boolean): Promise<void> {
    await (isKilled ? node.kill() : node.stop())
    await this.#application?.writeBacklog(BACKLOG_RECORDS)
    node.change()
    await node.start()
    await wellReplicated(this.#tools)
    // From now on it leads a third of the partitions, and coordinates a third of the groups.
    const all = ['--election-type', 'preferred', '--all-topic-partitions']
    await this.#tools.run('elections', all)
    this.#application?.rejoin()
    await this.#application?.flows()
  }

  async finish(): Promise<string> {
    const words = await this.#application?.finish()
    await this.#application?.stop()
    return words ?? ''
  }

  async checkGroups(): Promise<void> {
    expectEqual('the group that stood by', await this.#committed(BYSTANDER), this.#bystander)
    const ends = lines(await this.#tools.run('offsets', ['--topic', TOPIC]))
    const wanted = ends.map((line) => line.split(':').slice(1).join(' ')).toSorted()
    expectEqual('the group of the application', await this.#committed(groupOf(TOPIC)), wanted)
  }

  /** Stops the nodes. */
  async compare(): Promise<string> {
    const ends = lines(await this.#tools.run('offsets', ['--topic', TOPIC]))
    for (const node of this.nodes) await node.stop()
    let bytes = 0
    for (const line of ends) {
      const [, partition = '', end = ''] = line.split(':')
      const dirs = this.nodes.map(({ logDir }) => logDir)
      bytes += expectSameBytes(dirs, `${TOPIC}-${partition}`, Number(end))
    }
    expect('all that was written', bytes > PARTITIONS * BACKLOG_RECORDS * VALUE_BYTES, bytes)
    return `${bytes} bytes on each node`
  }

  /** `partition offset`, sorted. */
  async #committed(group: string): Promise<string[]> {
    const text = await this.#tools.run('consumerGroups', ['--describe', '--group', group])
    const rows = lines(text).filter((line) => line.startsWith(`${group} `))
    return rows.map((line) => line.trim().split(/\s+/).slice(2, 4).join(' ')).toSorted()
  }
}
