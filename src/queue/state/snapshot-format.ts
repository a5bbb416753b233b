/**
 * A snapshot of a queue's state machine (machine.ts) is newline-delimited JSON. The first line has
 * the state without its maps. Each other line has the name of a map and some of its entries,
 * because a single JSON text could exceed V8's maximum string length.
 */
import { slices } from '../../base/index.ts'
import { initialState } from './machine.ts'
import type { QueueState } from './machine.ts'

/**
 * The maps of `QueueState`, by their stored names:
 *
 * - `winners`: for each deduplication key, the first job that was added with it.
 * - `discards`: the cancelled and duplicate jobs, which must not start.
 * - `takenEnds`: for each partition, the offset after the last job that a worker has acquired.
 * - `schedules`: the cron and interval schedules.
 */
const MAPS = ['winners', 'discards', 'takenEnds', 'schedules'] as const
const ENTRIES_PER_LINE = 1_000
const NEWLINE = 0x0a

export const SNAPSHOT_FORMAT = {
  encode(state: QueueState): Buffer {
    const otherFields = Object.entries(state).filter(([, value]) => !(value instanceof Map))
    const lines = [encodeLine({ ...Object.fromEntries(otherFields), members: [...state.members] })]
    for (const name of MAPS) {
      for (const entries of slices<unknown>([...state[name]], ENTRIES_PER_LINE)) {
        lines.push(encodeLine([name, entries]))
      }
    }
    return Buffer.concat(lines)
  },

  decode(bytes: Buffer): QueueState {
    const lines = decodeLines(bytes)
    const first = lines.next().value as { members: string[] }
    const state = { ...initialState(), ...first, members: new Set(first.members) }
    for (const line of lines) {
      const [name, entries] = line as [(typeof MAPS)[number], Array<[string, never]>]
      for (const [key, value] of entries) state[name].set(key, value)
    }
    return state
  },
}

function encodeLine(value: unknown): Buffer {
  return Buffer.from(`${JSON.stringify(value)}\n`)
}

function* decodeLines(bytes: Buffer): Generator<unknown, void> {
  for (let start = 0, end = 0; (end = bytes.indexOf(NEWLINE, start)) >= 0; start = end + 1) {
    yield JSON.parse(bytes.toString('utf8', start, end))
  }
}
