/** Finds the lines in which two schemas differ. */
import { diffArrays } from 'diff'

export interface Line {
  readonly kind: 'same' | 'added' | 'removed'
  readonly text: string
  /** Its number in the older and in the newer text, counted from 1. Null where it is not. */
  readonly before: number | null
  readonly after: number | null
}

export interface Comparison {
  readonly lines: readonly Line[]
  /** All from the first to the last difference counts as replaced. */
  readonly isCoarse: boolean
}

/** Lines that follow each other, and are of one kind. */
interface Run {
  readonly kind: Line['kind']
  count: number
}

/** The search takes quadratic time in the number of changed lines, so it ends at either limit. */
const LIMITS = { maxEditLength: 5_000, timeout: 1_000 }
const CONTEXT_LINES = 4

export function compare(older: readonly string[], newer: readonly string[]): Comparison {
  const [left, right] = [older.map(withoutComma), newer.map(withoutComma)]
  const found = diffArrays(left, right, LIMITS)?.map(({ added, removed, count }): Run => ({
    kind: added ? 'added' : removed ? 'removed' : 'same',
    count,
  }))
  let [before, after] = [0, 0]
  const runs = found ? alignToBraces(found, left, right) : coarseRuns(left, right)
  const lines = runs.flatMap(({ kind, count }) =>
    Array.from({ length: count }, () => ({
      kind,
      text: (kind === 'removed' ? older[before] : newer[after]) ?? '',
      before: kind === 'added' ? null : ++before,
      after: kind === 'removed' ? null : ++after,
    })),
  )
  return { lines, isCoarse: found === undefined }
}

/** In JSON, a new last item gives the one before it a comma. That is no change. */
function withoutComma(line: string): string {
  return line.endsWith(',') ? line.slice(0, -1) : line
}

/**
 * The search takes the `{` of a new object for that of the next one, and marks the next `{` as new.
 * This moves such a run up by a line, so that it covers the whole object.
 */
function alignToBraces(runs: Run[], left: readonly string[], right: readonly string[]): Run[] {
  let [leftEnd, rightEnd] = [0, 0]
  runs.forEach(({ kind, count }, index) => {
    if (kind !== 'added') leftEnd += count
    if (kind !== 'removed') rightEnd += count
    const [above, below] = [runs[index - 1], runs[index + 1]]
    if (above?.kind !== 'same' || below?.kind !== 'same') return
    const [lines, last] = kind === 'added' ? [right, rightEnd - 1] : [left, leftEnd - 1]
    if (lines[last]?.trim() !== '{' || lines[last] !== lines[last - count]) return
    above.count -= 1
    below.count += 1
    leftEnd -= 1
    rightEnd -= 1
  })
  return runs
}

function coarseRuns(left: readonly string[], right: readonly string[]): Run[] {
  const shorter = Math.min(left.length, right.length)
  let [head, tail] = [0, 0]
  while (head < shorter && left[head] === right[head]) head += 1
  while (head + tail < shorter && left.at(-1 - tail) === right.at(-1 - tail)) tail += 1
  return [
    { kind: 'same', count: head },
    { kind: 'removed', count: left.length - head - tail },
    { kind: 'added', count: right.length - head - tail },
    { kind: 'same', count: tail },
  ]
}

/** The changed lines and their neighbours. A number stands for so many other lines. */
export function withContext(lines: readonly Line[]): Array<Line | number> {
  const shown: Array<Line | number> = []
  lines.forEach((line, index) => {
    const near = lines.slice(Math.max(0, index - CONTEXT_LINES), index + CONTEXT_LINES + 1)
    const last = shown.at(-1)
    if (near.some(({ kind }) => kind !== 'same')) shown.push(line)
    else if (typeof last === 'number') shown[shown.length - 1] = last + 1
    else shown.push(1)
  })
  return shown
}
