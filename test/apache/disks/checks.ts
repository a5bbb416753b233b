/**
 * Cordons and moves between log dirs. Node 1 is first Highwater, then Apache Kafka, then Highwater
 * again; node 2 is always the other program. So two starts of Apache Kafka serve all checks.
 */
import { expectEqual } from '../../clients/records.ts'
import { kafkaVersion, newestVersion, type Release } from '../../harness/apache.ts'
import type { Suite } from '../../harness/suite.ts'
import type { ToolHost } from '../tools/tool-host.ts'
import { cordonBroker, cordonLogDir } from './cordons.ts'
import { Moves } from './moves.ts'
import { diskCluster } from './nodes.ts'

/** Runs the checks. */
export async function diskChecks(suite: Suite, host: ToolHost, isLong: boolean): Promise<void> {
  await runSteps(suite, host, kafkaVersion, 'stop')
  if (isLong) await runSteps(suite, host, newestVersion, 'kill')
}

/** @param ending how node 1 ends in the middle of a move */
async function runSteps(
  suite: Suite,
  host: ToolHost,
  release: Release,
  ending: 'stop' | 'kill',
): Promise<void> {
  const cluster = await diskCluster(host, release)
  const { one, two } = cluster
  const moves = new Moves(one)
  const handOver = async (from: 'highwater' | 'apache', to: typeof from): Promise<void> => {
    await moves.leave()
    if (from === 'apache') await two.highwater.stop()
    await one[from][ending]()
    expectEqual('unfinished copies', moves.futures().length, 1)
    await Promise.all([one[to].start(), two[from].start()])
    await moves.takeOver()
  }
  const steps: ReadonlyArray<readonly [name: string, body: () => Promise<void>]> = [
    [
      'kafka-configs cordons a log dir, and kafka-log-dirs finds no new replica there',
      async () => {
        await one.highwater.start()
        await cordonLogDir(cluster, 'at-highwater')
      },
    ],
    [
      'kafka-reassign-partitions moves a replica with a throttle, and back',
      async () => {
        await moves.write()
        await moves.thereAndBack()
      },
    ],
    ['a move into a cordoned log dir is refused', () => moves.intoCordon()],
    [
      'Apache Kafka takes over a finished and an interrupted move',
      () => handOver('highwater', 'apache'),
    ],
    ['Apache Kafka cordons a log dir in the same way', () => cordonLogDir(cluster, 'at-apache')],
    ["Apache Kafka's controller obeys our broker's cordon", () => cordonBroker(cluster, 'ours')],
    [
      'Highwater takes over a finished and an interrupted move',
      () => handOver('apache', 'highwater'),
    ],
    [
      "our controller obeys the cordon of Apache Kafka's broker",
      () => cordonBroker(cluster, 'theirs'),
    ],
  ]
  let hasFailed = false
  for (const [step, body] of steps) {
    const name = `disks, ${release}: ${step}`
    if (hasFailed) suite.skip(name, 'an earlier step failed')
    else hasFailed = !(await suite.check(name, body))
  }
  // A node that was never started has nothing to end.
  const nodes = [one, two].flatMap(({ apache, highwater }) => [apache, highwater])
  await Promise.allSettled(nodes.map((node) => node.kill()))
}
