/** Rejects text that is JSON over several lines, because one record per line would tear it apart. */
import { InputError } from '#foundation/base/text-files'

/** So many lines that continue one JSON value are no coincidence. */
const LINES_ENOUGH = 20
const [SPACE, QUOTE, BACKSLASH] = [0x20, 0x22, 0x5c]
const [OPENING, CLOSING, JOINING] = ['[{', ']}', ',:'].map((it) => new Set(Buffer.from(it))) as [
  Set<number>,
  Set<number>,
  Set<number>,
]

/**
 * Passes groups of lines through. If the first line opens a JSON array or object, the lines wait
 * until it is clear whether they continue that value. Throws InputError if they do.
 */
export async function* withoutJsonDocument(
  groups: AsyncIterable<Buffer[]>,
): AsyncGenerator<Buffer[]> {
  let scan: JsonScan | null = new JsonScan()
  let held: Buffer[][] = []
  for await (const lines of groups) {
    held.push(lines)
    if (scan !== null && !lines.every((line) => scan?.continuesWith(line))) scan = null
    if (scan !== null && scan.lineCount > 0) continue
    yield* held
    held = []
  }
  // A cut-off line and one whole line can look like the start of a value. Three lines hardly do.
  if (scan !== null && scan.lineCount > 2) throw documentError()
  yield* held
}

function documentError(): InputError {
  return new InputError(
    "it is JSON over several lines, and each line would become a record. Use --rows for a record of each object, --whole for one record, or -D '\\n' for a record of each line",
  )
}

/** Follows brackets, strings and commas. It is lenient, since files written by hand are often not quite JSON. */
class JsonScan {
  /** The lines from the opening bracket on. */
  lineCount = 0
  #depth = 0
  #last: 'punctuation' | 'word' | 'value' = 'punctuation'

  /** False if the text is no JSON over several lines. Throws InputError once it is clear that it is. */
  continuesWith(line: Buffer): boolean {
    for (let at = 0; at < line.length; at++) {
      const byte = line[at] ?? 0
      if (byte <= SPACE) this.#endWord()
      else if (beginsComment(line, at)) break
      else if (!this.#accepts(byte)) return false
      else if (byte === QUOTE) at = closingQuoteOf(line, at)
      else if (this.#depth === 0 && this.lineCount > 0) throw documentError()
      else if (this.#depth === 0) return false
      if (at < 0) return false
    }
    this.#endWord()
    if (this.#depth > 0 && ++this.lineCount >= LINES_ENOUGH) throw documentError()
    return true
  }

  #accepts(byte: number): boolean {
    const last = this.#last
    if (OPENING.has(byte)) {
      this.#depth += 1
      return last === 'punctuation'
    }
    if (this.#depth === 0) return false
    if (JOINING.has(byte)) {
      this.#last = 'punctuation'
      return last !== 'punctuation'
    }
    if (CLOSING.has(byte)) {
      this.#depth -= 1
      this.#last = 'value'
      return true
    }
    this.#last = byte === QUOTE ? 'value' : 'word'
    return last === 'punctuation' || (last === 'word' && byte !== QUOTE)
  }

  #endWord(): void {
    if (this.#last === 'word') this.#last = 'value'
  }
}

function beginsComment(line: Buffer, at: number): boolean {
  return line[at] === 0x23 || (line[at] === 0x2f && line[at + 1] === 0x2f)
}

/** Returns -1 if the line ends within the string. */
function closingQuoteOf(line: Buffer, opening: number): number {
  for (let at = opening + 1; at < line.length; at++) {
    if (line[at] === QUOTE) return at
    if (line[at] === BACKSLASH) at += 1
  }
  return -1
}
