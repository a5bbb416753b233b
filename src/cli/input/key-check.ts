/**
 * Notices input that `--key-delimiter` does not cut as its user meant. It only warns: a
 * line without the delimiter is a record without a key, and quotes are bytes like any others.
 */

/** Delimiters that files often have, the likeliest first. */
const USUAL = [
  { byte: 0x09, name: 'a tab', argument: "'\\t'" },
  { byte: 0x3b, name: 'a semicolon', argument: "';'" },
  { byte: 0x2c, name: 'a comma', argument: "','" },
  { byte: 0x7c, name: "a '|'", argument: "'|'" },
  { byte: 0x3a, name: 'a colon', argument: "':'", isInProse: true },
  { byte: 0x3d, name: "a '='", argument: "'='", isInProse: true },
  { byte: 0x20, name: 'a space', argument: "' '", isInProse: true },
]
/** Keys such as `user:7` often have the others. */
const COLUMN_SEPARATORS = USUAL.slice(0, 2)
const QUOTES = new Set([0x22, 0x27])
/** A key ends early in its line, so a long value is not searched. */
const SEARCHED_BYTES_MAX = 1_024

/** Lines of one kind. */
class Tally {
  count = 0
  first = 0

  add(number: number): void {
    if (this.count++ === 0) this.first = number
  }
}

/** Counts the doubtful lines of one file. */
export class KeyCheck {
  readonly #delimiter: Buffer
  /** Keys that get encoded are JSON, whose strings have quotes. */
  readonly #expectsQuotes: boolean
  readonly #lacking = new Tally()
  readonly #quoted = new Tally()
  readonly #cutInQuotes = new Tally()
  /** For each of {@link USUAL}: the lines that have it, and lack the delimiter. */
  readonly #instead = USUAL.map(() => 0)
  /** For each of {@link COLUMN_SEPARATORS}: the lines that have it before the delimiter. */
  readonly #inKey = COLUMN_SEPARATORS.map(() => 0)
  #count = 0

  constructor(delimiter: Buffer, expectsQuotes: boolean) {
    this.#delimiter = delimiter
    this.#expectsQuotes = expectsQuotes
  }

  add(line: Buffer, number: number): void {
    this.#count += 1
    const at = line.indexOf(this.#delimiter)
    if (at < 0) {
      this.#lacking.add(number)
      return countBytes(line, line.length, this.#instead)
    }
    countBytes(line, at, this.#inKey)
    const quote = line[0] ?? 0
    if (at === 0 || this.#expectsQuotes || !QUOTES.has(quote)) return
    if (line.subarray(1, at).includes(quote)) this.#quoted.add(number)
    else if (line.includes(quote, at)) this.#cutInQuotes.add(number)
  }

  /** @param unit `line` or `record` */
  warnings(file: string, unit: string): string[] {
    const share = ({ count, first }: Tally): string =>
      `${count} of ${this.#count} ${unit}s of ${file} (first: ${unit} ${first})`
    const warnings = []
    if (this.#lacking.count > 0) {
      const shown = JSON.stringify(this.#delimiter.toString()).slice(1, -1)
      warnings.push(
        `no key delimiter '${shown}' in ${share(this.#lacking)}, so all of such a ${unit} became the value`,
      )
    }
    const other = this.#likelyDelimiter()
    if (other !== undefined) {
      const advice = `if that ends the key, use -K ${other.argument}`
      warnings.push(`the ${unit}s of ${file} seem to be cut by ${other.name}: ${advice}`)
    }
    const advice = 'Remove the quotes, or use --format json'
    if (this.#quoted.count > 0)
      warnings.push(`the quotes became part of the key in ${share(this.#quoted)}. ${advice}`)
    if (this.#cutInQuotes.count > 0) {
      warnings.push(
        `the key was cut at a delimiter within quotes in ${share(this.#cutInQuotes)}. Use another delimiter, or --format json`,
      )
    }
    return warnings
  }

  /**
   * One that most lines without a key have. `ann;1,50` has a comma too, but only in its value, so a
   * separator of columns also counts if it is in all keys.
   */
  #likelyDelimiter(): (typeof USUAL)[number] | undefined {
    const keyCount = this.#count - this.#lacking.count
    // A few lines without a key are likely a title or a comment.
    const mayBeProse = keyCount > this.#lacking.count
    return USUAL.find(({ isInProse }, index) => {
      if (isInProse === true && mayBeProse) return false
      const isInAllKeys = keyCount > 0 && this.#inKey[index] === keyCount
      return isInAllKeys || (this.#instead[index] ?? 0) > this.#lacking.count / 2
    })
  }
}

/** Adds 1 to the count of each usual delimiter that the line has before `end`. */
function countBytes(line: Buffer, end: number, counts: number[]): void {
  const searchedEnd = Math.min(end, SEARCHED_BYTES_MAX)
  for (let index = 0; index < counts.length; index++) {
    const byte = USUAL[index]?.byte
    let at = 0
    while (at < searchedEnd && line[at] !== byte) at += 1
    if (at < searchedEnd) counts[index] = (counts[index] ?? 0) + 1
  }
}
