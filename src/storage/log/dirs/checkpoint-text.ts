/**
 * The text format of Apache Kafka's checkpoint files
 * (org.apache.kafka.server.common.CheckpointFile): a version line, a line with the entry count, and
 * then one line for each entry. The decoders return null for a file that differs from this format.
 */
import { INT32_MAX } from '#foundation/base'
import type { EpochEntry } from '../epochs/leader-epochs.ts'

const VERSION = '0'

export function encodeCheckpoint(lines: readonly string[]): string {
  return `${VERSION}\n${lines.length}\n${lines.map((line) => `${line}\n`).join('')}`
}

/**
 * Apache Kafka creates each checkpoint file empty, and fills it at the first checkpoint. Such a
 * file is treated like a missing one.
 */
export function isEmptyCheckpoint(text: string): boolean {
  return text === ''
}

/**
 * Splits each entry into its fields. Returns null unless the text is a complete checkpoint with
 * `fieldCount` fields on each line.
 */
function decodeCheckpoint(text: string, fieldCount: number): string[][] | null {
  const lines = text.split('\n')
  const count = Number(lines[1])
  if (lines[0]?.trim() !== VERSION || !/^\d+$/.test(lines[1]?.trim() ?? '')) return null
  const rows = lines.slice(2, 2 + count)
  if (rows.length !== count || lines.slice(2 + count).some((line) => line.trim() !== ''))
    return null
  const entries = rows.map((row) => row.trim().split(/\s+/))
  return entries.every((entry) => entry.length === fieldCount) ? entries : null
}

/**
 * Decodes `leader-epoch-checkpoint`. Each line has an epoch and its start offset, and both must be
 * strictly increasing.
 */
export function decodeEpochCheckpoint(text: string): EpochEntry[] | null {
  const rows = decodeCheckpoint(text, 2)
  if (rows === null) return null
  const entries: EpochEntry[] = []
  for (const row of rows) {
    const epoch = parseNumber(row[0], INT32_MAX)
    const startOffset = parseNumber(row[1])
    if (epoch === null || startOffset === null) return null
    const previous = entries.at(-1)
    const isAscending =
      previous === undefined || (epoch > previous.epoch && startOffset > previous.startOffset)
    if (!isAscending) return null
    entries.push({ epoch, startOffset })
  }
  return entries
}

export function encodeEpochCheckpoint(entries: readonly EpochEntry[]): string {
  return encodeCheckpoint(entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`))
}

/**
 * Decodes an offset checkpoint, whose lines have topic, partition and offset. The result is keyed
 * by `topic-partition`.
 */
export function decodeOffsetCheckpoint(text: string): Map<string, number> | null {
  const rows = decodeCheckpoint(text, 3)
  if (rows === null) return null
  const offsets = new Map<string, number>()
  for (const row of rows) {
    const partition = parseNumber(row[1], INT32_MAX)
    const offset = parseNumber(row[2])
    if (partition === null || offset === null) return null
    offsets.set(`${row[0]}-${partition}`, offset)
  }
  return offsets
}

/** Parses a decimal number. Returns null if it is malformed or above `max`. */
function parseNumber(
  field: string | undefined,
  max: number = Number.MAX_SAFE_INTEGER,
): number | null {
  if (field === undefined || !/^\d+$/.test(field)) return null
  const value = Number(field)
  return value <= max ? value : null
}
