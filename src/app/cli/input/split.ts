/** Cuts a stream of bytes at a delimiter, or into lines. */

/**
 * Splits `chunks` at the delimiter, and yields the pieces that each chunk completes. Any bytes
 * after the last delimiter are a piece too. A piece may have any size, because it is joined only
 * once.
 */
export async function* splitAt(
  chunks: AsyncIterable<Buffer>,
  delimiter: Buffer,
): AsyncGenerator<Buffer[]> {
  // The unfinished piece. Its end is searched again, since a delimiter may span two chunks.
  let pending: Buffer[] = []
  let pendingBytes = 0
  for await (const chunk of chunks) {
    const tail = tailOf(pending, delimiter.length - 1)
    const searched = tail.length === 0 ? chunk : Buffer.concat([tail, chunk])
    const pieces: Buffer[] = []
    let from = 0
    let at = searched.indexOf(delimiter)
    if (at >= 0 && pendingBytes > 0) {
      const before = Buffer.concat(pending, pendingBytes).subarray(0, pendingBytes - tail.length)
      pieces.push(Buffer.concat([before, searched.subarray(0, at)]))
      from = at + delimiter.length
      at = searched.indexOf(delimiter, from)
      pending = []
      pendingBytes = 0
    }
    for (; at >= 0; at = searched.indexOf(delimiter, from)) {
      pieces.push(searched.subarray(from, at))
      from = at + delimiter.length
    }
    const rest = pendingBytes > 0 ? chunk : searched.subarray(from)
    if (rest.length > 0) pending.push(rest)
    pendingBytes += rest.length
    if (pieces.length > 0) yield pieces
  }
  if (pendingBytes > 0) yield [Buffer.concat(pending, pendingBytes)]
}

const NEWLINE = Buffer.from('\n')
const CARRIAGE_RETURN = 13
const BLANKS_AT_ONCE = 10_000

/**
 * Splits text into lines. Removes the newlines, and carriage returns before a newline or at the end
 * of the text.
 *
 * @param warn called for lines that may not be what the user meant
 * @param keepsBlankEnd otherwise blank lines wait for one that is not, unless they are the first line
 */
export async function* linesOf(
  chunks: AsyncIterable<Buffer>,
  warn: (message: string) => void,
  keepsBlankEnd = false,
): AsyncGenerator<Buffer[]> {
  let [count, heldCount] = [0, 0]
  let last: Buffer = EMPTY
  for await (const lines of splitAt(chunks, NEWLINE)) {
    for (let index = 0; index < lines.length; index++) {
      last = lines[index] ?? EMPTY
      if (last.at(-1) === CARRIAGE_RETURN) {
        last = withoutReturns(last)
        lines[index] = last
      }
    }
    const textEnd = keepsBlankEnd
      ? lines.length
      : lines.findLastIndex(({ length }) => length > 0) + 1
    const end = count === 0 ? Math.max(1, textEnd) : textEnd
    count += lines.length
    for (let left = end > 0 ? heldCount : 0; left > 0; left -= BLANKS_AT_ONCE)
      yield Array.from({ length: Math.min(left, BLANKS_AT_ONCE) }, () => EMPTY)
    heldCount = (end > 0 ? 0 : heldCount) + lines.length - end
    lines.length = end
    yield lines
  }
  if (count === 1 && last.includes(CARRIAGE_RETURN)) {
    warn("the text has carriage returns but one line: -D '\\r' makes a record of each part")
  }
}

function withoutReturns(line: Buffer): Buffer {
  let end = line.length
  while (end > 0 && line[end - 1] === CARRIAGE_RETURN) end -= 1
  return line.subarray(0, end)
}

/** The last `size` bytes of `parts`, or all there are. */
function tailOf(parts: readonly Buffer[], size: number): Buffer {
  if (size === 0) return EMPTY
  let tail = EMPTY
  for (let index = parts.length - 1; index >= 0 && tail.length < size; index--) {
    const part = parts[index] ?? EMPTY
    tail = Buffer.concat([part.subarray(Math.max(part.length - (size - tail.length), 0)), tail])
  }
  return tail
}

const EMPTY = Buffer.alloc(0)
