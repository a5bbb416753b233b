/** A user's program, on a machine of its own. It runs a copy of the state machine, and is restarted. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Machine, SimProcess, World } from '#foundation/simulated'
import { LogError } from '#libraries/embedded-log'
import type { LogEvent } from '#libraries/embedded-log'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { erases, isRefusedByFault } from '../erasing.ts'
import type { Change, Release, Releases, Result, State } from '../releases.ts'
import { SlowReader } from '../slow-reader.ts'
import { isAboutSpoiledState } from '../spoiling.ts'
import { Violation } from '../violation.ts'
import { clientOn } from './clients.ts'
import type { History, Writer } from './history.ts'
import type { ReplicatedProfile } from './profile.ts'

export const LOG_NAME = 'shop'

/** What all programs of a seed share. */
export interface Surroundings {
  readonly world: World
  readonly profile: ReplicatedProfile
  readonly history: History
  readonly releases: Releases
}

/** One opening of the state machine. */
interface Copy extends Writer {
  readonly process: SimProcess
  readonly machine: ReplicatedMachine<State, Change, Result>
  readonly release: Release
  shallClose: boolean
}

export class Program {
  readonly machine: Machine
  process: SimProcess
  commitCount = 0
  /** It has closed the log for good. */
  hasEnded = false
  /** Called when a commit has resolved. */
  onConfirmed: () => void = () => {}
  readonly #world: World
  readonly #profile: ReplicatedProfile
  readonly #history: History
  readonly #releases: Releases
  readonly #reader: SlowReader
  readonly #prng: Prng
  /** It ends when it has confirmed so many commits. */
  #commitCountMax = Infinity

  constructor(
    world: World,
    profile: ReplicatedProfile,
    history: History,
    releases: Releases,
    name: string,
  ) {
    this.machine = world.machine(name)
    this.#world = world
    this.#profile = profile
    this.#history = history
    this.#releases = releases
    this.#prng = world.prng(name)
    this.#reader = new SlowReader(name, world.prng(`reader of ${name}`), releases, history.count)
    this.process = this.#start()
  }

  endAfterNextCommit(): void {
    this.#commitCountMax = this.commitCount + 1
  }

