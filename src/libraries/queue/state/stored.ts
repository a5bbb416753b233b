/**
 * Encodes and decodes the commands, positions and snapshots of a queue's shared state. Programs of
 * several releases share one log, so nothing that this file writes may change. No other file uses
 * the stored names below.
 *
 * | in the code | stored |
 * |---|---|
 * | `publishSummary`, `requestEarlyMoves` | a `claim` without jobs, which has no effect |
 * | `advance` | an `enrol` without members |
 * | the event `removed` | `dead`, which has that effect on a job that must not run |
 * | {@link Positions} | the map `takenEnds`, which keeps the highest number for any key |
 * | other commands and fields | see {@link TYPES} and {@link FIELDS} |
 */
import { slices } from '#foundation/base'
import type { JobState } from '../storage/backlog.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { RowTable } from './row-table.ts'

const TYPES = {
  claim: 'claim',
  publishSummary: 'claim',
  requestEarlyMoves: 'claim',
  start: 'take',
  record: 'record',
  finish: 'finish',
  cancel: 'cancel',
  beginCancel: 'beginCancel',
  endCancel: 'endCancel',
  forgetOverdue: 'forgetOverdue',
  checkAllJobs: 'askForAll',
  register: 'enrol',
  advance: 'enrol',
  setPaused: 'setPaused',
  setSchedule: 'setSchedule',
  removeSchedule: 'removeSchedule',
  reserveDueTime: 'reserveDueTime',
  advanceSchedule: 'passDueTime',
  lockDeadLetters: 'lockLetters',
  renewDeadLetterLock: 'renewLetterLock',
  unlockDeadLetters: 'unlockLetters',
}
/** Where several commands share a stored type, it gives the first. */
const TYPES_BY_STORED = inverse(TYPES)

/** Of commands and of the state. */
const FIELDS: Readonly<Record<string, string>> = {
  positions: 'ends',
  checksAllJobs: 'asksForAll',
  deadLetterLock: 'letterLock',
  evictedCount: 'overflowCount',
}
const FIELDS_BY_STORED = inverse(FIELDS)

type Fields = Record<string, unknown>
type CommandType = keyof typeof TYPES
type Command = { readonly type: CommandType }
type JobRef = Pick<JobRecord, 'id' | 'claim' | 'dueMs'>

export const COMMAND_FORMAT = {
  encode({ type, ...given }: Command): string {
    const fields = renamed(given, FIELDS)
    if (type === 'record') fields['jobs'] = (fields['jobs'] as Fields[]).map(storedEvent)
    // Readers know a claim and a summary by their first bytes, so these come first.
    const empty = TYPES[type] === 'claim' ? { jobs: [] } : type === 'advance' && { members: [] }
    return JSON.stringify({ type: TYPES[type], ...empty, ...fields })
  },

  decode(bytes: Buffer): Command {
    const { type: stored, ...fields } = JSON.parse(bytes.toString()) as Fields
    const type = typeOf(String(stored), fields)
    return { type, ...renamed(fields, FIELDS_BY_STORED) }
  },
}

function typeOf(stored: string, fields: Fields): CommandType {
  if (!Object.hasOwn(TYPES_BY_STORED, stored))
    throw new Error(`the command '${stored}' needs a later version of Highwater`)
  if ('summary' in fields) return 'publishSummary'
  if ('earlyMoves' in fields) return 'requestEarlyMoves'
  if (stored === 'enrol' && (fields['members'] as unknown[]).length === 0) return 'advance'
  return TYPES_BY_STORED[stored] as CommandType
}

function storedEvent(job: Fields): Fields {
  return job['event'] === 'removed' ? { ...job, event: 'dead' } : job
}

/** Who only adds jobs does not know the state's version, so a claim counts in each. */
export function countsInAnyVersion(command: Buffer | null): boolean {
  return beginsWith(command, '{"type":"claim",')
}

export function isSummary(command: Buffer | null): boolean {
  return beginsWith(command, '{"type":"claim","jobs":[],"summary":')
}

/** The `dueMs` of a cancelled job that no count includes, as when `cancelAll` has marked its record. */
const UNCOUNTED = -1

export function uncounted({ id, claim }: JobRef): JobRef {
  return { id, claim, dueMs: UNCOUNTED }
}

