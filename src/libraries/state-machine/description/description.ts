/**
 * Describes an embedded or a replicated log from its stored data alone, without the rules and
 * formats of the program that writes the log.
 */
import { isUtf8 } from 'node:buffer'
import type { MachineStop } from '#foundation/base'
import { LogError } from '#storage/log'
import { splitSnapshot, upgradeOf, versionAt, versionOf } from '../format.ts'
import type { Upgrade } from '../format.ts'
import type { ReaderStatus } from '../history/contracts.ts'
import type { Settings } from '../history/table.ts'
import type { LogRecord } from '../log/records.ts'
import type { GrowthCause } from './growth.ts'

/**
 * How many of the last records are searched for an upgrade. A snapshot follows each upgrade at
 * once, so an upgrade that the newest snapshot does not list lies near the log's end.
 */
const UPGRADE_SEARCH_RECORDS = 100
/** How far back changes are searched among records of upkeep. */
const CHANGE_SEARCH_RECORDS = 20_000
const VALUE_BYTES_MAX = 16 * 1024

export interface LogSummary {
  readonly start: number
  readonly end: number
  /** Null unless a state machine has stopped, and none has run since. */
  readonly stop: MachineStop | null
  readonly readers: readonly ReaderStatus[]
  /** Null unless a state machine's last automatic snapshot has failed. */
  readonly snapshotFailure: MachineStop | null
  readonly growth: readonly GrowthCause[]
}

export interface LogDescription extends LogSummary, Settings {
  /** The size of one replica's records and snapshots. Null if unknown. */
  readonly sizeBytes: number | null
  /** The version of a state machine's rules: 1 if the log was never upgraded. Null if unknown. */
  readonly version: number | null
  /** The newest first. Their data is not verified. */
  readonly snapshots: ReadonlyArray<{ offset: number; sizeBytes: number; storedAtMs: number }>
  readonly changes: readonly ChangeRow[]
  /** What could not be read, and why. */
  readonly unknown: readonly string[]
}

export interface ChangeRow {
  readonly offset: number
  readonly timestampMs: number
  /**
   * No instance applies an `ignored` record: an overtaken upgrade, a change of an old version, or a
   * store's record that has lost a race.
   */
  readonly kind: 'change' | 'upgrade' | 'ignored'
  readonly version: number
  /** Null for an upgrade, and for a record without a value. */
  readonly value: {
    readonly text: string
    readonly encoding: 'utf8' | 'hex'
    readonly sizeBytes: number
    readonly isCut: boolean
  } | null
  /** What {@link ChangesQuery.summarize} says of the whole value, cut off like its text. */
  readonly summary?: string
}

export interface ChangesQuery {
  /**
   * The first offset to show. Null shows the last changes, or those up to the one at which the
   * machine has stopped.
   */
  readonly from: number | null
  readonly count: number
  /** Without `from`: shows the last changes before this offset. */
  readonly before?: number | undefined
  /** Without `from`, the records for which this is true are left out, and others shown instead. */
  readonly isUpkeep?: ((record: LogRecord) => boolean) | undefined
  /** Says in words what a change does. Null if it does not know the format. */
  readonly summarize?: (record: LogRecord) => string | null
  /** The offsets of the shown changes that their own format says do not count. Rejects with LogError. */
  readonly findIgnored?: (
    source: RecordSource,
    log: { readonly start: number; readonly end: number; readonly version: number },
    shown: { readonly start: number; readonly end: number },
  ) => Promise<ReadonlySet<number>>
}

export interface RecordSource {
  records(offset: number, offsetEnd: number): AsyncIterable<LogRecord>
  /** At least the first bytes of the newest snapshot. */
  newestSnapshot(): Promise<Uint8Array | undefined>
}

/**
 * Reads the log's version and the changes that the query asks for. What cannot be read is named in
 * `unknown`, and the rest is still described.
 */
