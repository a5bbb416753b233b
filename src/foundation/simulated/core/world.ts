/**
 * Simulated machines with disks, a network between them and processes on them, all driven by one
 * seed. Tests inject faults by calls ({@link Machine.powerCut}, `network.block`, `volume.inject`), or
 * by the probabilities in the options.
 */
import type { Prng } from '#foundation/base'
import type { Entropy, Io, Usage } from '#foundation/io'
import { DiskGate } from '../disk/disk-gate.ts'
import { diskOf } from '../disk/disk.ts'
import { Volume } from '../disk/volume.ts'
import type { VolumeOptions } from '../disk/volume.ts'
import type { SimNetworkOptions } from '../network/medium.ts'
import { SimNetwork } from '../network/network.ts'
import { SimClock } from './clock.ts'
import { SimLoop } from './loop.ts'
import { SimTelemetry } from './telemetry.ts'
import { Timeline } from './timeline.ts'
import type { Actor, Host, Owned, ScheduledEvent, TimelineOptions, WorkCosts } from './timeline.ts'

export interface WorldOptions extends TimelineOptions {
  readonly network?: SimNetworkOptions
}

export class World extends Timeline {
  readonly network: SimNetwork
  readonly machines: Machine[] = []

  constructor(options: WorldOptions) {
    super(options)
    this.network = new SimNetwork(this, this.machines, options.network ?? {})
  }

  /** Adds a machine, switched on. */
  machine(name: string, options: MachineOptions = {}): Machine {
    const machine = new Machine(this, name, options)
    this.machines.push(machine)
    return machine
  }
}

export interface MachineOptions {
  /** More host names or addresses for the machine. */
  readonly hosts?: readonly string[]
  /** How much faster than world time its clocks run, in parts per million. */
  readonly driftPpm?: number
  /** How far its wall clock is off. */
  readonly wallOffsetMs?: number
  readonly disk?: VolumeOptions
  /** The bandwidth of each of its connections, in each direction. Default: no limit. */
  readonly linkBytesPerSecond?: number
}

/** A simulated computer with a disk, a monotonic clock, a wall clock and an IP address. */
export class Machine implements Host {
  readonly world: World
  readonly name: string
  readonly address: string
  readonly hosts: ReadonlySet<string>
  readonly volume: Volume
  readonly processes = new Set<SimProcess>()
  /** How many milliseconds its clocks advance in one millisecond of world time. */
  readonly clockRate: number
  readonly linkBytesPerSecond: number
  /** While this is null, work takes no time. It may be changed at any time. */
  costs: WorkCosts | null = null
  isOn = true
  #monotonicStartMs: number
  #wallOffsetMs: number
  #started = 0
  readonly #prng: Prng

  constructor(world: World, name: string, options: MachineOptions) {
    this.world = world
    this.name = name
    this.address = `10.0.0.${world.machines.length + 1}`
    this.hosts = new Set([name, this.address, ...(options.hosts ?? [])])
    this.clockRate = 1 + (options.driftPpm ?? 0) / 1e6
    this.linkBytesPerSecond = options.linkBytesPerSecond ?? Infinity
    this.#wallOffsetMs = options.wallOffsetMs ?? 0
    this.#prng = world.prng(`machine ${name}`)
    this.#monotonicStartMs = this.#prng.int(0, 1_000_000)
    this.volume = new Volume(this, options.disk ?? {})
  }

  get monotonicMs(): number {
    return this.#monotonicStartMs + this.world.nowMs * this.clockRate
  }