/** The list from which an entry of `discards` is subtracted, or null. */
export function countedIn({ status, dueMs }: { status: string; dueMs: number }): JobState | null {
  if (status !== 'waiting' || dueMs === UNCOUNTED) return null
  return dueMs > 0 ? 'delayed' : 'waiting'
}

/** How far workers have acquired a partition's records: all of earlier epochs, and in this one up to `end`. */
interface Acquired {
  readonly leaderEpoch: number
  readonly end: number
}

/** Where `cancelAll` has found the end of a partition. */
export interface Mark {
  /** Counts the calls. Concurrent ones may share a number. */
  readonly number: number
  /** The topic's id and the index. */
  readonly partition: string
  /** A log that has lost its end uses those offsets again, but in a later epoch. */
  readonly leaderEpoch: number
  /** Workers had acquired the jobs of epochs before `fromEpoch`, and in that those below this offset. */
  readonly from: number
  /** NaN in the marks of Highwater 0.7 that were stored without it. */
  readonly fromEpoch: number
  readonly end: number
}

/** A command carries these to {@link Positions}, which has their meanings. */
export type Position = readonly [key: string, end: number]

export const positionOf = {
  acquired: (partition: string, end: number): Position => [partition, end],
  acquiredInEpoch: (partition: string, { leaderEpoch, end }: Acquired): Position => [
    `taken ${partition} ${leaderEpoch}`,
    end,
  ],
  allAcquiredKnown: (partition: string): Position => [`known ${partition}`, 1],
  mark: ({ number, partition, leaderEpoch, from, end, fromEpoch }: Mark): Position => [
    `emptied ${number} ${partition} ${leaderEpoch} ${from} ${end} ${fromEpoch}`,
    end,
  ],
  settled: ({ partition, leaderEpoch }: Mark, end: number): Position => [
    `settled ${partition} ${leaderEpoch}`,
    end,
  ],
  checked: (partition: string, end: number): Position => [`checked ${partition}`, end],
  backfill: (step: 'needed' | 'done'): Position => ['backfill', step === 'needed' ? 1 : 2],
}

/** How far the queue's programs have come. A position only advances, and is never removed. */
export class Positions {
  /** Public, so that two states can be compared. */
  readonly entries = new Map<string, number>()
  #parsed = { size: 0, marks: [] as readonly Mark[] }

  advance(positions: readonly Position[]): void {
    for (const [key, end] of positions)
      this.entries.set(key, Math.max(end, this.entries.get(key) ?? 0))
  }

  hasReached([key, end]: Position): boolean {
    return (this.entries.get(key) ?? 0) >= end
  }

  /** The offset after the last job that a worker has acquired. It stays when the log loses its end. */
  acquiredEnd(partition: string): number {
    return this.#endAt(positionOf.acquired(partition, 0))
  }

  /** In the partition's latest leader epoch. Workers record that only while they check all jobs. */
  lastAcquired(partition: string): Acquired | null {
    let last: Acquired | null = null
    for (const [key, end] of this.entries) {
      const [kind, name, epoch] = key.split(' ')
      if (kind === 'taken' && name === partition && Number(epoch) > (last?.leaderEpoch ?? -1))
        last = { leaderEpoch: Number(epoch), end }
    }
    return last
  }

  /** True if {@link acquiredEnd} includes the jobs that started before workers checked all jobs. */
  isAllAcquiredKnown(partition: string): boolean {
    return this.hasReached(positionOf.allAcquiredKnown(partition))
  }

  /** Below this offset, the rows of the marked jobs say that they are cancelled. */
  settledEnd(mark: Mark): number {
    return this.#endAt(positionOf.settled(mark, 0))
  }

  /** Below this offset, each job with a chosen id has a row. */
  checkedEnd(partition: string): number {
    return this.#endAt(positionOf.checked(partition, 0))
  }

  /** True from the start of a migration until the jobs in the topics have their rows. */
  get needsBackfill(): boolean {
    const [needed, done] = [positionOf.backfill('needed'), positionOf.backfill('done')]
    return this.hasReached(needed) && !this.hasReached(done)
  }

