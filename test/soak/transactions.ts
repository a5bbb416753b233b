/**
 * Kills nodes, or cuts the power of all three, during transactions and cleaning. After each round
 * transactions-load.py checks that no transaction is torn, no key is lost and no deleted key is back.
 *
 *     node test/soak/transactions.ts [--fault kill|power] [--rounds 100] [--seconds-max 3600] [--rate 1000] [--seed N]
 */
import { join } from 'node:path'
import { parseArgs } from 'node:util'

import { describeTopics } from '#client/admin'
import { TestClient } from '../harness/client.ts'
import { HighwaterCluster, type ClusterNode } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { PoweredDisks } from '../harness/powered-disks.ts'
import { eagerCleaning, fewCoordinators } from '../harness/transactions.ts'
import { choiceOf, roundsFlags, roundsOptions } from './flags.ts'
import { Load, type LoadOptions } from './kill-load.ts'
import { needPoweredDisks } from './needs.ts'
import { runRounds, type Note, type RoundsOptions, type Scene } from './rounds.ts'

const SETTINGS = {
  ...eagerCleaning,
  // Tombstones and markers expire during the run, but not while the load reads the table once.
  'log.cleaner.delete.retention.ms': '10000',
  ...fewCoordinators,
}
const DISK_MIB = 256
/** The share of the kill rounds that hit all nodes at once. */
const KILL_ALL = 0.25

export const transactionFaults = ['kill', 'power'] as const

export interface TransactionsOptions extends RoundsOptions {
  readonly fault: (typeof transactionFaults)[number]
}

export async function transactionsUnderFaults(
  options: TransactionsOptions,
  note: Note,
): Promise<void> {
  if (options.fault === 'power') await needPoweredDisks()
  await runRounds(options, (python, random) => createScene(python, random, options), note)
}

export function transactionLoad(
  python: readonly string[],
  bootstrap: string,
  { rate, seed }: LoadOptions,
): Load {
  const script = join(import.meta.dirname, 'transactions-load.py')
  return new Load(python, bootstrap, { rate, seed, script })
}

async function createScene(
  python: readonly string[],
  random: () => number,
  options: TransactionsOptions,
): Promise<Scene> {
  const disks =
    options.fault === 'power'
      ? await PoweredDisks.create(['node-1', 'node-2', 'node-3'], { sizeMib: DISK_MIB, random })
      : null
  const cluster = await HighwaterCluster.create(
    disks === null
      ? { settings: SETTINGS }
      : { settings: { ...SETTINGS, 'log.flush.before.ack': 'true' }, dataDir: disks.root },
  )
  await cluster.start()
  const load = transactionLoad(python, cluster.bootstrap, options)
  const kill = (nodes: readonly ClusterNode[]) => Promise.all(nodes.map((node) => node.kill()))
  return {
    load,
    calmMsMax: 1_500,
    async round() {
      const hitsAll = disks !== null || random() < KILL_ALL
      const victims = hitsAll ? cluster.nodes : [cluster.node(1 + Math.floor(random() * 3))]
      await disks?.cut()
      await kill(victims)
      await disks?.restore()
      for (const node of victims) node.launch()
      await Promise.all(victims.map((node) => node.ready()))
      await allInSync(cluster)
      await load.nextAck()
      await load.verify('verify')
    },
    stop: () => cluster.stop(),
    notes: (rounds, committed) => [
      `${rounds} rounds, ${committed} committed transactions`,
      `client errors: ${load.log || 'none'}`,
    ],
    lastWords: () => cluster.lastWords(),
    async close() {
      await kill(cluster.nodes.filter(({ isRunning }) => isRunning))
      await disks?.close()
    },
  }
}

async function allInSync(cluster: HighwaterCluster): Promise<void> {
  const client = new TestClient(cluster.bootstrap)
  const probe = async (): Promise<true> => {
    const partitions = (await describeTopics(client, null)).flatMap((topic) => topic.partitions)
    const lagging = partitions.find(({ isr, replicas }) => isr.length < replicas.length)
    if (lagging !== undefined) throw new Error(JSON.stringify(lagging))
    return true
  }
  try {
    await eventually('all replicas in sync', probe, 180_000)
  } finally {
    await client.close()
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      fault: { type: 'string', default: 'kill' },
      ...roundsFlags({ rounds: 100, secondsMax: 3600, rate: 1000 }),
    },
  })
  const fault = choiceOf('fault', values.fault, transactionFaults)
  await transactionsUnderFaults({ ...roundsOptions(values), fault }, console.log)
}
