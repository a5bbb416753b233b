/** Runs one seed of the groups profile: members work during faults, then all groups must come to rest. */
import type { Trace } from '#foundation/simulated'
import { GROUP_VERSION, SHARE_VERSION, STREAMS_VERSION, TRANSACTION_VERSION } from '#kafka/metadata'
import { featureRecords } from '../cluster/cluster.ts'
import { Scenario } from '../cluster/scenario.ts'
import { groupShard } from '../cluster/transactions/router.ts'
import { administer, setUp } from './admin.ts'
import { ConsumerWorkload } from './consumer/workload.ts'
import { LostTailWorkload } from './lost-tail/workload.ts'
import { TICK_MS } from './profile.ts'
import type { GroupsProfile } from './profile.ts'
import { CONSUMER_GROUP, JOBS, Scene } from './scene.ts'
import type { Caller } from './scene.ts'
import { ShareWorkload } from './share/workload.ts'
import { StreamsWorkload } from './streams/workload.ts'

/** The time that the groups get to come to rest after the last fault. */
const REST_MS_MAX = 60_000
/** How long the members work without faults at first. */
const HEAD_START_MS = 1_000

export class GroupsScenario extends Scenario<Scene> {
  readonly #caller: Caller
  readonly #admin = this.scene.caller('admin')
  #workloads: (ConsumerWorkload | ShareWorkload | StreamsWorkload)[] = []

  constructor(profile: GroupsProfile, trace: Trace) {
    const scene = new Scene(profile, trace)
    const caller = scene.caller('inspector')
    super(scene, { inspector: caller.client, polling: { timeoutMs: REST_MS_MAX } })
    this.#caller = caller
    scene.onAnswered = (nodeId) => this.nemesis.answered(nodeId)
  }

  protected async setUp(): Promise<void> {
    const { cluster, profile } = this
    const levels = {
      [GROUP_VERSION]: 1,
      [SHARE_VERSION]: profile.shares.hasDeadLetters ? 2 : 1,
      [TRANSACTION_VERSION]: profile.transactionVersion ?? 0,
      ...(profile.streams === null ? {} : { [STREAMS_VERSION]: 1 }),
    }
    await cluster.format(featureRecords(levels))
    this.spawn(this.keepNodesRunning())
    const look = (): string | null => (cluster.isUp ? null : 'a node is not up')
    await this.poller.untilNothingIsMissing('not at rest', look)
    await setUp(this.#admin)
  }

  protected runWorkload(): Promise<unknown> {
    this.#workloads = [new ConsumerWorkload(this.scene), new ShareWorkload(this.scene)]
    const { streams } = this.profile
    if (streams !== null) this.#workloads.push(new StreamsWorkload(this.scene, streams))
    return Promise.all([administer(this.#admin), ...this.#workloads.map((one) => one.run())])
  }

  protected async injectFaults(): Promise<void> {
    const { nemesis, profile } = this
    await this.sleep(HEAD_START_MS)
    const endMs = this.world.nowMs + profile.operations * TICK_MS
    if (profile.deposes !== null && profile.faults > 0) {
      await this.#caller.refresh()
      const led = { coordinator: groupShard(CONSUMER_GROUP), leader: { topic: JOBS, partition: 0 } }
      nemesis.depose(this.#caller.leaderOf(led[profile.deposes]).leaderId)
    }
    await this.strikeUntil(endMs, () => nemesis.strike())
    this.scene.isCalm = true
    nemesis.heal()
  }

  protected async check(): Promise<void> {
    await this.#comeToRest()
    if (this.profile.endsWithOutage) {
      this.#takeAllDown()
      await this.#comeToRest()
    }
    if (this.profile.lostTails > 0) await new LostTailWorkload(this.scene).run()
    this.cluster.kill()
  }

  #takeAllDown(): void {
    const { world, cluster, profile } = this
    world.note(`nemesis: ${profile.flushBeforeAck ? 'powerCutAll' : 'killAll'} at the end`)
    if (profile.flushBeforeAck) cluster.powerCut()
    else cluster.kill()
    this.scene.count(profile.flushBeforeAck ? 'last power cuts' : 'last kills')
  }

  async #comeToRest(): Promise<void> {
    const sinceMs = this.world.nowMs
    for (const workload of this.#workloads) {
      const look = () => workload.whatIsMissing(sinceMs)
      await this.poller.untilNothingIsMissing('not at rest', look, 300)
    }
  }
}