  get wallMs(): number {
    const elapsedMs = this.world.nowMs * this.clockRate
    return Math.floor(this.world.wallStartMs + elapsedMs + this.#wallOffsetMs)
  }

  /** Steps the wall clock, in either direction. */
  jumpWall(deltaMs: number): void {
    this.world.note(`wall clock of ${this.name} jumps ${deltaMs}`)
    this.#wallOffsetMs += deltaMs
  }

  /**
   * Starts a process that runs `main` in a new event. If `main` throws or rejects, the world's run
   * fails, unless the process was killed.
   */
  start(name: string, main: (process: SimProcess) => void | Promise<void>): SimProcess {
    const process = this.process(`${name}#${this.#started++}`)
    this.world.schedule(0, `start ${process.name}`, () => void this.#main(process, main), process)
    return process
  }

  /** Creates a process without a main function, for tests that use its `io` directly. */
  process(name: string): SimProcess {
    if (!this.isOn) throw new Error(`Cannot start ${name} on ${this.name}: it has no power`)
    const process = new SimProcess(this, `${this.name}/${name}`)
    this.processes.add(process)
    return process
  }

  /**
   * Cuts the power. All processes die, their peers are not told, and the disk may lose unsynced
   * data ({@link Volume.powerCut}).
   */
  powerCut(keepChance?: number): void {
    if (!this.isOn) return
    this.isOn = false
    for (const process of this.processes) process.end('power cut', true)
    this.volume.powerCut(keepChance)
    this.world.network.powerChanged(this)
  }

  /** Restores the power. Peers that still send on old connections now get a reset. */
  powerOn(): void {
    this.isOn = true
    this.#monotonicStartMs = this.#prng.int(0, 1_000_000) - this.world.nowMs * this.clockRate
    this.world.network.powerChanged(this)
  }

  async #main(
    process: SimProcess,
    main: (process: SimProcess) => void | Promise<void>,
  ): Promise<void> {
    try {
      await main(process)
    } catch (error) {
      if (!process.isDead) this.world.fail(error)
    }
  }
}

/** A process on a machine, with its own `io`. A dead process cannot restart: start a new one. */
export class SimProcess implements Actor {
  readonly name: string
  readonly machine: Machine
  readonly loop: SimLoop
  readonly io: Io
  readonly telemetry: SimTelemetry
  isDead = false
  isFrozen = false
  /** World time of the last thaw. */
  thawedMs = 0
  /** Runs after each event of this process that it survives, once no microtask is left. */
  afterStep: (() => void) | null = null
  readonly #owned = new Set<Owned>()
  #parked: ScheduledEvent[] = []

  constructor(machine: Machine, name: string) {
    const { world } = machine
    this.name = name
    this.machine = machine
    this.loop = new SimLoop(this)
    this.telemetry = new SimTelemetry(this)
    const clock = new SimClock(this)
    const gate = new DiskGate(this, machine.volume)
    this.io = {
      clock,
      disk: diskOf(gate),
      network: world.network.of(this),
      entropy: simEntropy(world.prng(`entropy ${name}`)),
      telemetry: this.telemetry,
      usage: simUsage(clock, gate),
    }
  }

  get world(): World {
    return this.machine.world
  }

  /**
   * Like SIGKILL: drops timers and pending calls, and closes files and connections. The page cache
   * stays. The process may also call this on itself.
   */
  kill(): void {
    this.end('kill', false)
  }

  /** Like SIGSTOP: the process gets no events until {@link thaw}. */
  freeze(): void {
    this.isFrozen = true
  }

  /** Like SIGCONT: the events that became due meanwhile run now, in order. */
  thaw(): void {
    this.isFrozen = false
    this.thawedMs = this.world.nowMs
    const parked = this.#parked
    this.#parked = []
    for (const event of parked) this.world.reschedule(event)
  }

  park(event: ScheduledEvent): void {
    this.#parked.push(event)
  }

  own(resource: Owned): void {
    this.#owned.add(resource)
  }

  disown(resource: Owned): void {
    this.#owned.delete(resource)
  }

  end(reason: string, isPowerCut: boolean): void {
    if (this.isDead) return
    this.isDead = true
    this.#parked = []
    this.world.note(`${reason} ${this.name}`)
    for (const resource of this.#owned) resource.die(isPowerCut)
    this.#owned.clear()
    this.machine.processes.delete(this)
  }
}

/** Randomness that the seed decides. */
function simEntropy(prng: Prng): Entropy {
  return { randomBytes: (size) => prng.bytes(size), random: () => prng.float() }
}

/** A process's Usage. Its timers, its files and the time of its work are counted, but not its memory. */
function simUsage(clock: SimClock, gate: DiskGate): Usage {
  const startedMonotonicMs = clock.monotonicMs()
  const { openFilesMax } = gate.volume
  const { loop } = gate.process
  return {
    startedMs: clock.wallMs(),
    timerDelays: clock.timerDelays,
    loopTimes: () => ({
      busyMs: loop.busyMs,
      idleMs: Math.max(0, clock.monotonicMs() - startedMonotonicMs - loop.busyMs),
    }),
    cpuMs: () => loop.busyMs,
    residentBytes: () => 0,
    heapUsedBytes: () => 0,
    deviceBytes: () => null,
    countOpenFiles: () => Promise.resolve(gate.openFiles),
    openFilesMax: () => (openFilesMax === Infinity ? null : openFilesMax),
  }
}
