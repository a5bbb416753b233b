/**
 * Limits the length of the text that a decoder produces. Field names and defaults come from the
 * schema and take no input bytes, so a small record could decode to a huge text. Does no I/O.
 */

const CHARS_PER_BYTE = 128
/** What a value may take beyond that. */
const VALUE_CHARS = 1024 * 1024

export class OutputLimit {
  #chars = 0
  readonly #inputBytes: number
  readonly #charsMax: number

  constructor(inputBytes: number, freeChars = VALUE_CHARS) {
    this.#inputBytes = inputBytes
    this.#charsMax = freeChars + CHARS_PER_BYTE * inputBytes
  }

  /** How much text has been made. */
  get chars(): number {
    return this.#chars
  }

  /**
   * Counts a text and returns it. Throws above the limit.
   *
   * @param before {@link chars} before its parts were made, so that they count once
   */
  count(before: number, text: string): string {
    this.#chars = Math.max(this.#chars, before + text.length)
    this.check()
    return text
  }

  /** Counts characters that were not counted before. Throws above the limit. */
  add(chars: number): void {
    this.#chars += chars
    this.check()
  }

  /** Throws if the limit has been passed. */
  check(): void {
    if (this.#chars <= this.#charsMax) return
    throw new Error(`${this.#inputBytes} bytes decode to more than ${this.#charsMax} characters`)
  }
}
