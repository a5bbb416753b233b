/**
 * All libraries consume one busy topic side by side, each in a consumer group and in a share group.
 * In each round a member joins, a node is killed during that rebalance, the node returns, and the
 * oldest member leaves. Every group loses its coordinator. In CI all groups have the same one, so
 * one round does that. In a long run every node has its round, and so every leader dies.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, test } from 'vitest'

import { TestClient } from '../../harness/client.ts'
import { HighwaterCluster, type ClusterNode } from '../../harness/cluster.ts'
import { isLong } from '../../harness/depth.ts'
import { eventually } from '../../harness/eventually.ts'
import { expect } from '../records.ts'
import { Group, heartbeatSettings } from './group.ts'
import { Load } from './load.ts'
import { LIBRARIES, MemberProgram, type Kind, type Library } from './program.ts'

/** Two members and three get equal parts. */
const PARTITIONS = 6
/** From a join to the kill, by round: once before the join is answered, else while partitions move. */
const KILL_DELAYS_MS = [1_200, 0, 300]
const KINDS = ['consumer', 'share'] as const
const ONE_GROUP_COORDINATOR = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '3',
}

interface Entrant {
  readonly group: Group
  coordinatorKills: number
  /** After it, the group takes no further part. */
  failure?: Error
}

const cluster = await HighwaterCluster.create({
  settings: { ...heartbeatSettings, ...(!isLong && ONE_GROUP_COORDINATOR) },
})
const stage = { bootstrap: cluster.bootstrap, client: new TestClient(cluster.bootstrap) }
const entries = LIBRARIES.flatMap((library) =>
  KINDS.filter((kind) => library.abilities.includes(kind)).map((kind) => ({ library, kind })),
)
let entrants: readonly Entrant[] = []

// The groups share their rounds. Each test then tells how one of them has fared.
beforeAll(async () => {
  entrants = await Promise.all(entries.map(({ library, kind }) => enter(library, kind)))
  await cluster.start()
  const load = await Load.create(stage.client, 'work', PARTITIONS, cluster.nodes.length)
  try {
    await begin(load)
    await playRounds(load)
  } finally {
    await load.stop()
  }
  await eachGroup('at the end', async ({ group, coordinatorKills }) => {
    expect('its coordinator was killed', coordinatorKills > 0)
    await group.expectType(group.kind)
    await group.finish(load)
  })
})

afterAll(async () => {
  await stage.client.close()
  await cluster.stop()
})

for (const [index, { library, kind }] of entries.entries()) {
  test(`${library.name}: groups: a ${kind} group goes on while members change and nodes are killed`, async ({
    annotate,
  }) => {
    const { group, coordinatorKills, failure } = entrants[index] as Entrant
    if (failure !== undefined) throw failure
    const { deliveries, done } = group.history
    const again = [...deliveries.values()].filter((counts) => counts.length > 1).length
    const confirmed = kind === 'share' ? `, ${done.size} confirmed` : ''
    await annotate(
      `${deliveries.size} records, ${again} read again${confirmed}; kills of its coordinator: ${coordinatorKills}`,
    )
  })
}

async function enter(library: Library, kind: Kind): Promise<Entrant> {
  return { group: new Group(await MemberProgram.of(library), stage, kind), coordinatorKills: 0 }
}

async function begin(load: Load): Promise<void> {
  await load.start()
  await eachGroup('at the start', async ({ group }) => {
    if (group.kind === 'share') await group.configure({ 'share.auto.offset.reset': 'earliest' })
    group.join(load.topic)
    group.join(load.topic)
    await group.settle(load)
  })
}

async function playRounds(load: Load): Promise<void> {
  let round = 0
  const play = (node: ClusterNode): Promise<void> =>
    playRound(load, node, KILL_DELAYS_MS[round++ % KILL_DELAYS_MS.length] ?? 0)
  if (isLong) for (const node of cluster.nodes) await play(node)
  // On a busy machine a coordinator can move away before its node has its round.
  for (const { group, coordinatorKills, failure } of entrants) {
    if (coordinatorKills > 0 || failure !== undefined) continue
    await play(cluster.node((await group.listed()).coordinator))
  }
}

async function playRound(load: Load, node: ClusterNode, killDelayMs: number): Promise<void> {
  await eachGroup(`before node ${node.id} dies`, async (entrant) => {
    const { coordinator } = await entrant.group.listed()
    if (coordinator === node.id) entrant.coordinatorKills += 1
  })
  await eachGroup('as a member joins', ({ group }) => group.join(load.topic))
  await sleep(killDelayMs)
  await node.kill()
  await eachGroup(`without node ${node.id}`, ({ group }) => group.settle(load))
  node.launch()
  await eachGroup(`while node ${node.id} returns`, async ({ group }) => {
    await group.leave()
    await group.settle(load)
  })
  await node.ready()
  await eventually('all replicas in sync', isInSync, 180_000)
}

/** One step for all groups at once, but those that have failed. */
async function eachGroup(when: string, step: (entrant: Entrant) => unknown): Promise<void> {
  const steps = entrants
    .filter(({ failure }) => failure === undefined)
    .map(async (entrant) => {
      try {
        await step(entrant)
      } catch (error) {
        entrant.failure = new Error(`The group has failed ${when}`, { cause: error })
      }
    })
  await Promise.all(steps)
}

async function isInSync(): Promise<true | undefined> {
  const { topics } = await stage.client.metadata(null)
  const partitions = topics.flatMap((topic) => topic.partitions)
  return partitions.every((it) => it.isrNodes.length === it.replicaNodes.length) || undefined
}
