/**
 * Encodes a state machine's snapshots. A large state is encoded over many turns of the event loop,
 * so that the program stays responsive. Meanwhile the machine must apply no change, unless its
 * format can freeze the state.
 */
import { assert, manualPage } from '#foundation/base'
import { nextTurn } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { AppliedState } from '../applied-state.ts'
import { joinSnapshot } from '../format.ts'
import type { LogEvent } from '../log/options.ts'
import { withStep } from '../rules.ts'
import { encodedSnapshot, FrozenSnapshot } from './taken-snapshot.ts'
import type { TakenSnapshot } from './taken-snapshot.ts'

/**
 * So many steps take a few milliseconds. The limit is a count and not a time, so that the encoder
 * also yields in the simulator, where no time passes.
 */
const STEPS_PER_TURN = 5
const COPIED_BYTES_PER_STEP = 1024 * 1024

export class SnapshotEncoder {
  readonly #applied: AppliedState
  readonly #clock: Clock
  readonly #report: (event: LogEvent) => void
  readonly #warned = new Set<string>()
  #running: Promise<TakenSnapshot> | null = null
  #reading: Promise<unknown> | null = null
  readonly #deferred: Array<() => void> = []

  constructor(applied: AppliedState, clock: Clock, report: (event: LogEvent) => void) {
    this.#applied = applied
    this.#clock = clock
    this.#report = report
  }

  get isRunning(): boolean {
    return this.#running !== null || this.#reading !== null
  }

  /** While it runs: calls `work` as soon as it has ended, in the order of the calls. */
  defer(work: () => void): void {
    this.#deferred.push(work)
  }

  /** Resolves after the callers of {@link encode} have resumed. Another snapshot may run by then. */
  async ended(): Promise<void> {
    await (this.#running ?? this.#reading)?.catch(() => undefined)
  }

  /**
   * The snapshot of the state as it is now. It can be loaded, and no later change alters it.
   * Throws or rejects with LogError INVALID or TOO_LARGE.
   */
  encode(): TakenSnapshot | Promise<TakenSnapshot> {
    // A store has a limit of its own, so it is warned later than a program.
    if (this.#applied.rules.streamedFormat !== null)
      return new FrozenSnapshot(this.#applied, this.#clock, (it) => this.#warnIfLarge(it, 3 / 4))
    if (this.#running !== null) return this.#running
    const steps = this.#steps()
    const onEnd = (): null => (this.#running = null)
    return takeTurn(steps)?.value ?? (this.#running = this.#finish(steps, onEnd))
  }

  /**
   * Runs other work that reads the state in steps, such as a checksum. Meanwhile {@link isRunning}
   * is true, so nothing is applied. A snapshot may be encoded at the same time.
   */
  readState<T>(steps: Iterator<void, T>): T | Promise<T> {
    assert(this.#reading === null, 'One reader at a time holds the state still')
    const last = takeTurn(steps)
    const onEnd = (): null => (this.#reading = null)
    return last === null ? (this.#reading = this.#finish(steps, onEnd)) : last.value
  }

  async #finish<T>(steps: Iterator<void, T>, onEnd: () => void): Promise<T> {
    const { end } = this.#applied
    try {
      for (;;) {
        await nextTurn(this.#clock)
        assert(this.#applied.end === end, 'The state does not change while it is encoded')
        const last = takeTurn(steps)
        if (last !== null) return last.value
      }
    } finally {
      onEnd()
      if (!this.isRunning) for (const work of this.#deferred.splice(0)) work()
    }
  }

  *#steps(): Generator<void, TakenSnapshot> {
    const { rules, upgrades, definition } = this.#applied
    const { parts, leftOut } = yield* this.#encodeState()
    if (rules.version > 1)
      parts.unshift(joinSnapshot({ upgrades, fields: rules.fields }, Buffer.of()))
    const data = yield* concatInSteps(parts)
    if (leftOut !== null) {
      const message = `A snapshot of ${definition.path} leaves out ${leftOut}. That is right only for a cache, because a restart will not find it`
      this.#warnOnce('log.snapshot.lossy', message)
    }
    this.#warnIfLarge(data.length, 1 / 4)
    return encodedSnapshot(data)
  }

  #warnIfLarge(sizeBytes: number, fractionMax: number): void {
    const { rules, definition } = this.#applied
    if (sizeBytes <= rules.stateBytesMax * fractionMax) return
    const message = `A snapshot of ${definition.path} has ${sizeBytes} bytes. Above ${rules.stateBytesMax} none is stored, and the log only grows`
    this.#warnOnce('log.snapshot.large', message)
  }

  *#encodeState() {
    const { rules, state, definition } = this.#applied
    try {
      return yield* rules.encodeInSteps(state, true)
    } catch (error) {
      const format = rules.mayHoldInstances ? ' or the stateFormat' : ''
      const step = `Leave this version as it is, and fix the state in the migrate${format} of a new version`
      throw definition.builtIn ? error : withStep(error, step)
    }
  }

  #warnOnce(event: string, message: string): void {
    if (this.#warned.has(event)) return
    this.#warned.add(event)
    const page = manualPage('docs/guides/snapshots.md')
    this.#report({ level: 'warn', event, message: `${message}. See ${page}` })
  }
}

/** Null if steps are left. */
function takeTurn<T>(steps: Iterator<void, T>): { readonly value: T } | null {
  for (let count = 0; count < STEPS_PER_TURN; count++) {
    const step = steps.next()
    if (step.done === true) return step
  }
  return null
}

function* concatInSteps(parts: readonly Buffer[]): Generator<void, Buffer> {
  const data = Buffer.allocUnsafe(parts.reduce((sum, { length }) => sum + length, 0))
  let [position, stepStart] = [0, 0]
  for (const part of parts) {
    position += part.copy(data, position)
    if (position - stepStart < COPIED_BYTES_PER_STEP) continue
    stepStart = position
    yield
  }
  return data
}
