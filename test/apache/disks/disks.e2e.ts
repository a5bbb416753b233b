/**
 * Cordons and moves between log dirs. Node 1 is first Highwater, then Apache Kafka, then Highwater
 * again; node 2 is always the other program. So two starts of Apache Kafka serve all checks.
 */
import { test } from 'vitest'

import { expectEqual } from '../../clients/records.ts'
import { kafkaVersion, newestVersion } from '../../harness/apache.ts'
import { testsApache } from '../../harness/broker.ts'
import { step } from '../step.ts'
import { cordonBroker, cordonLogDir } from './cordons.ts'
import { Moves } from './moves.ts'
import { diskCluster, type DiskCluster } from './nodes.ts'

/** How node 1 ends in the middle of a move. */
type Ending = 'stop' | 'kill'

if (!testsApache) {
  test(
    "Apache Kafka's tools cordon log dirs and move replicas between them",
    { tags: 'long' },
    async () => {
      const cluster = await diskCluster(kafkaVersion)
      await onHighwater(cluster)
      await cluster.one.highwater.stop()
    },
  )

  for (const [release, ending] of [
    [kafkaVersion, 'stop'],
    [newestVersion, 'kill'],
  ] as const) {
    test(
      `cordons and moves pass to ${release} and back, after a ${ending}`,
      { tags: 'long' },
      async () => {
        const cluster = await diskCluster(release)
        try {
          await thereAndBack(cluster, await onHighwater(cluster), ending)
        } finally {
          // A node that was never started has nothing to end.
          const nodes = [cluster.one, cluster.two].flatMap(({ apache, highwater }) => [
            apache,
            highwater,
          ])
          await Promise.allSettled(nodes.map((node) => node.kill()))
        }
      },
    )
  }
}

/** Starts node 1 as Highwater, and leaves it running. */
async function onHighwater(cluster: DiskCluster): Promise<Moves> {
  const moves = new Moves(cluster.one)
  await cluster.one.highwater.start()
  await step('kafka-configs cordons a log dir, and kafka-log-dirs finds no new replica there', () =>
    cordonLogDir(cluster, 'at-highwater'),
  )
  await step('kafka-reassign-partitions moves a replica with a throttle, and back', async () => {
    await moves.write()
    await moves.thereAndBack()
  })
  await step('a move into a cordoned log dir is refused', () => moves.intoCordon())
  return moves
}

async function thereAndBack(cluster: DiskCluster, moves: Moves, ending: Ending): Promise<void> {
  const { one, two } = cluster
  const handOver = async (from: 'highwater' | 'apache', to: typeof from): Promise<void> => {
    await moves.leave()
    if (from === 'apache') await two.highwater.stop()
    await one[from][ending]()
    expectEqual('unfinished copies', moves.futures().length, 1)
    await Promise.all([one[to].start(), two[from].start()])
    await moves.takeOver()
  }
  await step('Apache Kafka takes over a finished and an interrupted move', () =>
    handOver('highwater', 'apache'),
  )
  await step('Apache Kafka cordons a log dir in the same way', () =>
    cordonLogDir(cluster, 'at-apache'),
  )
  await step("Apache Kafka's controller obeys our broker's cordon", () =>
    cordonBroker(cluster, 'ours'),
  )
  await step('Highwater takes over a finished and an interrupted move', () =>
    handOver('apache', 'highwater'),
  )
  await step("our controller obeys the cordon of Apache Kafka's broker", () =>
    cordonBroker(cluster, 'theirs'),
  )
}
