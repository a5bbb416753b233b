import { DiskError } from '#foundation/io'
import { KilledError } from '../core/rejections.ts'
import type { Actor } from '../core/timeline.ts'
import { Violation } from '../violation.ts'
import type { DiskEffect, DiskOperation } from './disk-faults.ts'
import type { Volume } from './volume.ts'

interface LaterOptions {
  /** Runs instead of the call if a fault makes it fail. */
  readonly fail?: () => void
  /** The call needs a commit of the file system's journal. */
  readonly isCommit?: boolean
}

/**
 * Every disk call of a process passes here. The gate counts it, traces it, and applies injected
 * faults.
 */
export class DiskGate {
  readonly process: Actor
  readonly volume: Volume
  openFiles = 0
  readonly #waiting = new WaitingFlushes()

  constructor(process: Actor, volume: Volume) {
    this.process = process
    this.volume = volume
  }

  /** A synchronous call. `action` completes the error message "Cannot …". */
  now<T>(operation: DiskOperation, action: string, path: string, run: () => T): T {
    const effect = this.enter(operation, path)
    this.checkLoop(operation, path)
    if (effect?.kind === 'fail') throw injected(effect.code, action, path)
    const result = run()
    this.leave(effect)
    return result
  }

  /** An asynchronous call. `run` is called after the device's latency. */
  later<T>(
    operation: DiskOperation,
    action: string,
    path: string,
    run: () => T,
    { fail, isCommit = false }: LaterOptions = {},
  ): Promise<T> {
    const { world, isDead, name } = this.process
    if (isDead) return never()
    let effect: DiskEffect | null
    try {
      effect = this.enter(operation, path)
    } catch {
      return never() // Killed: the one thing that `enter` throws.
    }
    const isSync = operation === 'sync' || operation === 'syncDirectory'
    const extraMs = effect?.kind === 'delay' ? effect.delayMs : 0
    const end = isSync ? this.#waiting.begin(path, { startedMs: world.nowMs, isCommit }) : () => {}
    const delayMs = this.volume.latencyMs(isSync ? 'sync' : 'transfer') + extraMs
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        end()
        if (effect?.kind === 'fail') {
          fail?.()
          reject(injected(effect.code, action, path))
          return
        }
        try {
          const result = run()
          this.leave(effect)
          resolve(result)
        } catch (error) {
          if (!(error instanceof KilledError)) reject(error)
        }
      }
      world.schedule(delayMs, `disk done ${operation} ${name} ${path}`, finish, this.process)
    })
  }

  /** Fails the run if this synchronous call could block the event loop behind a pending flush. */
  checkLoop(operation: DiskOperation, path: string): void {
    const { world, name, machine, isFrozen } = this.process
    // Only the simulator itself makes calls for a frozen process, and not on an event loop.
    if (isFrozen || this.volume.mayStopLoops) return
    // A busy process learns late that a flush is slow, and also that it has ended.
    const thawedMs = machine.costs === null ? this.process.thawedMs : world.nowMs
    const problem = this.#waiting.problemOf(operation, path, { nowMs: world.nowMs, thawedMs })
    if (problem === null) return
    world.fail(new Violation('loop', `${name} calls ${operation} ${path} on its loop: ${problem}`))
  }

  /**
   * Counts a call, and returns the fault that hits it. Throws {@link KilledError} if the process is
   * dead or dies now.
   */
  enter(operation: DiskOperation, path: string): DiskEffect | null {
    if (this.process.isDead) throw new KilledError(`${this.process.name} is dead`)
    this.volume.operationCount += 1
    this.process.loop.chargeCall()
    this.process.world.note(`disk ${operation} ${this.process.name} ${path}`)
    const effect = this.volume.faults.match(operation, path)
    if (effect !== null && 'when' in effect) {
      // Only a write can be interrupted midway, and it handles that itself.
      if (effect.when === 'before') this.strike(effect.kind)
      if (effect.when === 'midway' && operation !== 'write') this.strike(effect.kind)
    }
    return effect
  }

  /** Called after the call took effect. A fault may kill the process now. */
  leave(effect: DiskEffect | null): void {
    if (effect !== null && 'when' in effect) this.strike(effect.kind)
  }

  /** Kills the process or cuts the power, and unwinds the process's stack. */
  strike(kind: 'kill' | 'powerCut'): never {
    if (kind === 'powerCut') this.process.machine.powerCut()
    this.process.kill()
    throw new KilledError(`${this.process.name} was killed in a call to its disk`)
  }
}

export function injected(code: DiskError['code'], action: string, path: string): DiskError {
  return new DiskError(code, action, path, new Error(`${code}, as the simulation wants it`))
}

function never<T>(): Promise<T> {
  return new Promise(() => {})
}

/** After a flush has taken this long, a process must stop writing on its event loop. */
const NOTICED_MS = 16
/** The calls that change a file or directory, and so can block behind a flush. */
const CHANGING: ReadonlySet<DiskOperation> = new Set([
  'write',
  'writeFile',
  'makeDirectory',
  'rename',
  'remove',
  'truncate',
])

interface Flush {
  readonly startedMs: number
  /** The flush commits the file system's journal, which can block any change at once. */
  readonly isCommit: boolean
}

/** The pending flushes of one process. */
class WaitingFlushes {
  /** By device, oldest first. */
  readonly #flushes = new Map<string, Flush[]>()

  /** Returns the function to call when the flush ends. */
  begin(path: string, flush: Flush): () => void {
    const device = deviceOf(path)
    const flushes = this.#flushes.getOrInsertComputed(device, () => [])
    flushes.push(flush)
    return () => void flushes.splice(flushes.indexOf(flush), 1)
  }

  /** The reason why this synchronous call could block, or null. */
  problemOf(
    operation: DiskOperation,
    path: string,
    { nowMs, thawedMs }: { readonly nowMs: number; readonly thawedMs: number },
  ): string | null {
    if (!CHANGING.has(operation)) return null
    const flushes = this.#flushes.get(deviceOf(path)) ?? []
    const [oldest] = flushes
    if (oldest === undefined) return null
    if (flushes.some(({ isCommit }) => isCommit)) return 'the file system commits its journal'
    // A frozen process could not notice that the flush is slow.
    const waitedMs = nowMs - Math.max(oldest.startedMs, thawedMs)
    return waitedMs > NOTICED_MS ? `a flush has waited for ${waitedMs.toFixed(1)} ms` : null
  }
}

/** Each directory on the second level, such as `/data/a`, counts as a separate device. */
function deviceOf(path: string): string {
  let end = -1
  for (let slashes = 0; slashes < 3; slashes++) {
    end = path.indexOf('/', end + 1)
    if (end < 0) return path
  }
  return path.slice(0, end)
}
