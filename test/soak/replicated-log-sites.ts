/** The clusters on which `replicated-log.ts` runs, each with the faults that only it can have. */
import { deepStrictEqual, rejects } from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { describeTopicConfigs } from '#client/admin'
import { openLog } from '#libraries/replicated-log/package'
import { apacheCluster } from '../apache/cluster/nodes.ts'
import type { Node } from '../apache/cluster/nodes.ts'
import { TestClient } from '../harness/client.ts'
import { bothWays, HostNetwork } from '../harness/network.ts'
import type { Child } from '../harness/processes.ts'
import { needNetwork, needPoweredDisks } from './needs.ts'
import { NODE_IDS, PoweredCluster } from './powered-cluster.ts'

export const LOG_NAME = 'registers'
export const COPY_COUNT = 5

export interface Site {
  readonly brokers: string
  readonly nodes: ReadonlyArray<Node & { readonly child: Child }>
  readonly usesIfEnd: boolean
  /** A leader that is silent for so long has been replaced. */
  readonly failoverMs: number
  /** Each gets the id of the log's leader and the index of a process, and resolves when it is over. */
  readonly faults: Readonly<Record<string, (leader: number, copy: number) => Promise<void>>>
  /** A command that runs another where this process belongs. */
  readonly withinOf: (copy: number) => readonly string[]
  /** Throws what is wrong with the log's topics. */
  check?(): Promise<void>
  lastWords(): string
  close(): Promise<void>
}

export const SITES = { highwater, apache }

/** Each node and each process has a host of its own. */
async function highwater(random: () => number): Promise<Site> {
  await needNetwork()
  await needPoweredDisks()
  const network = await HostNetwork.create(NODE_IDS.length + COPY_COUNT)
  const power = await PoweredCluster.start(random, { placeOf: (id) => network.placeOf(id) })
  const { cluster } = power
  const hostOf = (copy: number): number => NODE_IDS.length + 1 + copy
  const failoverMs = 6_000
  const separate = async (side: readonly number[], forMs: number): Promise<void> => {
    const others = NODE_IDS.filter((id) => !side.includes(id))
    const undo = await network.drop(side.flatMap((a) => others.flatMap((b) => bothWays(a, b))))
    await sleep(forMs)
    await undo()
  }
  return {
    brokers: cluster.bootstrap,
    nodes: cluster.nodes,
    usesIfEnd: true,
    failoverMs,
    faults: {
      'cut between a process and all nodes': (_, copy) => separate([hostOf(copy)], 3_000),
      'cut of the leader and a process from the other nodes': (leader, copy) =>
        separate([leader, hostOf(copy)], failoverMs),
      'power cut of all nodes': () => power.cut().then(() => cluster.start()),
    },
    withinOf: (copy) => network.placeOf(hostOf(copy)).within,
    lastWords: () => cluster.lastWords(),
    async close() {
      await power.close()
      await network.close()
    },
  }
}

async function apache(): Promise<Site> {
  const cluster = await apacheCluster({
    'broker.session.timeout.ms': '4000',
    'broker.heartbeat.interval.ms': '500',
  })
  await cluster.start()
  const { bootstrap: brokers, nodes } = cluster
  return {
    brokers,
    nodes,
    usesIfEnd: false,
    // The leader may also be the active controller, whose successor begins a new session for it.
    failoverMs: 10_000,
    faults: {},
    withinOf: () => [],
    check: () => checkOnApache(brokers),
    lastWords: () => nodes.map(({ id, child }) => `node ${id}: ${child.lastWords()}`).join('\n'),
    close: async () => {
      await Promise.all(nodes.map((node) => node.kill()))
    },
  }
}

/** What the guide says of Apache Kafka. */
async function checkOnApache(brokers: string): Promise<void> {
  const client = new TestClient(brokers)
  const topics = [LOG_NAME, `${LOG_NAME}.meta`]
  const configs = await describeTopicConfigs(client, topics, null)
  await client.end()
  for (const topic of topics) {
    const valueOf = (key: string) => configs.get(topic)?.find(({ name }) => name === key)?.value
    deepStrictEqual(['flush.messages', 'min.insync.replicas'].map(valueOf), ['1', '2'])
  }
  await rejects(openLog(LOG_NAME, { brokers, exclusive: true }), { code: 'UNSUITABLE' })
  await using log = await openLog(LOG_NAME, { brokers })
  await rejects(log.commit('', { ifEnd: log.end }), { code: 'UNSUITABLE', mayBeStored: false })
  if (log.start === 0) throw new Error('No copy has trimmed the log')
}
