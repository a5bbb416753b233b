/**
 * Runs one seed of the embedded profile. It restarts the program after each crash until the work is
 * done.
 */
import type { Prng } from '#foundation/base'
import { Trace, World } from '#foundation/simulated'
import type { Machine, SimProcess } from '#foundation/simulated'
import { snapshotOffsetOf } from '#libraries/embedded-log/directory'
import { reportAssertions } from '../cluster/invariants.ts'
import { FullDisk } from '../full-disk.ts'
import { Releases } from '../releases.ts'
import { runToEnd } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { SlowReader } from '../slow-reader.ts'
import { Violation } from '../violation.ts'
import { MachineFaults } from './faults.ts'
import { checkLostSegments } from './lost-segments.ts'
import { runMachine, runOnFullDisk } from './machine-program.ts'
import type { MachineLife } from './machine-program.ts'
import { MachineShadow } from './machine-shadow.ts'
import type { EmbeddedProfile } from './profile.ts'
import { Program } from './program.ts'
import { runReadOnly } from './read-only-program.ts'
import { LogShadow } from './shadow.ts'
import { PATH } from './trouble.ts'

const RUN_MS_MAX = 30 * 60_000
/** The log must open within this many tries after the last fault. A disk can stay full for 2 s. */
const STARTS_MAX = 150
const RESTART_MS = 20

export interface RunOptions {
  /** Called between a crash and the next start. Tests of the checkers use it to damage the log. */
  readonly whileDown?: (run: EmbeddedRun) => void
  readonly trace?: Trace
}

export function runEmbedded(profile: EmbeddedProfile, options: RunOptions = {}): Promise<Outcome> {
  const run = new EmbeddedRun(profile, options)
  return runToEnd(run, () => run.play(), { forMs: RUN_MS_MAX })
}

export class EmbeddedRun {
  readonly world: World
  readonly machine: Machine
  readonly shadow = new LogShadow()
  readonly counts: Record<string, number> = {}
  starts = 0
  readonly #profile: EmbeddedProfile
  readonly #whileDown: (run: EmbeddedRun) => void
  readonly #prng: Prng
  readonly #faults: MachineFaults
  readonly #clerk: SimProcess
  readonly #machineShadow = new MachineShadow()
  readonly #releases: Releases
  readonly #reader: SlowReader
  /** The path of the snapshot that rotted last. */
  #rotten: string | null = null
  #readOnly: SimProcess | null = null
  /** Set while the program fills the disk and frees it. */
  #fullDisk: FullDisk | null = null
  #operationsLeft: number
  #faultsLeft: number