export async function describeRecords(
  source: RecordSource,
  { start, end, stop }: LogSummary,
  query: ChangesQuery,
): Promise<Pick<LogDescription, 'version' | 'changes' | 'unknown'>> {
  const { from, count, before = end, summarize, findIgnored } = query
  const unknown = new Set<string>()
  const noteUnknown = (error: unknown): null => {
    if (!(error instanceof LogError)) throw error
    unknown.add(error.message)
    return null
  }
  const upgrades = await findUpgrades(source, start, end).catch(noteUnknown)
  const lastEnd = Math.min(end, before, (stop?.offset ?? end) + 1)
  const first = Math.min(end, Math.max(start, from ?? lastEnd - count))
  const shown = {
    start: first,
    end: Math.min(from === null ? Math.max(lastEnd, first) : end, first + count),
  }
  const isLeftOut = (record: LogRecord): boolean =>
    from === null && record.offset !== stop?.offset && query.isUpkeep?.(record) === true
  if (from === null && query.isUpkeep !== undefined) {
    const floor = Math.max(start, shown.end - CHANGE_SEARCH_RECORDS)
    const found = firstOfLast(source, count, floor, shown.end, isLeftOut)
    shown.start = (await found.catch(noteUnknown)) ?? first
  }
  const version = upgrades && versionAt(upgrades, end)
  const ignored =
    version === null
      ? null
      : await findIgnored?.(source, { start, end, version }, shown).catch(noteUnknown)
  const changes: ChangeRow[] = []
  try {
    for await (const record of source.records(shown.start, shown.end)) {
      if (isLeftOut(record)) continue
      const row = rowOf(record, upgrades ?? [])
      const summary = row.kind === 'change' ? summarize?.(record) : null
      const kind = ignored?.has(row.offset) ? 'ignored' : row.kind
      changes.push({ ...row, kind, ...(summary && { summary: cut(summary) }) })
    }
  } catch (error) {
    noteUnknown(error)
  }
  return { version, changes, unknown: [...unknown] }
}

/** Where the last `count` records between these offsets begin that are not left out. */
async function firstOfLast(
  source: RecordSource,
  count: number,
  floor: number,
  offsetEnd: number,
  isLeftOut: (record: LogRecord) => boolean,
): Promise<number> {
  let offsets: number[] = []
  for (let to = offsetEnd, width = count; offsets.length < count && to > floor; width *= 4) {
    const from = Math.max(floor, to - width)
    const found: number[] = []
    for await (const record of source.records(from, to))
      if (!isLeftOut(record)) found.push(record.offset)
    offsets = [...found, ...offsets].slice(-count)
    to = from
  }
  return offsets[0] ?? offsetEnd
}

async function findUpgrades(source: RecordSource, start: number, end: number): Promise<Upgrade[]> {
  const snapshot = await source.newestSnapshot()
  const upgrades = snapshot === undefined ? [] : [...splitSnapshot(snapshot).upgrades]
  for await (const record of source.records(Math.max(start, end - UPGRADE_SEARCH_RECORDS), end)) {
    const { offset } = record
    const { version, at } = upgradeOf(record) ?? { version: versionOf(record), at: offset }
    if (at === offset && version > versionAt(upgrades, Infinity)) upgrades.push({ version, offset })
  }
  return upgrades
}

function rowOf(record: LogRecord, upgrades: readonly Upgrade[]): ChangeRow {
  const { offset, timestampMs, value } = record
  const current = versionAt(upgrades, offset)
  const upgrade = upgradeOf(record)
  if (upgrade !== null) {
    const kind = upgrade.at === offset && upgrade.version > current ? 'upgrade' : 'ignored'
    return { offset, timestampMs, kind, version: upgrade.version, value: null }
  }
  const version = versionOf(record)
  const kind = version < current ? 'ignored' : 'change'
  return { offset, timestampMs, kind, version, value: value && decode(value) }
}

function decode(value: Buffer): ChangeRow['value'] {
  const encoding = isUtf8(value) ? 'utf8' : 'hex'
  const text = value.toString(encoding, 0, VALUE_BYTES_MAX)
  return { text, encoding, sizeBytes: value.length, isCut: value.length > VALUE_BYTES_MAX }
}

/**
 * Returns the start of a long text as a new string, because a slice would keep the whole text in
 * memory.
 */
function cut(text: string): string {
  const bytes = Buffer.from(text)
  return bytes.length > VALUE_BYTES_MAX ? `${bytes.toString('utf8', 0, VALUE_BYTES_MAX)}...` : text
}
