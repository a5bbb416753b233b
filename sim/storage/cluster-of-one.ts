import type { Telemetry } from '#foundation/io'
import { simJobPools } from '#foundation/simulated'
import type { Machine, SimProcess, World } from '#foundation/simulated'
import { JOURNAL_FILE, readJournal } from '#storage/log'
import { startNode } from '#app/node'
import type { PropertySource, RunningNode } from '#app/node'
import { checkInvariants, reportAssertions } from '../cluster/invariants.ts'
import { gatherOften } from '../gathering.ts'
import { Violation } from '../violation.ts'
import type { Profile } from './profile.ts'

/** On a slow disk, larger commits bypass the journal. */
const SLOW_ENTRY_BYTES_MAX = 64 * 1024

/** The node under test, on its own machine. It does not restart by itself. */
export class ClusterOfOne {
  readonly machine: Machine
  readonly logDirs: readonly string[]
  readonly #source: PropertySource
  #process: SimProcess | null = null
  #node: RunningNode | null = null
  starts = 0
  /** How often the node has logged each event of a move, and what its starts have found in the journal. */
  readonly counts: Record<string, number> = {}
  /** Called when the node reports a fatal error. */
  onGiveUp: (error: Error) => void = () => {}

  constructor(world: World, profile: Profile) {
    reportAssertions(world)
    this.machine = world.machine('node', { disk: profile.disk })
    this.logDirs = profile.logDirs
    this.#source = { origin: 'file', properties: profile.properties }
  }

  /** The node has finished starting, and its process is alive. */
  get isUp(): boolean {
    return this.#node !== null && this.#process?.isDead === false
  }

  get process(): SimProcess | null {
    return this.#process
  }

  /**
   * Starts the node, and first its machine if that has no power. Resolves with null when the node
   * serves, or with the reason why it did not start.
   */
  start(): Promise<Error | null> {
    this.starts += 1
    if (!this.machine.isOn) this.machine.powerOn()
    this.#countJournalFinds()
    return new Promise((resolve) => {
      const process = this.machine.start('highwater', async (started) => {
        const io = { ...started.io, openJobPool: simJobPools(started) }
        gatherOften(started.world.seed, io.clock)
        try {
          const node = await startNode({ ...io, telemetry: this.#counting(io.telemetry) }, [
            this.#source,
          ])
          this.#node = node
          process.afterStep = () => checkInvariants(node)
          void node.failed.then((error) => this.#giveUp(process, node, error))
          resolve(null)
        } catch (error) {
          if (process.isDead) return
          resolve(error as Error)
          process.kill()
        }
      })
      this.#process = process
      this.#node = null
      process.own({ die: () => resolve(new Error('died while it started')) })
    })
  }

  /** Every log dir has the clean shutdown file. */
  get isClean(): boolean {
    const { volume } = this.machine
    return this.logDirs.every((dir) => volume.has(`${dir}/.kafka_cleanshutdown`))
  }

  /**
   * Stops the node as SIGTERM does. Resolves with null, or with the reason why the stop was not
   * clean.
   */
  async stop(): Promise<Error | null> {
    const process = this.#process
    const node = this.#node
    if (process === null || node === null || process.isDead) return new Error('it was not up')
    const stopped = await new Promise<Error | null>((resolve) => {
      process.own({ die: () => resolve(new Error('died while it stopped')) })
      node.stop().then(
        () => resolve(null),
        (error: unknown) => resolve(error as Error),
      )
    })
    this.#node = null
    process.kill()
    return stopped
  }

  kill(): void {
    this.#process?.kill()
    this.#node = null
  }

  /** The power stays off until {@link start}. */
  powerCut(): void {
    this.machine.powerCut()
    this.#node = null
  }

  #countJournalFinds(): void {
    const { volume } = this.machine
    for (const dir of this.logDirs) {
      const path = `${dir}/${JOURNAL_FILE}`
      if (!volume.has(path)) continue
      const { frames } = readJournal(volume.durableBytes(path))
      const last = frames.at(-1)
      if (last?.overlapsPrevious && frames.at(-2)?.logicalPosition !== last.previousPosition)
        this.#count('torn frames before whole ones')
      const entries = frames.flatMap((frame) => frame.entries)
      if (entries.some((it) => it.kind === 'data' && it.bytes.length > SLOW_ENTRY_BYTES_MAX))
        this.#count('journals with the entries of a fast disk')
    }
  }

  #count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1
  }

  #counting(telemetry: Telemetry): Telemetry {
    return {
      metrics: telemetry.metrics,
      log: (level, event, message, fields) => {
        if (event.startsWith('log.move.')) {
          const byStart = message.includes('startup has completed') ? ' by a start' : ''
          this.#count(`moves ${event.slice('log.move.'.length)}${byStart}`)
        }
        if (event === 'log.journal.damaged' || event === 'log.journal.gap')
          this.machine.world.fail(new Violation('false alarm', `${event}: ${message}`))
        telemetry.log(level, event, message, fields)
      },
    }
  }

  /** Stops a node that reports a fatal error, as `highwater start` does. */
  async #giveUp(process: SimProcess, node: RunningNode, error: Error): Promise<void> {
    if (process.isDead) return
    this.machine.world.note(`the node gave up: ${error.message}`)
    this.onGiveUp(error)
    try {
      await node.stop()
    } catch {
      // The first error is already recorded.
    }
    process.kill()
  }
}
