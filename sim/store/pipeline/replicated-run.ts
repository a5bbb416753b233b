/** Runs one seed in which several programs share a pipeline from one topic to another. */
import type { SimProcess, Trace } from '#foundation/simulated'
import { strikeLeader } from '../../cluster/leader-faults.ts'
import { clientOn } from '../../replicated/clients.ts'
import { strikeProgram } from '../../replicated/mishaps.ts'
import { TICK_MS } from '../../replicated/profile.ts'
import { LOG_NAME } from '../../replicated/program.ts'
import type { ReplicatedStoreProfile } from '../profile.ts'
import { StoreClusterScenario } from '../replicated-run.ts'
import { Audit } from './audit.ts'
import { Ending } from './ending.ts'
import type { PipelinePlan } from './plan.ts'
import { PipelineProgram } from './program.ts'
import { PipelineScene } from './scene.ts'
import { STORIES } from './stories.ts'
import { INPUT, OUTPUT } from './tables.ts'
import { Topics } from './topics.ts'

/** The requests of a publisher at which its program may be struck. */
const AIMS = /^(InitProducerId|OffsetFetch|AddPartitionsToTxn|TxnOffsetCommit|EndTxn)/
const TOPICS = [LOG_NAME, INPUT, OUTPUT, '__transaction_state', '__consumer_offsets']
/** Another instance has the lease by then. */
const PAUSE_MS = 8_000

export class PipelineScenario extends StoreClusterScenario {
  readonly #plan: PipelinePlan
  readonly #programs: PipelineProgram[] = []
  readonly #pipeline = new PipelineScene(
    this.world,
    this.host,
    this.cluster.nodes.map(({ machine }) => machine),
  )
  readonly #topics: Topics
  readonly #audit: Audit
  #aimedCount = 0
  #endMs = 0

  constructor(profile: ReplicatedStoreProfile, plan: PipelinePlan, trace: Trace) {
    super(profile, trace)
    const client = clientOn(this.world.machine('writer').process('app'), profile)
    this.#plan = plan
    this.#pipeline.isOrdered = plan.isOrdered
    this.#pipeline.recordsSetTimers = !plan.seeks
    this.#topics = new Topics(client, this.poller, this.world.prng('writer'), !plan.losesEnds)
    this.#audit = new Audit(this.#pipeline, this.#topics, plan.losesEnds)
  }

  protected override async setUp(): Promise<void> {
    const { world, profile } = this
    await super.setUp()
    await this.#topics.create()
    await this.#topics.writeToEach()
    if (this.#plan.beginsLate) {
      await this.#audit.passOver()
      await this.sleep(10)
      this.#pipeline.fromMs = Math.floor(world.wallStartMs + world.nowMs)
    }
    for (let index = 0; index < profile.log.programs; index++) {
      const machine = world.machine(`app${index}`)
      const program = new PipelineProgram(this.#pipeline, machine, profile.store.snapshotBytes)
      program.hasWrongClock = index === 0 && profile.store.hasWrongClock
      this.#programs.push(program)
    }
    await this.poller.until('the first transaction', () => this.#pipeline.model.depth > 0)
    this.#endMs = world.nowMs + 2 * profile.operations * TICK_MS
  }

  protected async runWorkload(): Promise<void> {
    const { prng, world } = this
    const sometime = (): Promise<void> => this.sleep(prng.int(0, this.#endMs - world.nowMs))
    const growing = this.#plan.grows && sometime().then(() => this.#topics.grow())
    const seeking = this.#plan.seeks && sometime().then(() => this.#seekBack())
    for (const step of [growing, seeking]) if (step) this.spawn(step)
    while (world.nowMs < this.#endMs) {
      await this.#topics.writeSome()
      await this.#audit.noteStableEnds()
      await this.sleep(prng.int(0, 700))
    }
    await growing
  }

  protected async injectFaults(): Promise<void> {
    const { cluster, nemesis, prng, profile, world } = this
    this.planKafka(this.#endMs)
    for (let faults = 0; faults < profile.faults && world.nowMs < this.#endMs; faults++) {
      await this.sleep(2 * nemesis.gapMs())
      const dice = prng.float()
      if (dice < 0.35) strikeProgram(world, cluster, prng.pick(this.#programs), prng)
      else if (dice < 0.65) nemesis.strike()
      else if (dice < 0.9)
        await strikeLeader(cluster, nemesis, this.inspector, prng, prng.pick(TOPICS))
      else {
        this.#pipeline.latestMs()
        prng.pick(cluster.nodes).machine.jumpWall(prng.int(-3_000, 3_000))
        this.#pipeline.latestMs()
      }
    }
    await this.sleep(Math.max(0, this.#endMs - world.nowMs))
    nemesis.heal()
    this.#pipeline.isCalm = true
  }

  protected async check(): Promise<void> {
    const { cluster } = this
    const [topics, audit] = [this.#topics, this.#audit]
    const ending = new Ending(this.#pipeline, this.#programs, this.poller, audit)
    const settle = async (): Promise<void> => {
      const lastOffsets = await topics.writeToEach()
      const whatIsMissing = async (): Promise<string | null> => {
        await ending.until('programs at rest')
        return audit.checkInput(lastOffsets)
      }
      await this.poller.untilNothingIsMissing('inbox', whatIsMissing, 1_000)
      await ending.drain()
    }
    await this.poller.until('the last thaw', () =>
      this.#programs.every(({ process }) => !process.isFrozen),
    )
    await topics.endTransactions()
    await settle()
    for (const story of this.#plan.stories) {
      this.world.note(`nemesis: the story ${story}`)
      await STORIES[story]({ ending, topics, audit, cluster, sleep: (ms) => this.sleep(ms) })
      await settle()
      this.scene.count(`stories of ${story}`)
    }
    await ending.checkKeysAndTimers()
    cluster.kill()
  }

  protected override onRequest(process: SimProcess, name: string): void {
    const { prng, world } = this
    const mayStrike = world.nowMs < this.#endMs && this.profile.faults > 0 && AIMS.test(name)
    if (!mayStrike || this.#aimedCount >= this.#plan.aimedFaults || !prng.chance(0.05)) return
    this.#aimedCount += 1
    this.scene.count('faults in the middle of publishing')
    const kills = prng.chance(0.5)
    world.schedule(prng.pick([0, 0, 1, 5]), `nemesis: strike at ${name}`, () => {
      world.note(`nemesis: ${kills ? 'kill' : 'pause'} ${process.machine.name} at ${name}`)
      if (kills) return process.kill()
      process.freeze()
      world.schedule(PAUSE_MS, 'nemesis: enough', () => process.thaw())
    })
  }

  async #seekBack(): Promise<void> {
    const { model, isCalm } = this.#pipeline
    if (model.applied.length === 0 || isCalm) return
    const { partition, offset } = this.prng.pick(model.applied)
    const seek = { partition, offset, isConfirmed: false }
    this.#audit.seek = seek
    const program = this.prng.pick(this.#programs)
    seek.isConfirmed = (await program.seek({ to: offset, partition, ids: 'same' })) !== null
    if (seek.isConfirmed) this.scene.count('seeks back')
  }
}
