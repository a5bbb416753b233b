/**
 * Parses one JSON line of a store's snapshot into keys and values, as bytes. Making a string of
 * each would double the time to open the store.
 */
import { plainBytesOf } from './chunk-writer.ts'
import type { Owner } from './chunk-writer.ts'
import { Entry } from './pages/entry.ts'
import type { Slab } from './pages/pool.ts'

const QUOTE = 0x22
const COMMA = 0x2c
const BACKSLASH = 0x5c
const CLOSING_BRACKET = 0x5d
/** From here on, a first byte begins a character that a key stores as two surrogates. */
const ASTRAL_LEAD = 0xf0
/** How `chunk-writer.ts` begins a line, and what it puts between the arrays. No string can contain that. */
const START = /^(\{"(?:table":"[^"]*"|keepIdsMs":[^,]*|deadlineMs":[^,]*)),"keys":\["/
const START_BYTES_MAX = 512
const MIDDLE = '"],"values":["'

const entry = new Entry()

/** Reads a JSON array of strings, from the first quote on. It throws for anything else. */
class Strings {
  hasMore = true
  /** The last string could be copied: it needs no more than that its backslashes are dropped. */
  isPlain = true
  readonly #line: Buffer
  readonly #view: DataView
  #start = 0
  #at: number

  constructor(line: Buffer, at: number) {
    this.#line = line
    this.#view = new DataView(line.buffer, line.byteOffset, line.length)
    this.#at = at
  }

  /** Copies the next string, and returns where the copy ends. A byte from `refused` on is not plain. */
  copyNext({ view: target }: Slab, start: number, refused: number): number {
    const line = this.#line
    const source = this.#view
    let at = (this.#start = this.#at)
    let to = start
    let isPlain = true
    if (!this.hasMore || line[at++] !== QUOTE) throw malformed()
    for (const end = line.length - 2; ;) {
      for (let count = 4; count === 4 && at + 4 < end; at += count, to += count) {
        const word = source.getInt32(at, true)
        target.setInt32(to, word, true)
        count = plainBytesOf(word)
      }
      if (at >= end) throw malformed()
      let byte = source.getUint8(at++)
      if (byte === QUOTE) break
      if (byte === BACKSLASH) {
        byte = source.getUint8(at++)
        if (byte !== QUOTE && byte !== BACKSLASH) isPlain = false
      } else if (byte >= refused) isPlain = false
      target.setUint8(to++, byte)
    }
    this.hasMore = line[at] === COMMA
    if (!this.hasMore && line[at] !== CLOSING_BRACKET) throw malformed()
    this.#at = at + 1
    this.isPlain = isPlain
    return to
  }

  parseLast(): string {
    return JSON.parse(this.#line.toString('utf8', this.#start, this.#at - 1)) as string
  }
}

/**
 * Throws for a line that is no chunk.
 *
 * @param adderOf returns the function that gets each entry, and keeps no reference to it
 */
export function readChunk(line: Buffer, adderOf: (owner: Owner) => (entry: Entry) => void): void {
  const chunk = layoutOf(line) ?? layoutOf(withKnownFields(line))
  if (chunk === null) throw malformed()
  const { owner, keys, values } = chunk
  const add = adderOf(owner)
  while (keys.hasMore || values.hasMore) {
    const slab = entry.scratch.reserve(chunk.sizeBytes)
    const keyEnd = keys.copyNext(slab, 0, ASTRAL_LEAD)
    const end = values.copyNext(slab, keyEnd, 0x100)
    if (keys.isPlain && values.isPlain) add(entry.point(slab, 0, keyEnd, end - keyEnd))
    else add(entry.encode(keys.parseLast(), values.parseLast()))
  }
}

/** Null unless the line is laid out as this release writes it. */
function layoutOf(line: Buffer) {
  const start = START.exec(line.toString('latin1', 0, START_BYTES_MAX))
  const middle = line.indexOf(MIDDLE)
  if (start === null || middle < 0) return null
  return {
    owner: JSON.parse(`${start[1]}}`) as Owner,
    keys: new Strings(line, start[0].length - 1),
    values: new Strings(line, middle + MIDDLE.length - 1),
    sizeBytes: line.length,
  }
}

/** The format allows further fields, and any order. */
function withKnownFields(line: Buffer): Buffer {
  const fields = ['table', 'deadlineMs', 'keepIdsMs', 'keys', 'values']
  return Buffer.from(JSON.stringify(JSON.parse(line.toString()), fields))
}

function malformed(): Error {
  return new Error('a chunk does not have as many keys as values, each a string')
}
