/** Runs one seed of the requests profile: rounds of requests, and the faults that bring out what they have left. */
import type { Prng } from '#foundation/base'
import type { Trace } from '#foundation/simulated'
import { featureRecords } from '../cluster/cluster.ts'
import { Poller } from '../poller.ts'
import { runToEnd } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Fuzzer } from './fuzzer.ts'
import { Operator } from './operator.ts'
import type { RequestsProfile } from './profile.ts'
import { Scene } from './scene.ts'
import { watch } from './watch.ts'

const FUZZER_COUNT = 16
const DAY_MS = 86_400_000
/** The first outlasts sessions, locks and transactions; the second retention, offsets and int32 timeouts. */
const SKIPS_MS = [20 * 60_000, 30 * DAY_MS]
/** The time that the nodes get after a fault, for the work that it brings. */
const WORK_MS = 3_000
const START_MS_MAX = 60_000
/** Many times what a seed needs. A setting or a request must not make a node spin. */
const EVENTS_MAX = 1_000_000

export function runRequests(
  profile: RequestsProfile,
  { trace }: { trace: Trace },
): Promise<Outcome> {
  const scene = new Scene(profile, trace)
  const run = new RequestsRun(scene)
  return runToEnd(scene, () => run.play(), { eventsMax: EVENTS_MAX })
}

class RequestsRun {
  readonly #scene: Scene
  readonly #operator: Operator
  readonly #prng: Prng
  readonly #poller: Poller

  constructor(scene: Scene) {
    this.#scene = scene
    this.#operator = new Operator(scene)
    this.#prng = scene.world.prng('nemesis')
    this.#poller = new Poller(scene.world, {
      timeoutMs: START_MS_MAX,
      intervalMs: 100,
      sleep: (delayMs) => this.#operator.sleep(delayMs),
    })
  }

  async play(): Promise<void> {
    const { world, cluster, profile } = this.#scene
    for (const node of cluster.nodes) watch(node)
    await cluster.format(featureRecords(profile.featureLevels))
    await this.#startAll()
    await this.#operator.setUp()
    const machine = world.machine('clients')
    const fuzzers = Array.from(
      { length: FUZZER_COUNT },
      (_, index) => new Fuzzer(this.#scene, machine.process(`client ${index}`)),
    )
    const faults = [() => this.#skipTime(), () => this.#failOver(), () => this.#restart()]
    const roundCount = profile.faults + 1
    for (let round = 1; ; round++) {
      await this.#send(fuzzers, Math.ceil(profile.operations / roundCount))
      if (round === roundCount) break
      await this.#prng.pick(faults)()
      await this.#operator.tidyUp()
    }
    for (const fault of faults) await fault()
    // Now the timers that the nodes have set from what they had stored.
    await this.#skipTime()
    await this.#operator.tidyUp()
    await this.#operator.checkService()
    cluster.kill()
  }

  async #send(fuzzers: readonly Fuzzer[], count: number): Promise<void> {
    let left = count
    const loops = fuzzers.map(async (fuzzer) => {
      while (left-- > 0) await fuzzer.step()
    })
    await Promise.all(loops)
  }

  /** All machines sleep. That costs no events, and afterwards every timer is due. */
  async #skipTime(): Promise<void> {
    const { world, cluster } = this.#scene
    for (const skipMs of SKIPS_MS) {
      world.note(`nemesis: ${skipMs} ms pass`)
      for (const { process } of cluster.nodes) process?.freeze()
      await this.#operator.sleep(skipMs)
      for (const { process } of cluster.nodes) process?.thaw()
      await this.#operator.sleep(WORK_MS)
    }
  }

  async #failOver(): Promise<void> {
    const { world, cluster, node } = this.#scene
    const victim = cluster.node(node.parts.quorum.leaderId ?? -1) ?? this.#prng.pick(cluster.nodes)
    world.note(`nemesis: node ${victim.id} dies`)
    victim.kill()
    await this.#operator.sleep(WORK_MS)
    await this.#startAll()
  }

  async #restart(): Promise<void> {
    const { world, cluster } = this.#scene
    const isClean = this.#prng.chance(0.5)
    world.note(`nemesis: all nodes ${isClean ? 'stop' : 'die'}`)
    for (const node of cluster.nodes) {
      if (isClean) await node.stop()
      else node.kill()
    }
    await this.#startAll()
  }

  #startAll(): Promise<void> {
    const { cluster } = this.#scene
    cluster.start()
    return this.#poller.until('the start', () => cluster.isUp)
  }
}
