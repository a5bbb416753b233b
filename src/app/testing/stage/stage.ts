/**
 * The state that the parts of a local cluster share: the simulated world, its time, the faults, and
 * the event history for error messages (`story.ts`).
 */
import { retryDelayMs } from '#foundation/base'
import { nodeEntropy, sleep } from '#foundation/io'
import type { Clock, Io } from '#foundation/io'
import { Trace, World } from '#foundation/simulated'
import type { Machine, SimNetworkOptions, SimProcess, VolumeOptions } from '#foundation/simulated'
import { formatAddress } from '#client'
import type { Address } from '#client'
import type { Fault } from '../api/faults.ts'
import { Lifetime } from '../lifetime.ts'
import { realClock, realEventLoop } from '../real-time.ts'
import { Pacer } from './pacer.ts'
import { SkippingTime } from './skipping-time.ts'
import { Story } from './story.ts'

/** With real clients, the network and the disks add no delay that anyone could notice. */
const INSTANT = [0.005, 0.005] as const
const FAST_NETWORK: SimNetworkOptions = { delayMs: INSTANT, splitChance: 0, resendMsMax: 0 }
const FAST_DISK: VolumeOptions = { syncMs: INSTANT, transferMs: INSTANT }

export class Stage {
  readonly isSimulation: boolean
  readonly lifetime = new Lifetime()
  readonly world: World
  readonly pacer: Pacer
  readonly time: SkippingTime
  readonly story: Story
  /** The library's own seams. No fault affects its machine. */
  readonly io: Io
  /** The clock that the test and its clients live by. */
  readonly testClock: Clock
  /** The machine behind each advertised address. */
  readonly #routes = new Map<string, Machine>()
  readonly #faults = new Map<Fault, string>()

  /** @param seed null to run in real time */
  constructor(seed: number | null) {
    this.isSimulation = seed !== null
    const world = new World(
      seed === null
        ? {
            seed: nodeEntropy.randomBytes(4).readUInt32BE(),
            wallStartMs: realClock.wallMs(),
            network: FAST_NETWORK,
            eventLoop: realEventLoop,
          }
        : { seed, trace: new Trace(0), eventLoop: realEventLoop },
    )
    this.world = world
    this.pacer = new Pacer(world, this.lifetime, this.isSimulation)
    this.time = new SkippingTime(() =>
      this.isSimulation ? world.wallStartMs + world.nowMs : realClock.wallMs(),
    )
    this.io = this.ioOf(this.machine('test').process('library'))
    this.testClock = this.isSimulation ? this.io.clock : realClock
    this.story = new Story(this.testClock)
  }

  machine(name: string): Machine {
    // No second writer can get here, and a fault must hit the next write at once, even after a pause.
    const disk = {
      mayStopLoops: true,
      hasLockStamps: false,
      ...(this.isSimulation ? {} : FAST_DISK),
    }
    return this.world.machine(name, { disk })
  }

  /** Brokers advertise real ports on 127.0.0.1. Inside the world, such an address means `machine`. */
  route(address: Address, machine: Machine): void {
    this.#routes.set(formatAddress(address), machine)
  }

  ioOf(process: SimProcess): Io {
    const { network } = process.io
    const hostOf = (to: Address): string => this.#routes.get(formatAddress(to))?.name ?? to.host
    return {
      ...process.io,
      clock: this.time.clockOf(process),
      network: { ...network, connect: (to) => network.connect({ ...to, host: hostOf(to) }) },
    }
  }

  /** Runs `action` as an event of its own, so that no node is in the middle of its work. */
  betweenEvents(action: () => void): Promise<void> {
    return this.lifetime.guard(async () => {
      await new Promise<void>((resolve) => this.io.clock.soon(resolve))
      action()
    })
  }

  /** Fast-forwards until `holds` returns true. Returns false after `limitMs` of world time. */
  runUntil(holds: () => boolean, limitMs: number): Promise<boolean> {
    return this.pacer.fastForward(async () => {
      const endMs = this.world.nowMs + limitMs
      for (let retryCount = 0; !holds(); retryCount++) {
        if (this.world.nowMs >= endMs) return false
        await sleep(this.io.clock, retryDelayMs(retryCount, 50, 1))
      }
      return true
    })
  }

  runFor(durationMs: number): Promise<void> {
    return this.pacer.fastForward(() => sleep(this.io.clock, durationMs))
  }

  /** Registers a fault that has just begun. `undo` runs once, when it ends. */
  fault(description: string, undo: () => void): Fault {
    this.lifetime.check()
    const end = (): void => {
      if (!this.#faults.delete(fault)) return
      this.story.add(`A fault ended: ${description}`)
      undo()
    }
    const fault = { end, [Symbol.dispose]: end }
    this.#faults.set(fault, description)
    this.story.add(`A fault began: ${description}`)
    return fault
  }

  get faultDescriptions(): string[] {
    return [...this.#faults.values()]
  }

  endFaults(): void {
    for (const fault of this.#faults.keys()) fault.end()
  }
}
