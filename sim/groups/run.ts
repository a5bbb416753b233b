/** Runs one seed of the groups profile: members work during faults, then both groups must come to rest. */
import {
  GROUP_VERSION,
  metadataRecord,
  SHARE_VERSION,
  TRANSACTION_VERSION,
} from '../../src/metadata/index.ts'
import { failureOf } from '../../src/world/index.ts'
import { Cluster } from '../cluster/cluster.ts'
import { Nemesis } from '../cluster/nemesis.ts'
import { keepRunning } from '../cluster/service-manager.ts'
import { groupShard } from '../cluster/transactions/router.ts'
import { World } from '../index.ts'
import type { Trace } from '../index.ts'
import { poisonReturnedMemory } from '../poison.ts'
import { outcomeOf } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { administer, setUp } from './admin.ts'
import { ConsumerWorkload } from './consumer/workload.ts'
import { LostTailWorkload } from './lost-tail/workload.ts'
import { TICK_MS } from './profile.ts'
import type { GroupsProfile } from './profile.ts'
import { CONSUMER_GROUP, JOBS, Scene } from './scene.ts'
import type { Caller } from './scene.ts'
import { ShareWorkload } from './share/workload.ts'

const RUN_MS_MAX = 15 * 60_000
/** The time that the groups get to come to rest after the last fault. */
const REST_MS_MAX = 60_000
/** How long the members work without faults at first. */
const HEAD_START_MS = 1_000

export async function runGroups(
  profile: GroupsProfile,
  { trace }: { trace: Trace },
): Promise<Outcome> {
  poisonReturnedMemory()
  const { seed, network } = profile
  const world = new World({ seed, network, trace })
  const scene = new Scene(world, profile, new Cluster(world, profile))
  const run = new GroupsRun(scene)
  const failure = await failureOf(() => world.settle(run.scenario(), { forMs: RUN_MS_MAX }))
  return { ...outcomeOf(world, scene.cluster.starts, failure), counts: scene.counts }
}

class GroupsRun {
  readonly #scene: Scene
  readonly #inspector: Caller
  readonly #nemesis: Nemesis

  constructor(scene: Scene) {
    const { world, cluster, profile } = scene
    this.#scene = scene
    this.#inspector = scene.caller('inspector')
    this.#nemesis = new Nemesis(world, cluster, this.#inspector.client, profile)
    scene.onAnswered = (nodeId) => this.#nemesis.answered(nodeId)
  }

  async scenario(): Promise<void> {
    const scene = this.#scene
    await this.#startNodes()
    const admin = scene.caller('admin')
    await setUp(admin)
    const workloads = [new ConsumerWorkload(scene), new ShareWorkload(scene)]
    const isWorking = Promise.all([administer(admin), ...workloads.map((one) => one.run())])
    scene.spawn(isWorking)
    await this.#inspector.pause(HEAD_START_MS)
    await this.#storm()
    scene.isCalm = true
    this.#nemesis.heal()
    await isWorking
    await this.#comeToRest(workloads)
    if (scene.profile.endsWithOutage) {
      this.#takeAllDown()
      await this.#comeToRest(workloads)
    }
    if (scene.profile.lostTails > 0) await new LostTailWorkload(scene).run()
    for (const node of scene.cluster.nodes) node.kill()
  }

  async #startNodes(): Promise<void> {
    const { cluster, profile } = this.#scene
    const levels = {
      [GROUP_VERSION]: 1,
      [SHARE_VERSION]: profile.shares.hasDeadLetters ? 2 : 1,
      [TRANSACTION_VERSION]: profile.transactionVersion ?? 0,
    }
    const records = Object.entries(levels)
      .filter(([, featureLevel]) => featureLevel > 0)
      .map(([name, featureLevel]) => metadataRecord('featureLevel', { name, featureLevel }))
    for (const node of cluster.nodes) await node.format(records)
    for (const node of cluster.nodes) node.start()
    this.#scene.spawn(keepRunning(cluster, this.#inspector.client.process, () => false))
    await this.#until(
      () => (cluster.nodes.every(({ isUp }) => isUp) ? null : 'a node is not up'),
      50,
    )
  }

  async #storm(): Promise<void> {
    const { world, profile } = this.#scene
    const { client } = this.#inspector
    const endMs = world.nowMs + profile.operations * TICK_MS
    if (profile.deposes !== null && profile.faults > 0) {
      await this.#inspector.refresh()
      const led = { coordinator: groupShard(CONSUMER_GROUP), leader: { topic: JOBS, partition: 0 } }
      this.#nemesis.depose(this.#inspector.leaderOf(led[profile.deposes]).leaderId)
    }
    for (let faults = 0; faults < profile.faults; faults++) {
      const gapMs = this.#nemesis.gapMs()
      if (world.nowMs + gapMs > endMs) break
      await client.sleep(gapMs)
      this.#nemesis.strike()
    }
    await client.sleep(Math.max(0, endMs - world.nowMs))
  }

  #takeAllDown(): void {
    const { world, cluster, profile } = this.#scene
    world.note(`nemesis: ${profile.flushBeforeAck ? 'powerCutAll' : 'killAll'} at the end`)
    for (const node of cluster.nodes) {
      if (profile.flushBeforeAck) node.powerCut()
      else node.kill()
    }
    this.#scene.count(profile.flushBeforeAck ? 'last power cuts' : 'last kills')
  }

  async #comeToRest(workloads: readonly (ConsumerWorkload | ShareWorkload)[]): Promise<void> {
    const sinceMs = this.#scene.world.nowMs
    for (const workload of workloads) await this.#until(() => workload.whatIsMissing(sinceMs), 300)
  }

  /** Waits until nothing is missing. */
  async #until(look: () => Promise<string | null> | string | null, everyMs: number): Promise<void> {
    const { world } = this.#scene
    const endMs = world.nowMs + REST_MS_MAX
    for (let missing = await look(); missing !== null; missing = await look()) {
      world.note(`not at rest: ${missing}`)
      if (world.nowMs > endMs) throw new Violation('liveness', missing)
      await this.#inspector.pause(everyMs)
    }
  }
}
