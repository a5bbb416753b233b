/**
 * avsc believes the count of an array or a map, and reads on beyond the end of the data. So a few
 * bytes that do not fit their schema could ask for billions of items. This replaces its two readers.
 */
import avro from 'avsc'

/** The part of avsc's cursor that is used here. */
interface Tap {
  readonly buf: Uint8Array
  readonly pos: number
  readLong(): number
  skipLong(): void
  readString(): string
}

interface Readable {
  _read(tap: Tap): unknown
}

/** Each item takes a byte or more, except a null or an empty record. */
const EMPTY_ITEMS_MAX = 1_000

/** The section "Arrays" of Avro's specification: blocks with a count, until one has none. */
function readBlocks(tap: Tap, readItem: () => void): void {
  for (let count = tap.readLong(); count !== 0; count = tap.readLong()) {
    if (count < 0) tap.skipLong()
    if (Math.abs(count) > tap.buf.length - tap.pos + EMPTY_ITEMS_MAX)
      throw new Error('truncated buffer')
    for (let left = Math.abs(count); left > 0; left--) readItem()
  }
}

export function limitCounts(): void {
  Object.assign(avro.types.ArrayType.prototype, {
    _read(this: { itemsType: Readable }, tap: Tap) {
      const items: unknown[] = []
      readBlocks(tap, () => items.push(this.itemsType._read(tap)))
      return items
    },
  })
  Object.assign(avro.types.MapType.prototype, {
    _read(this: { valuesType: Readable }, tap: Tap) {
      const entries: Array<[string, unknown]> = []
      readBlocks(tap, () => entries.push([tap.readString(), this.valuesType._read(tap)]))
      return Object.fromEntries(entries)
    },
  })
}