  constructor(profile: EmbeddedProfile, { whileDown, trace = new Trace(0) }: RunOptions) {
    this.#profile = profile
    this.#whileDown = whileDown ?? (() => {})
    this.world = new World({ seed: profile.seed, trace })
    reportAssertions(this.world)
    // The library's append is synchronous, so it may write on the event loop while a flush is
    // pending.
    this.machine = this.world.machine('a', { disk: { ...profile.disk, mayStopLoops: true } })
    this.machine.process('setup').io.disk.makeDirectory('/data')
    this.#prng = this.world.prng('nemesis')
    this.#faults = new MachineFaults(this.machine, this.#prng)
    this.#clerk = this.world.machine('clerk').process('clerk')
    this.#releases = new Releases(
      this.world,
      Math.ceil(profile.operations / 3),
      profile.machine?.bug,
    )
    this.#reader = new SlowReader('slow', this.world.prng('reader'), this.#releases, (what) =>
      this.#count(what),
    )
    this.#operationsLeft = profile.operations
    this.#faultsLeft = profile.faults
  }

  async play(): Promise<void> {
    for (let idle = 0; this.#operationsLeft > 0;) {
      const before = this.#operationsLeft
      await this.#life()
      idle = this.#operationsLeft < before || this.#faultsLeft > 0 ? 0 : idle + 1
      if (idle > STARTS_MAX) throw new Violation('recovery', 'the log cannot be opened any more')
    }
    this.#faults.heal()
    await this.#fillDisk()
    // A last run without operations or faults checks the content of the log.
    const { opens } = this.#machineShadow
    await this.#life()
    const isChecked =
      this.#profile.machine === null
        ? !this.shadow.mayHaveLostTail
        : this.#machineShadow.opens > opens
    if (!isChecked) throw new Violation('recovery', 'a healthy disk fails')
    if (this.#releases.wasFixed) this.#count('fixed states')
    this.#readOnly?.kill()
    if (this.#profile.machine !== null || this.shadow.end <= this.shadow.startMax) return
    await checkLostSegments(this.machine.process('last'), this.#prng, this.shadow.end)
    this.#count('logs without segments')
  }

  async #fillDisk(): Promise<void> {
    const { machine, faults } = this.#profile
    if (!machine?.wayBack) return
    // The end of the last fault `noSpace` would add space.
    await this.#sleep(2_000)
    const story = (this.#fullDisk = new FullDisk(machine.wayBack, this.#prng, faults > 0))
    while (!story.isOver) await this.#life()
    this.#fullDisk = null
    this.#count('ways back from a full disk')
  }

  #count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1
  }

  /** Starts the program, and resolves when it has exited or was killed. */
  async #life(): Promise<void> {
    await this.#sleep(RESTART_MS)
    if (!this.machine.isOn) this.machine.powerOn()
    if (this.#profile.machine !== null && this.#fullDisk === null && this.#prng.chance(0.3))
      this.#rotSnapshot()
    this.#whileDown(this)
    this.starts += 1
    let process: SimProcess | null = null
    await new Promise<void>((resolve, reject) => {
      process = this.machine.start('program', (self) => {
        self.own({ die: (isPowerCut) => this.#died(isPowerCut, resolve) })
        void this.#harm(self)
        this.#runProgram(self).then(resolve, (error: Error) => {
          if (!self.isDead) reject(error)
        })
      })
    })
    ;(process as SimProcess | null)?.kill()
  }

  #runProgram(process: SimProcess): Promise<void> {
    const profile = this.#profile
    const { machine } = profile
    const prng = this.world.prng(`program ${this.starts}`)
    const take = (): boolean => this.#operationsLeft > 0 && this.#operationsLeft-- > 0
    if (machine === null) return new Program(process, profile, this.shadow, prng, take).run()
    const life: MachineLife = {
      process,
      profile,
      machine,
      shadow: this.#machineShadow,
      releases: this.#releases,
      reader: this.#reader,
      prng,
      hasRottenSnapshot: this.#rotten !== null && this.machine.volume.has(this.#rotten),
      take,
      count: (what) => this.#count(what),
    }
    if (machine.hasReadOnly && this.#readOnly?.isDead !== false) {
      this.#readOnly = this.machine.start('read-only', (self) =>
        runReadOnly({ ...life, process: self, prng: this.world.prng(`read-only ${this.starts}`) }),
      )
    }
    return this.#fullDisk === null ? runMachine(life) : runOnFullDisk(life, this.#fullDisk)
  }

  /** Flips a bit in the newest snapshot, unless the last one that rotted is still there. */
  #rotSnapshot(): void {
    const { volume } = this.machine
    const directory = volume.has(PATH) ? volume.node(PATH) : null
    if (directory?.kind !== 'directory') return
    if (this.#rotten !== null && volume.has(this.#rotten)) return
    const names = [...directory.entries.keys()].filter((name) => snapshotOffsetOf(name) !== null)
    const newest = names.sort().at(-1)
    if (newest === undefined) return
    this.#rotten = `${PATH}/${newest}`
    const position = this.#prng.int(0, volume.file(this.#rotten).image.sizeBytes - 1)
    volume.flipBit(this.#rotten, position, this.#prng.int(0, 7))
  }

  #died(isPowerCut: boolean, resolve: () => void): void {
    if (isPowerCut) this.shadow.mayHaveLostTail = true
    // The process may have died inside a disk call. Let that call unwind first.
    this.world.schedule(0, 'the program is gone', resolve)
  }

  /** Injects faults while the process lives. */
  async #harm(process: SimProcess): Promise<void> {
    const { faultKinds, faultGapMs } = this.#profile
    const [from, to] = faultGapMs
    while (faultKinds.length > 0 && this.#faultsLeft > 0) {
      const gapMs = from + this.#prng.float() * (to - from)
      await this.#sleep(gapMs)
      if (process.isDead || this.#operationsLeft === 0) return
      this.#faultsLeft -= 1
      this.#faults.strike(this.#prng.pick(faultKinds), process)
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#clerk.io.clock.after(delayMs, resolve))
  }
}
