/**
 * Cuts the power of all nodes under transactions, with default settings. Each transaction stays or
 * goes as a whole, a confirmed one stays, and none blocks its readers.
 */
import { present } from '#foundation/base'
import { World } from '#foundation/simulated'
import type { Trace } from '#foundation/simulated'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { ProfileBounds, Simulation } from '../../seeds.ts'
import { describeCluster, drawOfSize } from '../profile.ts'
import type { ClusterProfile } from '../profile.ts'
import { withRacks } from '../racks.ts'
import { Scenario } from '../scenario.ts'
import { drawTransactions, TOPIC } from '../transactions/plan.ts'
import { createTopic } from '../transactions/requests.ts'
import { TransactionWorkload } from '../transactions/workload.ts'
import { withDefaultSettings } from './plan.ts'
import { Power } from './power.ts'
import { Scene } from './scene.ts'

/** It also takes plain records. Groups commit offsets for the other, so a lost tail rewinds none. */
const MIXED = { topic: TOPIC, partition: 1 }
/** On slow disks every transaction may exceed its timeout, so the cut waits only this long for one. */
const SLOW_DISKS_WAIT_MS = 30_000

export const transactionCuts: Simulation<ClusterProfile> = {
  name: 'transaction-cuts',
  draw,
  describe: describeCluster,
  run: (profile, { trace }) => new TransactionCutsScenario(profile, trace).run(),
}

/** Each of its `faults` is a power cut. One of its `faultKinds` may come just before. */
function draw(seed: number, bounds: ProfileBounds = {}): ClusterProfile {
  const prng = new World({ seed }).prng('transaction cuts profile')
  const cluster = drawOfSize(seed, prng.pick([3, 3, 3, 4]))
  const plan = present(drawTransactions(seed, 1), 'every seed has transactions')
  return withRacks({
    ...cluster,
    seed,
    nodes: withDefaultSettings(cluster.nodes).map((node) => ({
      ...node,
      properties: new Map([...node.properties, ...Object.entries(plan.nodeProperties)]),
    })),
    transactions: plan,
    aimsCuts: true,
    flushBeforeAck: false,
    network: {},
    operations: 0,
    faultKinds: ['kill', 'killAll', 'powerCut', 'cleanRestart', 'isolate', 'cutConnections'],
    faults: Math.min(prng.int(2, 4), bounds.faultsMax ?? Infinity),
  })
}

class TransactionCutsScenario extends Scenario<Scene> {
  readonly #prng = this.world.prng('cuts')
  readonly #power = new Power(this.scene)
  readonly #router = this.scene.router('neighbour')
  readonly #workload = new TransactionWorkload(
    this.world,
    this.profile,
    present(this.profile.transactions, 'every seed has transactions'),
  )
  #isOver = false

  constructor(profile: ClusterProfile, trace: Trace) {
    const scene = new Scene(profile, trace)
    super(scene, { inspector: scene.router('inspector').client })
  }

  protected async setUp(): Promise<void> {
    await this.cluster.format()
    this.spawn(this.keepNodesRunning())
    await this.poller.until('all nodes', () => this.cluster.isUp)
    // An unused topic that flushes must make no difference.
    if (this.#prng.chance(0.5)) await createTopic(this.#router, 'alone', 1, {}, 1)
  }

  protected runWorkload(): Promise<unknown> {
    return Promise.all([this.#workload.runApplications(), this.#writePlainRecords()])
  }

  protected async injectFaults(): Promise<void> {
    for (let round = 0; round < this.profile.faults; round++) {
      await this.#awaitCommits(this.#prng.int(1, 4))
      this.#power.slowSomeDisks()
      if (this.#prng.chance(0.5)) {
        await this.#workload.criticalMoment()
        this.nemesis.strike()
        this.scene.count('cuts after another fault')
        await this.#awaitCommits(this.#prng.int(0, 2))
      }
      if (this.#prng.chance(0.7)) await this.#workload.criticalMoment()
      this.#power.cut()
      this.nemesis.heal()
      this.nemesis.rethrow()
    }
    this.#isOver = true
    this.#workload.stop()
  }

  protected async check(): Promise<void> {
    this.scene.count('commits', this.#commitCount)
    await this.poller.untilNothingIsMissing('not whole', () => this.#workload.whatIsMissing(), 500)
    this.cluster.kill()
  }

  get #commitCount(): number {
    return this.#workload.ledger.entries.filter(({ status }) => status === 'committed').length
  }

  #awaitCommits(count: number): Promise<void> {
    const target = this.#commitCount + count
    const isSlow = this.cluster.nodes.some(({ machine }) => machine.volume.extraSyncMs > 0)
    const endMs = isSlow ? this.world.nowMs + SLOW_DISKS_WAIT_MS : Infinity
    return this.poller.until(
      'a commit',
      () => this.#commitCount >= target || this.world.nowMs > endMs,
    )
  }

  /** A cut may take these, so the replicas come back with different ends. */
  async #writePlainRecords(): Promise<void> {
    const { client } = this.#router
    const { ledger } = this.#workload
    while (!this.#isOver) {
      await this.sleep(this.#prng.int(1, 200))
      const leader = this.scene.stateOf(MIXED)?.leader ?? -1
      if (leader < 0) continue
      const entry = ledger.begin()
      entry.status = 'unsure'
      const value = Buffer.from(ledger.newValue(entry))
      const timestampMs = client.process.io.clock.wallMs()
      const records = buildBatch([{ key: value, value }], { timestampMs })
      const topicData = [{ name: TOPIC, partitionData: [{ index: MIXED.partition, records }] }]
      const request = { acks: -1, timeoutMs: 3_000, topicData }
      await client.send(leader, kafka.ProduceRequest, kafka.ProduceResponse, request, {
        version: 11,
      })
    }
  }
}
