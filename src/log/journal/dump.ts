import { decodeHeader, JOURNAL_VERSION, mayHaveFrames, planReplay, readFrames } from './format.ts'
import type { Frame, JournalHeader } from './format.ts'

export interface JournalFrame extends Frame {
  /** True if a replay after a crash would read this frame. */
  readonly isNeeded: boolean
}

/** Decodes a commit journal for display. `problem` says what is wrong with it, or is null. */
export function readJournal(file: Buffer): {
  readonly header: JournalHeader | null
  readonly frames: readonly JournalFrame[]
  readonly problem: string | null
} {
  const reading = decodeHeader(file)
  if (reading.kind !== 'header') {
    const isOther = reading.kind === 'version'
    const problem = isOther
      ? `found version ${reading.version}, known is ${JOURNAL_VERSION}`
      : mayHaveFrames(file)
        ? 'its first page is damaged'
        : null
    return { header: null, frames: [], problem }
  }
  const frames = readFrames(file, reading.header)
  const { missing, oldest } = planReplay(frames)
  return {
    header: reading.header,
    frames: frames.map((frame) => ({ ...frame, isNeeded: frame.number >= oldest })),
    problem: missing === 0 ? null : `${missing} frames that were flushed are damaged`,
  }
}
