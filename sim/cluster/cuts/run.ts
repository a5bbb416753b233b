/**
 * Runs one seed with aimed power cuts. In each round clients write, an operator changes partitions,
 * and all nodes lose power. What was on disk must survive, and what was reported as done stays done.
 */
import type { Trace } from '#foundation/simulated'
import type { ClusterProfile } from '../profile.ts'
import { Scenario } from '../scenario.ts'
import { Operator } from './operator.ts'
import { Power } from './power.ts'
import { Scene } from './scene.ts'

/** By then the background flush has reached the first records of a round. */
const FLUSHED_MS = 6_500

export class CutsScenario extends Scenario<Scene> {
  readonly #prng = this.world.prng('cuts')
  readonly #power = new Power(this.scene)
  readonly #operator = new Operator(this.scene, this.poller)
  #isOver = false

  constructor(profile: ClusterProfile, trace: Trace) {
    const scene = new Scene(profile, trace)
    super(scene, { inspector: scene.router('inspector').client })
  }

  protected async setUp(): Promise<void> {
    await this.cluster.format()
    this.spawn(this.keepNodesRunning())
    await this.poller.until('all nodes', () => this.cluster.isUp)
    await this.#operator.createTopics()
    await this.#recoverAndCheck()
  }

  /** Each round starts the clients. This watches which of their writes reach the disks. */
  protected async runWorkload(): Promise<void> {
    while (!this.#isOver) {
      if (!this.scene.isCut) for (const topic of this.#operator.topics) topic.noteWhatIsOnDisk()
      await this.sleep(50)
    }
  }

  protected async injectFaults(): Promise<void> {
    for (let round = 0; round < this.profile.faults; round++) {
      for (const topic of this.#operator.topics) this.#operator.startClient(topic)
      await this.sleep(round === 0 ? FLUSHED_MS : this.#prng.int(200, 2_000))
      if (this.#prng.chance(0.3)) await this.#operator.changeRack()
      await this.#cutDuring(await this.#prepareOperation())
      await this.#recoverAndCheck()
    }
    this.#isOver = true
  }

  /** Each round has run its own checks. */
  protected check(): void {
    this.cluster.kill()
  }

  /** Returns the operations at which the cut aims, one for each partition. Others may have just ended. */
  async #prepareOperation(): Promise<() => Promise<unknown>> {
    const operator = this.#operator
    const partition = this.#prng.pick(operator.partitions)
    const returnedId = this.#prng.chance(0.2) ? await operator.keepReplicaAway(partition) : null
    this.#power.slowSomeDisks()
    const others = operator.partitions.filter(({ topic }) => topic !== partition.topic)
    const operateOn = (some: typeof others) => Promise.all(some.map((it) => operator.operate(it)))
    if (returnedId !== null && this.#prng.chance(0.6)) {
      return () => Promise.all([operator.leaveOnly(partition, returnedId), operateOn(others)])
    }
    if (this.#prng.chance(0.4)) await operateOn(operator.partitions)
    return () => operateOn(operator.partitions)
  }

  /** A step is a change of the cluster's metadata. An interrupted operation ends after the restart. */
  async #cutDuring(operate: () => Promise<unknown>): Promise<void> {
    const { scene } = this
    let isDone = false
    const operating = operate().then(() => (isDone = true))
    this.spawn(operating)
    await this.#power.aim(
      this.#prng.pick([this.#prng.int(1, 10), Infinity]),
      () => scene.views[0]?.offsetLast ?? -1,
      () => isDone,
    )
    scene.count(`cuts ${isDone ? 'after' : 'during'} an operation`)
    scene.isCut = true
    this.#power.cut()
    if (this.#prng.chance(0.2)) {
      await this.poller.until('all nodes', () => this.cluster.isUp)
      await this.sleep(this.#prng.int(0, 1_500))
      scene.count('cuts during a recovery')
      this.#power.cut()
    }
    await operating
  }

  async #recoverAndCheck(): Promise<void> {
    const { topics } = this.#operator
    await Promise.all(topics.map((topic) => topic.stop()))
    // A coordinator's first answers must be right too.
    await Promise.all(topics.map((topic) => topic.checkOffset()))
    await this.poller.untilNothingIsMissing('not whole', () => this.#whatIsMissing(), 200)
    for (const topic of topics) await topic.checkRecords()
    this.#operator.checkMetadata()
    this.scene.isCut = false
  }

  #whatIsMissing(): string | null {
    const { views } = this.scene
    if (!this.cluster.isUp) return 'a node is down'
    if (views[0]?.offsetLast !== views.at(-1)?.offsetLast) return 'a node has old metadata'
    const apart = this.#operator.partitions.find((partition) => {
      const state = this.scene.stateOf(partition)
      return state === undefined || state.leader < 0 || state.isr.length < state.replicas.length
    })
    if (apart !== undefined) return `${apart.topic} is not in sync`
    for (const partition of this.#operator.partitions) {
      const id = this.scene.findWrongFlush(partition)
      if (id !== undefined)
        return `node ${id} does not flush ${partition.topic} by the manual's rule`
    }
    return null
  }
}
