/** Finds where the rows of a CSV stream end, so that each row is measured before it is parsed. */

/** A quote that is never closed would take the whole file into one row. */
export const ROW_BYTES_MAX = 4 * 1024 * 1024
const [LF, CR, SPACE, QUOTE] = [0x0a, 0x0d, 0x20, 0x22]

/** One row that is not split into cells yet. It has several lines if a quoted cell has. */
export interface RawRow {
  /** The line in which the row begins. */
  readonly line: number
  /** Without the line end. */
  readonly bytes: Buffer
  readonly followsBlankLine: boolean
}

export class RowCutter {
  /** The bytes of the unfinished row from earlier chunks. */
  #parts: Buffer[] = []
  #partsBytes = 0
  #rowLine = 1
  #line = 1
  #lastByte = 0
  #isQuoted = false
  #hasText = false
  #followsBlankLine = false;

  /**
   * Yields the rows that the chunk completes, except blank lines. A row that has grown beyond
   * {@link ROW_BYTES_MAX} is yielded unfinished, and the caller must stop there.
   *
   * @param chunk null at the end
   */
  *cut(chunk: Buffer | null): Generator<RawRow> {
    const bytes = chunk ?? Buffer.alloc(0)
    let from = 0
    for (let end = this.#findEnd(bytes, 0); end >= 0; end = this.#findEnd(bytes, from)) {
      if (this.#hasText) yield this.#take(bytes.subarray(from, end))
      else this.#skipBlankLine()
      from = end + 1
    }
    const rest = bytes.subarray(from)
    const isTooLong = this.#partsBytes + rest.length > ROW_BYTES_MAX
    if (isTooLong || (chunk === null && this.#hasText)) yield this.#take(rest)
    else if (rest.length > 0) {
      this.#parts.push(rest)
      this.#partsBytes += rest.length
    }
  }

  /** The position of the next line end outside quotes, or -1. A doubled quote cancels itself out. */
  #findEnd(bytes: Buffer, from: number): number {
    for (let at = from; at < bytes.length; at++) {
      const [byte, before] = [bytes[at] ?? 0, this.#lastByte]
      this.#lastByte = byte
      if (byte > SPACE) {
        this.#hasText = true
        if (byte === QUOTE) this.#isQuoted = !this.#isQuoted
      } else if (byte === LF || byte === CR) {
        if (byte === CR || before !== CR) this.#line += 1
        if (!this.#isQuoted) return at
      }
    }
    return -1
  }

  #skipBlankLine(): void {
    // The LF of a CRLF ends no further line.
    this.#followsBlankLine ||= this.#line > this.#rowLine
    this.#beginRow()
  }

  #take(last: Buffer): RawRow {
    const bytes = this.#partsBytes === 0 ? last : Buffer.concat([...this.#parts, last])
    const row = { line: this.#rowLine, bytes, followsBlankLine: this.#followsBlankLine }
    this.#followsBlankLine = false
    this.#beginRow()
    return row
  }

  #beginRow(): void {
    if (this.#partsBytes > 0) [this.#parts, this.#partsBytes] = [[], 0]
    this.#rowLine = this.#line
    this.#hasText = false
  }
}
