import { RetentionTable } from '#libraries/state-machine'
import type { LogRecord, ReaderStatus } from '#libraries/state-machine'
import { decodeEntry, decodeHeader } from '../storage/format.ts'
import { META } from '../storage/topics.ts'

/**
 * The named readers of a log that is in no cluster, such as one in a backup.
 *
 * @param recordsOf reads a partition of `NAME.meta`
 * @param bounds of the topic `NAME`
 */
export async function readersIn(
  recordsOf: (partition: number) => AsyncIterable<LogRecord>,
  bounds: { readonly start: number; readonly end: number },
): Promise<ReaderStatus[]> {
  const table = new RetentionTable()
  let base = 0
  for await (const record of recordsOf(META.header)) {
    const entry = decodeEntry(record)
    if (record.offset === 0) base = decodeHeader(record)?.base ?? 0
    else if (entry !== null) table.apply(entry)
  }
  for await (const record of recordsOf(META.manifests)) {
    const entry = decodeEntry(record)
    if (entry?.type === 'progress') table.apply(entry)
  }
  return table.statuses(base + bounds.start, base + bounds.end)
}
