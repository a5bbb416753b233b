/** Finds the batches of a partition that no commit marker follows. It trusts no index. */
import { isAbortMarker, isControl, isTransactional } from '#kafka/records'
import { readBatches } from './batches.ts'
import { withFile } from './read-only-file.ts'

/** A batch with the one record of a marker. */
const MARKER_BYTES = 78

export interface Transaction {
  readonly producerId: number
  /** The base offsets of its batches. */
  readonly offsets: number[]
  /** Else it has no marker: it was open at the end, or damage may have taken its marker. */
  readonly isAborted: boolean
}

/** @param files the segments, in their order */
export function* uncommittedIn(files: readonly string[]): Generator<Transaction> {
  const open = new Map<number, number[]>()
  function* leaveOpen(): Generator<Transaction> {
    for (const [producerId, offsets] of open) yield { producerId, offsets, isAborted: false }
    open.clear()
  }
  for (const file of files) {
    yield* withFile(file, function* (segment) {
      const batches = readBatches(segment)
      let step = batches.next()
      for (; step.done !== true; step = batches.next()) {
        const { header, bytes, problem } = step.value
        const { producerId } = header
        if (problem !== null) {
          // Its header may be wrong too, so it can be anybody's marker.
          if (header.sizeBytes === MARKER_BYTES) yield* leaveOpen()
        } else if (isControl(header)) {
          const offsets = open.get(producerId)
          open.delete(producerId)
          if (offsets && isAbortMarker(bytes, header))
            yield { producerId, offsets, isAborted: true }
        } else if (isTransactional(header) && header.recordCount > 0) {
          if (!open.has(producerId)) open.set(producerId, [])
          open.get(producerId)?.push(header.baseOffset)
        }
      }
      if (step.value !== null) yield* leaveOpen()
    })
  }
  yield* leaveOpen()
}
