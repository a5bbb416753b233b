/**
 * Encodes a state machine's snapshots. A large one takes many turns of the event loop, so that the
 * program goes on. Meanwhile the machine must apply nothing.
 */
import { assert, manualPage } from '../../../../base/index.ts'
import { nextTurn } from '../../../../io/index.ts'
import type { Clock } from '../../../../io/index.ts'
import type { LogEvent } from '../../options.ts'
import type { AppliedState } from '../applied-state.ts'
import { joinSnapshot } from '../format.ts'

/** A few milliseconds. It is a count, so that the simulator yields too. */
const STEPS_PER_TURN = 5
const COPIED_BYTES_PER_STEP = 1024 * 1024

export class SnapshotEncoder {
  /** False for a format that comes with Highwater, and needs no trial decoding. */
  checksFormat = true
  readonly #applied: AppliedState
  readonly #clock: Clock
  readonly #report: (event: LogEvent) => void
  readonly #warned = new Set<string>()
  #running: Promise<Buffer> | null = null
  readonly #deferred: Array<() => void> = []

  constructor(applied: AppliedState, clock: Clock, report: (event: LogEvent) => void) {
    this.#applied = applied
    this.#clock = clock
    this.#report = report
  }

  get isRunning(): boolean {
    return this.#running !== null
  }

  /** While it runs: calls `work` as soon as it has ended, in the order of the calls. */
  defer(work: () => void): void {
    this.#deferred.push(work)
  }

  /** Resolves after the callers of {@link encode} have resumed. Another snapshot may run by then. */
  async ended(): Promise<void> {
    await this.#running?.catch(() => undefined)
  }

  /**
   * The snapshot of the state as it is now. It can be loaded, and shares no memory with the state.
   * Throws or rejects with LogError INVALID or TOO_LARGE.
   */
  encode(): Buffer | Promise<Buffer> {
    if (this.#running !== null) return this.#running
    const steps = this.#steps()
    return takeTurn(steps) ?? (this.#running = this.#finish(steps))
  }

  async #finish(steps: Iterator<void, Buffer>): Promise<Buffer> {
    const { end } = this.#applied
    try {
      for (;;) {
        await nextTurn(this.#clock)
        assert(this.#applied.end === end, 'The state does not change while it is encoded')
        const data = takeTurn(steps)
        if (data !== null) return data
      }
    } finally {
      this.#running = null
      for (const work of this.#deferred.splice(0)) work()
    }
  }

  *#steps(): Generator<void, Buffer> {
    const { rules, state, upgrades, definition } = this.#applied
    const { parts, loss } = yield* rules.encodeInSteps(state, this.checksFormat)
    if (rules.version > 1)
      parts.unshift(joinSnapshot({ upgrades, fields: rules.fields }, Buffer.of()))
    const data = yield* concatInSteps(parts)
    const lost = loss ?? rules.initialLoss
    if (lost !== null) {
      const message = `A snapshot of ${definition.path} does not keep ${lost}, so the state may answer differently after a restart`
      this.#warnOnce('log.snapshot.lossy', message)
    }
    if (data.length > rules.stateBytesMax / 4) {
      const message = `A snapshot of ${definition.path} has ${data.length} bytes. Above ${rules.stateBytesMax} none is stored, and the log only grows`
      this.#warnOnce('log.snapshot.large', message)
    }
    return data
  }

  #warnOnce(event: string, message: string): void {
    if (this.#warned.has(event)) return
    this.#warned.add(event)
    const page = manualPage('docs/guides/snapshots.md')
    this.#report({ level: 'warn', event, message: `${message}. See ${page}` })
  }
}

/** Null if steps are left. */
function takeTurn(steps: Iterator<void, Buffer>): Buffer | null {
  for (let count = 0; count < STEPS_PER_TURN; count++) {
    const step = steps.next()
    if (step.done === true) return step.value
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
