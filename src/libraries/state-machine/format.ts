/**
 * Encodes and decodes the version information in a state machine's change records, upgrade records
 * and snapshots. This format is a public promise. Records and snapshots of version 1 carry no
 * version: they consist only of the bytes that the program's formats produce.
 */
import type { RecordDraft } from '#kafka/records'
import { LogError } from '#storage/log'
import type { RecordInput } from './log/encoding.ts'
import type { LogRecord } from './log/records.ts'

const VERSION_HEADER = 'hw.version'
const UPGRADE_HEADER = 'hw.upgrade'
/**
 * Upgrades and the snapshots after them begin with these bytes, which no program's format should take
 * for its own. They are invalid in UTF-8, JSON, `node:v8`, MessagePack, CBOR and gzip, and too long for
 * a varint of Protobuf or Avro.
 */
const MAGIC = Buffer.from(`\xC1${'\xFF'.repeat(10)}highwater`, 'latin1')

/** This version and all higher ones belong to Highwater's own formats, and to no program's rules. */
export const RESERVED_VERSION_MIN = 9_000_000_000_000_001

/** The changes after the record at `offset` are those of `version`. */
export interface Upgrade {
  readonly version: number
  readonly offset: number
}

/**
 * A value for `at` that only Highwater's own machines use. The upgrade then counts at any offset,
 * if it is the first one to its version.
 */
export const ANY_OFFSET = -1

export interface UpgradeRecord {
  readonly version: number
  /** It counts only at this offset, because `migrate` was tried on the state there. */
  readonly at: number
  /** If it does not count, writers pause for this long, so that the next attempt can. */
  readonly pauseMs: number
}

export interface SnapshotHeader {
  /** All since the log began, in order. */
  readonly upgrades: readonly Upgrade[]
  /** The fields that `initial` had; null if unknown. */
  readonly fields: readonly string[] | null
}

/** Returns a function that makes the record of an encoded change. */
export function changeRecordsOf(version: number): (value: Buffer) => RecordDraft {
  const headers = [{ key: VERSION_HEADER, value: Buffer.from(String(version)) }]
  return version === 1
    ? (value) => ({ key: null, value })
    : (value) => ({ key: null, value, headers })
}

/** The version for which a change was written. It counts only if that is the log's at its offset. */
export function versionOf({ headers }: LogRecord): number {
  for (const { key, value } of headers) if (key === VERSION_HEADER) return Number(value?.toString())
  return 1
}

/** Stands for a record of another producer's transaction. No log has its version, so it never counts. */
export function voidRecord(offset: number, timestampMs: number): LogRecord {
  const headers = [{ key: VERSION_HEADER, value: Buffer.from('0') }]
  return { offset, timestampMs, key: null, value: null, headers }
}

export function versionAt(upgrades: readonly Upgrade[], offset: number): number {
  return upgrades.findLast((upgrade) => upgrade.offset < offset)?.version ?? 1
}

export function encodeUpgrade(upgrade: UpgradeRecord): RecordInput & { readonly value: Buffer } {
  return { value: encodeLine(upgrade), headers: [{ key: UPGRADE_HEADER, value: null }] }
}

/** Null for a change. Throws LogError CORRUPT. */
export function upgradeOf({ headers, value, offset }: LogRecord): UpgradeRecord | null {
  if (headers.length === 0 || headers[0]?.key !== UPGRADE_HEADER) return null
  const { version, at, pauseMs } = decodeLine(value ?? MAGIC) as UpgradeRecord
  if ([version, at, pauseMs].every(Number.isSafeInteger))
    return { version, at: at === ANY_OFFSET ? offset : at, pauseMs }
  throw new LogError('CORRUPT', `Cannot read the upgrade at offset ${offset}: it is malformed`)
}

export function joinSnapshot(header: SnapshotHeader, state: Buffer): Buffer {
  return Buffer.concat([encodeLine(header), state])
}

/** `state` is in the `stateFormat` of the last upgrade's version. Throws LogError CORRUPT. */
export function splitSnapshot(data: Uint8Array): SnapshotHeader & { readonly state: Buffer } {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length)
  if (!bytes.subarray(0, MAGIC.length).equals(MAGIC))
    return { upgrades: [], fields: null, state: bytes }
  const headerEnd = bytes.indexOf('\n') + 1
  const { upgrades, fields } = decodeLine(bytes.subarray(0, headerEnd)) as SnapshotHeader
  if (Array.isArray(upgrades)) return { upgrades, fields, state: bytes.subarray(headerEnd) }
  throw new LogError('CORRUPT', 'Cannot read the version of a snapshot: its header is malformed')
}

function encodeLine(value: object): Buffer {
  return Buffer.concat([MAGIC, Buffer.from(`${JSON.stringify(value)}\n`)])
}

function decodeLine(bytes: Buffer): object {
  return parseObject(bytes.toString('utf8', MAGIC.length))
}

/** An empty object if the text is no JSON. */
export function parseObject(text: string): object {
  try {
    return Object(JSON.parse(text)) as object
  } catch (error) {
    if (error instanceof SyntaxError) return {}
    throw error
  }
}
