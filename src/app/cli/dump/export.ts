/**
 * Exports the records of a partition directory without a running node. The lines have the form that
 * `consume --format json` prints and `produce --format json` reads.
 */
import { readdirSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { isControl, isLogAppendTime, readRecords, RecordsError } from '#kafka/records'
import { toJsonLine } from '#client/decoding'
import { readBatches } from './batches.ts'
import { fileKind, partitionOfDir } from './file-kind.ts'
import { withFile } from './read-only-file.ts'
import { uncommittedIn } from './uncommitted.ts'

/** An exported line, or the reason why some records were skipped. */
export type Exported = { readonly line: string } | { readonly problem: string }

/** The node id for records that come from a file. */
const NO_NODE = -1

/**
 * Exports offsets from `from` up to but excluding `to`. Of transactions it takes only the
 * committed ones.
 */
export function* exportPartitionDir(
  path: string,
  { from, to }: { readonly from: number; readonly to: number },
): Generator<Exported> {
  const { topic, partition } = partitionOfDir(resolve(path)) ?? {
    topic: basename(resolve(path)),
    partition: 0,
  }
  const segments = readdirSync(path)
    .filter((name) => name.endsWith('.log') && fileKind(name) === 'segment')
    .sort()
    .map((name) => join(path, name))
  const skipped = new Set<number>()
  for (const { producerId, offsets, isAborted } of uncommittedIn(segments)) {
    for (const offset of offsets) skipped.add(offset)
    const [first = to] = offsets
    if (isAborted || first >= to) continue
    yield {
      problem: `the transaction of producer ${producerId} from offset ${first} on has no end in ${path}, so it may not have been committed`,
    }
  }
  for (const file of segments) {
    yield* withFile(file, function* (segment) {
      const batches = readBatches(segment)
      let step = batches.next()
      for (; step.done !== true; step = batches.next()) {
        const { header, bytes, position, problem } = step.value
        if (problem !== null) {
          yield { problem: `${file}: the batch at byte ${position} is damaged: ${problem.message}` }
          continue
        }
        if (isControl(header) || skipped.has(header.baseOffset)) continue
        const timestampType = isLogAppendTime(header) ? 'logappend' : 'create'
        const { leaderEpoch } = header
        const source = { topic, partition, leaderEpoch, timestampType, nodeId: NO_NODE } as const
        try {
          for (const record of readRecords(bytes, header)) {
            if (record.offset < from || record.offset >= to) continue
            yield { line: toJsonLine(source, record) }
          }
        } catch (error) {
          if (!(error instanceof RecordsError)) throw error
          yield { problem: `${file}: the batch at byte ${position} is damaged: ${error.message}` }
        }
      }
      if (step.value === null) return
      const { position, message } = step.value
      const left = segment.sizeBytes - position
      yield {
        problem: `${file}: nothing can be read from byte ${position} on (${left} bytes): ${message}`,
      }
    })
  }
}