  /** The same array until there is a new kind of position. */
  get marks(): readonly Mark[] {
    const { entries } = this
    if (this.#parsed.size !== entries.size)
      this.#parsed = { size: entries.size, marks: [...entries].flatMap((it) => markIn(it) ?? []) }
    return this.#parsed.marks
  }

  /** The positions in a topic, for a copy of it that has another id. */
  forCopy(topicId: string, copyId: string): Position[] {
    return [...this.entries].flatMap(([key, end]): Position[] =>
      key.includes(topicId) ? [[key.replace(topicId, copyId), end]] : [],
    )
  }

  #endAt([key]: Position): number {
    return this.entries.get(key) ?? 0
  }
}

function markIn([key, end]: Position): Mark | null {
  const [kind, number, partition = '', leaderEpoch, from, , fromEpoch] = key.split(' ')
  if (kind !== 'emptied') return null
  return {
    number: Number(number),
    partition,
    leaderEpoch: Number(leaderEpoch),
    from: Number(from),
    fromEpoch: Number(fromEpoch),
    end,
  }
}

/** What this file must know of `RowState`. */
interface State {
  readonly version: number
  readonly members: ReadonlySet<string>
  readonly dedupEntries: Map<string, unknown>
  readonly discards: Map<string, unknown>
  readonly positions: Positions
  readonly schedules: Map<string, unknown>
  readonly rows: RowTable
}

/** The other fields of the state, in their stored order. */
const VALUES = [
  'checksAllJobs',
  'isPaused',
  'schedulesVersion',
  'deadLetterLock',
  'sweptMs',
  'evictedCount',
]
const VALUES_OF_ROWS = ['rowsSweptMs', 'hasForgottenJobs']
const ENTRIES_PER_LINE = 1_000
const NEWLINE = 0x0a

/**
 * A snapshot is lines of JSON, because one text could exceed V8's maximum string length. The first has
 * the state without its maps, and each other the name of a map and some of its entries. Version 2
 * goes on with an empty line, and the bytes of the rows (row-table.ts).
 */
export function snapshotFormatOf<S extends State>(version: S['version'], initial: () => S) {
  return {
    /** Most parts are views on the state. */
    encode(state: S): Buffer[] {
      const lines = [encodeLine(firstLineOf(state))]
      for (const [name, map] of Object.entries(mapsOf(state))) {
        for (const entries of slices<unknown>([...map], ENTRIES_PER_LINE))
          lines.push(encodeLine([name, entries]))
      }
      const text = Buffer.concat(lines)
      return version === 1 ? [text] : [text, Buffer.of(NEWLINE), ...state.rows.encode()]
    },

    decode(bytes: Buffer): S {
      const linesEnd = version === 1 ? bytes.length : bytes.indexOf('\n\n') + 1
      const lines = decodeLines(bytes.subarray(0, linesEnd))
      const first = lines.next().value as { members: string[] }
      const state = {
        ...initial(),
        ...renamed(first, FIELDS_BY_STORED),
        members: new Set(first.members),
        rows: new RowTable(bytes.subarray(linesEnd + 1)),
      }
      const maps = mapsOf(state)
      for (const line of lines) {
        const [name, entries] = line as [keyof typeof maps, Array<[string, never]>]
        for (const [key, value] of entries) maps[name].set(key, value)
      }
      return state
    },
  }
}

function firstLineOf(state: State): Fields {
  const names = state.version === 1 ? VALUES : [...VALUES, ...VALUES_OF_ROWS]
  const values = Object.fromEntries(names.map((name) => [name, Reflect.get(state, name)]))
  return renamed({ members: [...state.members], ...values }, FIELDS)
}

function mapsOf({ dedupEntries, discards, positions, schedules }: State) {
  return { winners: dedupEntries, discards, takenEnds: positions.entries, schedules }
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

function beginsWith(bytes: Buffer | null, text: string): boolean {
  return bytes?.toString('latin1', 0, text.length) === text
}

function renamed(fields: Fields, names: Readonly<Record<string, string>>): Fields {
  return Object.fromEntries(Object.entries(fields).map(([key, it]) => [names[key] ?? key, it]))
}

function inverse(names: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(names)
      .map(([key, it]) => [it, key])
      .toReversed(),
  )
}
