import { readFileSync } from 'node:fs'
import { readJournal } from '#storage/log'
import { problem } from './item.ts'
import type { Item } from './item.ts'

/**
 * Dumps `highwater.journal`: its frames and the segment writes in them. Frames that recovery no
 * longer needs are only counted.
 */
export function* dumpJournal(path: string): Generator<Item> {
  const { header, frames, problem: found } = readJournal(readFileSync(path))
  if (header !== null) yield { kind: 'journal', ...header, frames: frames.length }
  for (const {
    logicalPosition,
    previousPosition,
    replayStartPosition,
    isNeeded,
    entries,
  } of frames) {
    if (!isNeeded) continue
    yield {
      kind: 'frame',
      number: logicalPosition,
      previous: previousPosition,
      oldest: replayStartPosition,
      entries: entries.length,
    }
    for (const entry of entries) {
      if (entry.kind === 'invalidation') {
        yield { kind: 'void', dir: entry.name }
        continue
      }
      const { name, topicId, segmentBaseOffset, position, bytes } = entry
      yield {
        kind: 'written',
        dir: name,
        topicId,
        segmentBaseOffset,
        position,
        sizeBytes: bytes.length,
      }
    }
  }
  if (found !== null) yield problem(found)
}
