/** Refuses input lines that `--key-delimiter` would split differently than the user intends. */
import { isUtf8 } from 'node:buffer'
import { decodeUtf8, InputError } from '#foundation/base/text-files'
import { isJson } from '#client/decoding'

/** Delimiters that files often have, the likeliest first. */
const USUAL = [
  { byte: 0x09, name: 'a tab', argument: "'\\t'" },
  { byte: 0x3b, name: 'a semicolon', argument: "';'" },
  { byte: 0x2c, name: 'a comma', argument: "','" },
  { byte: 0x7c, name: "a '|'", argument: "'|'" },
]
/** Keys such as `a,b` may have the others. */
const COLUMN_SEPARATORS = USUAL.slice(0, 2)
const [CR, QUOTE, APOSTROPHE] = [0x0d, 0x22, 0x27]
const WAYS = "Read CSV with --format csv, or take each line as it is with -D '\\n'"

/** For input that lacks the delimiter. */
export function missingDelimiterError(line: Buffer, delimiter: Buffer): InputError {
  const shown = JSON.stringify(delimiter.toString()).slice(1, -1)
  const other = USUAL.find(({ byte }) => line.includes(byte))
  const what = line.every((byte) => byte <= 0x20) ? 'is blank, and so has' : 'has'
  const advice =
    other === undefined
      ? 'With --key, such a line gets that key'
      : `It has ${other.name}: if that ends the key, use -K ${other.argument}, or --format csv`
  return new InputError(`it ${what} no key delimiter '${shown}'. ${advice}`)
}

/** Checks the lines of one text. Most cost nothing, because whole chunks are searched first. */
export class KeyCheck {
  readonly #delimiter: Buffer
  /** Keys that get encoded are JSON, whose strings have quotes. */
  readonly #expectsQuotes: boolean
  #mayBeInvalid = false
  #mayHaveQuotes = false
  #isFirst = true

  constructor(delimiter: Buffer, expectsQuotes: boolean) {
    this.#delimiter = delimiter
    this.#expectsQuotes = expectsQuotes
  }

  /** All chunks must pass through this before their lines are checked. */
  async *watch(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      this.#mayBeInvalid ||= !isUtf8(chunk)
      this.#mayHaveQuotes ||= chunk.includes(QUOTE)
      yield chunk
    }
  }

  /**
   * Throws InputError.
   *
   * @param at the position of the first delimiter; -1 for none
   */
  check(line: Buffer, at: number): void {
    if (this.#isFirst) this.#checkFirst(line, at)
    if (this.#mayBeInvalid && !isUtf8(line)) decodeUtf8(line)
    if (at < 0) return
    const first = line[0]
    const mayBeQuoted = at > 0 && (first === QUOTE || first === APOSTROPHE) && !this.#expectsQuotes
    if (mayBeQuoted && line.includes(first, 1))
      throw new InputError(`its key is in quotes, which -K would not remove. ${WAYS}`)
    if (this.#mayHaveQuotes && this.#endsInQuotes(line, at))
      throw new InputError(`a quote is not closed, as in a cell with a line break. ${WAYS}`)
  }

  #checkFirst(line: Buffer, at: number): void {
    this.#isFirst = false
    if (line.includes(CR))
      throw new InputError("it has carriage returns within it. If they end the lines, use -D '\\r'")
    // Numbers and times have these, so that `tea;3,50` has a comma too.
    if (at < 0 || !/^[,:]$/.test(this.#delimiter.toString())) return
    const other = COLUMN_SEPARATORS.find(({ byte }) => line.subarray(0, at).includes(byte))
    if (other === undefined) return
    throw new InputError(
      `its key has ${other.name}: if that ends the key, use -K ${other.argument}. ${WAYS}`,
    )
  }

  /** True if a cell begins with a quote, and the line ends before the closing one. */
  #endsInQuotes(line: Buffer, at: number): boolean {
    const delimiter = this.#delimiter
    const valueAt = at + delimiter.length
    // The quotes of a JSON object or array are no cells.
    if (line[valueAt] === 0x7b || line[valueAt] === 0x5b) return false
    for (let open = line.indexOf(QUOTE); open >= 0; open = line.indexOf(QUOTE, open + 1)) {
      const before = line.subarray(Math.max(0, open - delimiter.length), open)
      if (open > 0 && !before.equals(delimiter)) continue
      do open = line.indexOf(QUOTE, open + 1)
      while (open >= 0 && line[open + 1] === QUOTE && ++open)
      if (open < 0) return !isJson(line.toString('utf8', valueAt))
    }
    return false
  }
}
