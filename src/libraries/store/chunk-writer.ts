/**
 * Writes the keys and values in a store's memory pages as the JSON lines of a snapshot, without
 * making a string of each. The bytes are those that `JSON.stringify` gives for `{ ...owner, keys,
 * values }`.
 */
import { Entry, Scratch } from './pages/entry.ts'
import type { Memory } from './pages/memory.ts'
import { Page } from './pages/page.ts'
import type { Slab } from './pages/pool.ts'

/** A chunk ends with the entry that reaches either. The length is in UTF-16 code units. */
const CHUNK_ENTRIES = 512
const CHUNK_LENGTH = 256 * 1024
const QUOTE = 0x22
const COMMA = 0x2c
const BACKSLASH = 0x5c
/** The first byte of each surrogate in a key. */
const SURROGATE_LEAD = 0xed

export type Owner = { table: string } | { keepIdsMs: number } | { deadlineMs: number }

/** How many bytes of a little-endian word, from the first on, are ASCII that JSON does not escape. */
export function plainBytesOf(word: number): number {
  // A subtraction sets the highest bit of the first byte that is below the byte subtracted.
  const quotes = (word ^ 0x2222_2222) - 0x0101_0101
  const backslashes = (word ^ 0x5c5c_5c5c) - 0x0101_0101
  const marks = (word | (word - 0x2020_2020) | quotes | backslashes) & 0x8080_8080
  return marks === 0 ? 4 : (31 - Math.clz32(marks & ~(marks - 1))) >> 3
}

/** The items of a JSON array of strings, each with a comma after it. */
class Strings {
  /** Of the strings themselves. */
  length = 0
  readonly #scratch = new Scratch()
  #sizeBytes = 0

  /** Returns a view on the items without the last comma, and begins anew. */
  take(): Buffer {
    const items = this.#scratch.slab.bytes.subarray(0, this.#sizeBytes - 1)
    this.length = this.#sizeBytes = 0
    return items
  }

  /** Returns false, and adds nothing, if it finds a control character or the byte `refused`. */
  addBytes({ view: source }: Slab, start: number, end: number, refused: number): boolean {
    let to = this.#sizeBytes
    const { bytes, view } = this.#scratch.reserve(to + 2 * (end - start) + 3, to)
    let length = end - start
    bytes[to++] = QUOTE
    for (let at = start; at < end; at++) {
      for (let count = 4; count === 4 && at + 4 < end; at += count, to += count) {
        const word = source.getInt32(at, true)
        view.setInt32(to, word, true)
        count = plainBytesOf(word)
      }
      const byte = source.getUint8(at)
      if (byte >= 0x80) {
        if (byte === refused) return false
        if (byte < 0xc0) length -= 1
        else if (byte >= 0xf0) length += 1
      } else if (byte === QUOTE || byte === BACKSLASH) bytes[to++] = BACKSLASH
      else if (byte < 0x20) return false
      bytes[to++] = byte
    }
    bytes[to++] = QUOTE
    bytes[to++] = COMMA
    this.#sizeBytes = to
    this.length += length
    return true
  }

  addString(text: string): void {
    const item = `${JSON.stringify(text)},`
    const { bytes } = this.#scratch.reserve(this.#sizeBytes + 3 * item.length, this.#sizeBytes)
    this.#sizeBytes += bytes.write(item, this.#sizeBytes)
    this.length += text.length
  }
}

/** Each chunk is made in one step, so all encoders can share these. */
const entry = new Entry()
const keys = new Strings()
const values = new Strings()

/** The pages differ between instances, so the chunks do not follow them. */
export function* chunksOf(owner: Owner, memory: Memory, pageIds: Int32Array): Generator<Buffer> {
  const parts = [`${JSON.stringify(owner).slice(0, -1)},"keys":[`, '],"values":[', ']}\n']
  const [head, middle, tail] = parts.map((it) => Buffer.from(it)) as [Buffer, Buffer, Buffer]
  const next = { at: 0, index: 0 }
  while (next.at < pageIds.length) {
    fillChunk(memory, pageIds, next)
    yield Buffer.concat([head, keys.take(), middle, values.take(), tail])
  }
}

/** Advances `next`, which names a page and an entry in it. */
function fillChunk(memory: Memory, pageIds: Int32Array, next: { at: number; index: number }): void {
  let page: Page | null = null
  for (
    let count = 0;
    count < CHUNK_ENTRIES && keys.length + values.length < CHUNK_LENGTH;
    count++
  ) {
    page ??= new Page(memory, pageIds[next.at] as number)
    const { slab, start, keyEnd, end } = page.read(next.index++, entry)
    if (!keys.addBytes(slab, start, keyEnd, SURROGATE_LEAD)) keys.addString(entry.key())
    if (!values.addBytes(slab, keyEnd, end, -1)) values.addString(entry.value())
    if (next.index < page.count) continue
    page = null
    next.index = 0
    if (++next.at === pageIds.length) return
  }
}
