/**
 * The format of the records in which a state machine reports that it has stopped. The commands, the
 * console and a broker's metrics read them. The format is a public promise. The records do not
 * affect the machine's state.
 */

export interface MachineStop {
  /** The instance had applied the records below. */
  readonly offset: number
  /** Of the LogError. */
  readonly code: string
  /** It may quote the program's data. */
  readonly message: string
  /** By the program's clock. */
  readonly atMs: number
}

/** A failed snapshot is stored like a stop, although the machine goes on. */
export type StopKind = 'stopped' | 'snapshotFailed'

/** Where a replicated log stores its stops. A reader begins at most `recordsMax` before the end. */
export const MACHINE_STOPS = { suffix: '.meta', partition: 2, recordsMax: 10_000 } as const

const MESSAGE_CHARS_MAX = 2_000
const STOPS_MAX = 8

export function encodeStop(stop: MachineStop, kind: StopKind = 'stopped'): string {
  return JSON.stringify({ [kind]: { ...stop, message: stop.message.slice(0, MESSAGE_CHARS_MAX) } })
}

/** Null for any other value. */
export function decodeStop(value: string, kind: StopKind = 'stopped'): MachineStop | null {
  const { offset, code, message, atMs } = Object(fieldOf(value, kind)) as MachineStop
  const hasTexts = typeof message === 'string' && typeof code === 'string'
  const isValid = hasTexts && /^[A-Z_]{1,32}$/.test(code) && [offset, atMs].every(Number.isFinite)
  return isValid ? { offset, code, message: message.slice(0, MESSAGE_CHARS_MAX), atMs } : null
}

/** The stops that no running instance has cleared, as a fold over their partition. */
export class MachineStops {
  /** The offset that is read next. */
  end = 0
  /** Null once a manifest follows it. */
  snapshotFailure: MachineStop | null = null
  #stops: Array<{ readonly storedAt: number; readonly stop: MachineStop }> = []

  get newest(): MachineStop | null {
    return this.#stops.at(-1)?.stop ?? null
  }

  /** The record that clears the stops read so far. However late it arrives, it clears no later one. */
  get clearing(): string {
    return JSON.stringify({ resumed: this.end })
  }

  /** False for a repetition, so that a program which restarts in a loop does not fill the partition. */
  isWorthStoring({ offset, message }: MachineStop): boolean {
    const text = message.slice(0, MESSAGE_CHARS_MAX)
    const isKnown = this.#stops.some(({ stop }) => stop.offset === offset && stop.message === text)
    return !isKnown && this.#stops.length < STOPS_MAX
  }

  /** Call it with the partition's ends before reading. */
  seek(start: number, end: number): void {
    this.#clearBelow(start)
    this.end = Math.max(this.end, start, end - MACHINE_STOPS.recordsMax)
  }

  apply(offset: number, value: string): void {
    this.end = offset + 1
    const stop = decodeStop(value)
    if (stop !== null) this.#stops = [...this.#stops, { storedAt: offset, stop }].slice(-STOPS_MAX)
    if (fieldOf(value, 'id') !== undefined) this.snapshotFailure = null
    else this.snapshotFailure = decodeStop(value, 'snapshotFailed') ?? this.snapshotFailure
    const resumed = fieldOf(value, 'resumed')
    if (typeof resumed === 'number') this.#clearBelow(resumed)
  }

  #clearBelow(offset: number): void {
    this.#stops = this.#stops.filter(({ storedAt }) => storedAt >= offset)
  }
}

function fieldOf(value: string, name: string): unknown {
  if (!value.startsWith(`{"${name}":`)) return undefined
  try {
    return (JSON.parse(value) as Record<string, unknown>)[name]
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
