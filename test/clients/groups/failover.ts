/**
 * All libraries consume one busy topic side by side, each in a consumer group and in a share group.
 * In each round a member joins, a node is killed during that rebalance, the node returns, and the
 * oldest member leaves. Every node has its round, and so every coordinator and every leader dies.
 */
import { setTimeout as sleep } from 'node:timers/promises'

import { TestClient } from '../../harness/client.ts'
import { HighwaterCluster, type ClusterNode } from '../../harness/cluster.ts'
import { type Suite } from '../../harness/suite.ts'
import { eventually } from '../../harness/eventually.ts'
import { expect } from '../records.ts'
import { Group, type Stage } from './group.ts'
import { Load } from './load.ts'
import type { MemberProgram } from './program.ts'

/** Two members and three get equal parts. */
const PARTITIONS = 6
/** From a join to the kill, by node: before the join is answered, and twice while partitions move. */
const KILL_DELAYS_MS = [1_200, 0, 300]
const KINDS = ['consumer', 'share'] as const

interface Entrant {
  readonly title: string
  readonly group: Group
  coordinatorKills: number
}

export async function failoverChecks(
  suite: Suite,
  programs: readonly MemberProgram[],
): Promise<void> {
  const cluster = await HighwaterCluster.create()
  const stage = { bootstrap: cluster.bootstrap, client: new TestClient(cluster.bootstrap) }
  const entrants = programs
    .flatMap((program) =>
      KINDS.filter((kind) => program.abilities.includes(kind)).map((kind) => ({
        title: `${program.library}: groups: a ${kind} group goes on while members change and nodes are killed`,
        group: new Group(program, stage, kind),
        coordinatorKills: 0,
      })),
    )
    .filter(({ title }) => suite.wants(title))
  if (entrants.length === 0) return
  await cluster.start()
  const load = await Load.create(stage.client, 'work', PARTITIONS, cluster.nodes.length)
  const trial = new Trial(suite, stage, load, entrants)
  await trial.begin()
  for (const node of cluster.nodes) await trial.round(node)
  await trial.end()
  await stage.client.close()
  await suite.attempt('groups: the nodes stop cleanly', () => cluster.stop())
}

class Trial {
  readonly #suite: Suite
  readonly #stage: Stage
  readonly #load: Load
  readonly #startMs = performance.now()
  /** Those that have not failed. */
  readonly #entrants: Set<Entrant>

  constructor(suite: Suite, stage: Stage, load: Load, entrants: readonly Entrant[]) {
    this.#suite = suite
    this.#stage = stage
    this.#load = load
    this.#entrants = new Set(entrants)
  }

  async begin(): Promise<void> {
    const load = this.#load
    await load.start()
    await this.#each('at the start', async ({ group }) => {
      if (group.kind === 'share') await group.configure({ 'share.auto.offset.reset': 'earliest' })
      group.join(load.topic)
      group.join(load.topic)
      await group.settle(load)
    })
  }

  async round(node: ClusterNode): Promise<void> {
    const load = this.#load
    await this.#each(`before node ${node.id} dies`, async (entrant) => {
      const coordinator = (await entrant.group.listed()).coordinator
      if (coordinator === node.id) entrant.coordinatorKills += 1
    })
    for (const { group } of this.#entrants) group.join(load.topic)
    await sleep(KILL_DELAYS_MS[node.id - 1])
    await node.kill()
    await this.#each(`without node ${node.id}`, ({ group }) => group.settle(load))
    node.launch()
    await this.#each(`while node ${node.id} returns`, async ({ group }) => {
      await group.leave()
      await group.settle(load)
    })
    await node.ready()
    await eventually('all replicas in sync', () => this.#isInSync(), 90_000)
  }

  async end(): Promise<void> {
    const load = this.#load
    await load.stop()
    await this.#each('at the end', async ({ group, coordinatorKills }) => {
      expect('its coordinator was killed', coordinatorKills > 0)
      await group.expectType(group.kind)
      await group.finish(load)
    })
    const seconds = (performance.now() - this.#startMs) / 1000
    for (const { title, group, coordinatorKills } of this.#entrants) {
      const { deliveries, done } = group.history
      const again = [...deliveries.values()].filter((counts) => counts.length > 1).length
      const confirmed = group.kind === 'share' ? `, ${done.size} confirmed` : ''
      this.#suite.record({ name: title, outcome: 'passed', seconds, reason: '' })
      this.#suite.note(
        `${deliveries.size} records, ${again} read again${confirmed}; kills of its coordinator: ${coordinatorKills}`,
      )
    }
  }

  /** One step for all groups at once. A group that fails it takes no further part. */
  async #each(when: string, step: (entrant: Entrant) => Promise<void>): Promise<void> {
    const steps = [...this.#entrants].map(async (entrant) => {
      const passed = await this.#suite.attempt(`${entrant.title}, ${when}`, () => step(entrant))
      if (!passed) this.#entrants.delete(entrant)
    })
    await Promise.all(steps)
  }

  async #isInSync(): Promise<true | undefined> {
    const { topics } = await this.#stage.client.metadata(null)
    const partitions = topics.flatMap((topic) => topic.partitions)
    return partitions.every((it) => it.isrNodes.length === it.replicaNodes.length) || undefined
  }
}
