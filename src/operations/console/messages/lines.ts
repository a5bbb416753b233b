/** One step of an export: whole records as the JSON lines that `highwater produce` reads. */
import type { RecordSource } from '#client'
import { toJsonLine } from '#client/decoding'
import type { Lines } from '../contract/index.ts'
import type { ScanSource } from './scan.ts'

/** An answer ends with the line that passes this size. */
const CHARS_MAX = 4_000_000
/** Offsets that lie this near to each other share a fetch. */
const NEAR_OFFSETS = 1_000

/**
 * Leaves out the records of transactions that are not committed, as `consume` does: producing them
 * again would commit them.
 *
 * @param offsets ascending
 */
export async function linesOf(
  source: ScanSource,
  origin: Pick<RecordSource, 'topic' | 'partition' | 'nodeId'>,
  offsets: readonly number[],
): Promise<Lines> {
  const lines: Lines = { text: '', taken: 0, skipped: 0 }
  for (let from = offsets[0]; from !== undefined; from = offsets[lines.taken]) {
    const near = offsets.slice(lines.taken).filter((it) => it < from + NEAR_OFFSETS)
    const to = Math.max(...near) + 1
    const { records, next } = await source.read({ partition: origin.partition, from, to })
    const byOffset = new Map(records.map((it) => [it.offset, it]))
    for (const offset of near.filter((it) => it < next)) {
      const record = byOffset.get(offset)
      lines.taken += 1
      if (record === undefined || (record.transaction ?? 'committed') !== 'committed') {
        lines.skipped += 1
        continue
      }
      const timestampType = record.hasAppendTime ? 'logappend' : 'create'
      lines.text += `${toJsonLine({ ...origin, timestampType }, record)}\n`
      if (lines.text.length > CHARS_MAX) return lines
    }
    if (source.isOver()) break
  }
  return lines
}
