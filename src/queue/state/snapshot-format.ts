/**
 * A snapshot of a queue's state machine (machine.ts) is newline-delimited JSON. The first line has
 * the state without its maps. Each other line has the name of a map and some of its entries,
 * because a single JSON text could exceed V8's maximum string length.
 */
import { slices } from '../../base/index.ts'
import { initialState } from './machine.ts'
import type { QueueState } from './machine.ts'
import { RowTable } from './row-table.ts'
import type { RowState } from './rows.ts'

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

/** Version 2: the same lines, an empty line, and the bytes of the rows (row-table.ts). */
export const ROW_SNAPSHOT_FORMAT = {
  /** Most parts are views on the state. */
  encode({ rows, ...rest }: RowState): Buffer[] {
    return [SNAPSHOT_FORMAT.encode(rest), Buffer.of(NEWLINE), ...rows.encode()]
  },

  decode(bytes: Buffer): RowState {
    const linesEnd = bytes.indexOf('\n\n') + 1
    const rest = SNAPSHOT_FORMAT.decode(bytes.subarray(0, linesEnd)) as RowState
    return { ...rest, rows: new RowTable(bytes.subarray(linesEnd + 1)) }
  },
}

/** The returned function takes a snapshot of version 2 piece by piece, and filters its rows. */
export function filterRowsOfSnapshot(filter: (rows: Buffer) => Buffer) {
  let newlineCount = 0
  return (piece: Buffer): Buffer => {
    let at = 0
    while (newlineCount < 2 && at < piece.length)
      newlineCount = piece[at++] === NEWLINE ? newlineCount + 1 : 0
    return Buffer.concat([piece.subarray(0, at), filter(piece.subarray(at))])
  }
}

function encodeLine(value: unknown): Buffer {
  return Buffer.from(`${JSON.stringify(value)}\n`)
}

function* decodeLines(bytes: Buffer): Generator<unknown, void> {
  for (let start = 0, end = 0; (end = bytes.indexOf(NEWLINE, start)) >= 0; start = end + 1) {
    yield JSON.parse(bytes.toString('utf8', start, end))
  }
}
