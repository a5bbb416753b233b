/** What the checks of this folder share: their brokers, a read_committed reader, and killing nodes in turn. */
import { expectEqual } from '../../clients/records.ts'
import { eventually } from '../../harness/eventually.ts'
import { eagerCleaning, fewCoordinators } from '../../harness/transactions.ts'
import { newCluster, type MortalBroker } from '../brokers.ts'
import { wellReplicated } from '../cluster/moves.ts'
import { restart, type Cluster } from '../cluster/nodes.ts'
import { lines, Tools } from '../tools/tools.ts'

type Check<Brokers, Result> = (tools: Tools, brokers: Brokers) => Promise<Result>

/** Starts the brokers for one check, and stops them after it. */
export async function whileRunning<Brokers extends Cluster | MortalBroker, Result>(
  brokers: Brokers,
  check: Check<Brokers, Result>,
): Promise<Result> {
  await brokers.start()
  try {
    return await check(new Tools(brokers.bootstrap), brokers)
  } finally {
    await brokers.stop()
  }
}

/** Runs a check on three new nodes that clean their logs all the time. */
export async function onCluster<Result>(check: Check<Cluster, Result>): Promise<Result> {
  return whileRunning(await newCluster({ ...eagerCleaning, ...fewCoordinators }), check)
}

/** Returns the first `count` values of partition 0 that the Java consumer sees with read_committed. */
export async function readCommitted(tools: Tools, topic: string, count: number): Promise<string[]> {
  const where = ['--topic', topic, '--partition', '0', '--offset', 'earliest']
  const limits = ['--max-messages', String(count), '--timeout-ms', '120000']
  const isolation = ['--isolation-level', 'read_committed']
  return lines(await tools.run('consoleConsumer', [...where, ...limits, ...isolation]))
}

/**
 * Checks that a topic with one partition holds exactly these values, in order. It appends a last
 * record, so that a repetition at the end shows without waiting for a time-out.
 */
export async function expectExactly(
  tools: Tools,
  topic: string,
  values: readonly string[],
): Promise<void> {
  await tools.produce(topic, ['end:end'])
  const wanted = [...values, 'end']
  const found = await readCommitted(tools, topic, wanted.length)
  for (const [index, value] of wanted.entries())
    expectEqual(`record ${index} of ${topic}`, found[index], value)
}

/** Kills and restarts each node. `progress` waits until the application has done more work. */
export async function killEachNode(
  tools: Tools,
  cluster: Cluster,
  progress: () => Promise<void>,
): Promise<void> {
  await progress()
  for (const node of cluster.nodes) {
    await node.kill()
    await progress()
    await restart(node)
    await wellReplicated(tools)
    await progress()
  }
}

/** Waits until `count` has grown by `step`. */
export async function growth(
  what: string,
  step: number,
  count: () => number | Promise<number>,
): Promise<void> {
  const wanted = (await eventually(what, count)) + step
  await eventually(what, async () => ((await count()) >= wanted ? true : undefined), 240_000)
}

/** The sum of a topic's high watermarks. */
export async function endOf(tools: Tools, topic: string): Promise<number> {
  const rows = lines(await tools.run('offsets', ['--topic', topic]))
  return rows.reduce((sum, row) => sum + Number(row.split(':')[2]), 0)
}