  get #isOver(): boolean {
    return this.commitCount >= this.#commitCountMax
  }

  #start(): SimProcess {
    const process = this.machine.start('app', (it) => this.#main(it))
    const restart = (): void => void (this.process = this.#start())
    const die = () => this.#world.schedule(this.#prng.int(1, 500), 'restart a program', restart)
    process.own({ die })
    return process
  }

  async #main(process: SimProcess): Promise<void> {
    while (!this.#isOver) {
      await sleep(process.io.clock, this.#prng.int(1, this.#profile.thinkMs))
      const release = this.#releases.draw({
        onApply: ({ id }, result) => this.#history.applied(id, result),
        onMigrate: () => this.#maybeCrash(process),
      })
      const copy = await this.#open(process, release).catch((error: unknown) =>
        this.#check(error, { release }),
      )
      if (copy === undefined) continue
      const writing = Array.from({ length: this.#profile.clients }, () =>
        this.#keepCalling(copy, (signal) => this.#write(copy, signal)),
      )
      const visiting = this.#reader.isActive
        ? [this.#keepCalling(copy, () => this.#visit(copy))]
        : []
      // The reader goes on while the writers wait for a leader that is cut off.
      await Promise.all([
        ...writing,
        ...visiting,
        this.#keepCalling(copy, (signal) => this.#read(copy, signal)),
      ])
      await copy.machine.close()
    }
    this.hasEnded = true
  }

  /** The next steps of an upgrade take a few requests. */
  #maybeCrash(process: SimProcess): void {
    if (this.#profile.faults === 0 || !this.#prng.chance(0.1)) return
    this.#history.count('crashes in an upgrade')
    this.#world.schedule(this.#prng.int(0, this.#prng.pick([5, 100])), 'nemesis: kill', () =>
      process.kill(),
    )
  }

  async #open(process: SimProcess, release: Release): Promise<Copy> {
    const history = this.#history
    const { mode, snapshotBytes, timeoutMs } = this.#profile.log
    const exclusive = mode === 'exclusive'
    const writer = { name: process.name, fencedAt: Infinity }
    const noteFence = exclusive ? history.beginFencing(writer) : null
    const endMin = history.end
    const { versionMin } = this.#releases
    const machine = await ReplicatedMachine.open(clientOn(process, this.#profile), LOG_NAME, {
      exclusive,
      snapshotBytes,
      timeoutMs,
      ...release,
      onEvent: (event) => this.#checkEvent(event, release),
    })
    this.#note(`has opened the log at ${machine.appliedEnd}`)
    history.read(writer.name, machine.state, endMin)
    noteFence?.(machine.log.end)
    this.#releases.read(machine, release.autoUpgrade ? release.version : versionMin)
    if (machine.log.start > 0) history.count('openings of a trimmed log')
    const first = machine.state
    void machine
      .waitFor((state) => state !== first)
      .then(
        () => history.count('upgrades and snapshots that a running copy took'),
        () => {},
      )
    return Object.assign(writer, { process, machine, release, shallClose: false })
  }

  async #keepCalling(copy: Copy, call: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const prng = this.#prng
    const { clock } = copy.process.io
    while (!copy.shallClose && !this.#isOver) {
      const stop = new AbortController()
      if (prng.chance(0.05)) clock.after(prng.pick([1, 5, 500]), () => stop.abort())
      await call(stop.signal).catch((error: unknown) => this.#check(error, copy))
      await sleep(clock, prng.chance(0.3) ? 0 : prng.int(1, this.#profile.thinkMs))
    }
  }

  async #visit({ machine, process }: Copy): Promise<void> {
    if (this.#prng.chance(0.6)) return
    await this.#reader.visit(machine, () => sleep(process.io.clock, 1_100))
    this.#history.count('visits of a named reader')
  }

  async #read({ name, machine }: Copy, signal: AbortSignal): Promise<void> {
    const history = this.#history
    const endMin = history.end
    const { versionMin } = this.#releases
    await machine.sync({ signal })
    history.read(name, machine.state, endMin)
    this.#releases.read(machine, versionMin)
    history.count('syncs')
  }

  async #write(copy: Copy, signal: AbortSignal): Promise<void> {
    const prng = this.#prng
    const { machine, release } = copy
    const chance = prng.float()
    const unlessSpoiled = (error: unknown): void => {
      if (!isAboutSpoiledState(error)) throw error
      this.#history.count('snapshots of a spoiled state')
    }
    if (release.version < this.#releases.newest && prng.chance(0.25)) {
      copy.shallClose = true
    } else if (machine.version < release.version && prng.chance(0.3)) {
      this.#releases.upgrading(release.version)
      await machine.upgrade({ signal })
      this.#releases.read(machine, release.version)
      this.#history.count('calls of upgrade')
    } else if (chance < 0.05 && erases(this.#world)) {
      await machine
        .erase({ signal, waitMs: 1_000 })
        .then(() => this.#history.count('erasures'), unlessSpoiled)
    } else if (chance < 0.9) {
      const isConditional = this.#profile.log.mode !== 'kafka' && prng.chance(0.25)
      const length = prng.pick([1, 1, 1, 3])
      const ifEnd = isConditional ? machine.appliedEnd : undefined
      await Promise.all(Array.from({ length }, () => this.#commit(copy, ifEnd, signal)))
    } else if (chance < 0.96) {
      await machine.snapshot({ signal }).catch(unlessSpoiled)
    } else {
      copy.shallClose = true
    }
  }

  async #commit(copy: Copy, ifEnd: number | undefined, signal: AbortSignal): Promise<void> {
    const history = this.#history
    const change = history.newChange(copy, ifEnd)
    this.#note(`commits ${change.id}${ifEnd === undefined ? '' : ` if the end is ${ifEnd}`}`)
    try {
      const result = await copy.machine.commit({ id: change.id }, { ifEnd, signal })
      history.confirmed(change, result)
      this.#releases.compare(change.id, result)
    } catch (error) {
      this.#check(error, copy)
      history.failed(change, (error as LogError).mayBeStored)
      return
    }
    this.#note(`has stored ${change.id} at ${change.offset}`)
    history.count(ifEnd === undefined ? 'commits' : 'conditional commits')
    this.commitCount += 1
    this.onConfirmed()
  }

  /** Throws the error again unless the run explains it. */
  #check(error: unknown, copy: { readonly release: Release; shallClose?: boolean }): undefined {
    if (!(error instanceof LogError)) throw error
    const { code, message, mayBeStored } = error
    this.#note(`is told ${code}: ${message}`)
    this.#history.count(`${code} errors`)
    if (code === 'FENCED' || code === 'OUTDATED') copy.shallClose = true
    if (this.#releases.explains(copy.release, message)) return
    if (isAboutSpoiledState(error)) throw new Violation('spoiled state', `${code}: ${message}`)
    if (['UNAVAILABLE', 'ABORTED', 'CONFLICT', 'SNAPSHOT_FAILED'].includes(code)) return
    if (isRefusedByFault(error)) return
    if (code === 'BUSY' && message.startsWith('Cannot erase')) return
    if (code === 'OUT_OF_RANGE' && mayBeStored) return
    if (code === 'FENCED' && this.#profile.log.mode === 'exclusive') return
    throw new Violation('error', `${code}: ${message}`)
  }

  #checkEvent({ event, message }: LogEvent, release: Release): void {
    if (event === 'log.machine.stopped' && this.#releases.explains(release, message)) return
    if (event === 'log.machine.behind' && !release.autoUpgrade) return
    if (event === 'log.snapshot.failed') this.#history.count('failed snapshots')
    else if (event === 'log.reader.failed') this.#history.count('positions that were not stored')
    else this.#world.fail(new Violation('error', `${event}: ${message}`))
  }

  #note(what: string): void {
    this.#world.note(`program: ${this.machine.name} ${what}`)
  }
}
