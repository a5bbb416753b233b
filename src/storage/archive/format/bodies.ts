/**
 * Encodes and decodes the bodies of points and claims, field by field as in
 * docs/internals/archive-format.md.
 */
import { assert, present } from '#foundation/base'
import type { Block, Extent, Gap, Pack } from '../point.ts'
import type { Delta, LogEdit } from './delta.ts'
import { FieldWriter, Malformed } from './fields.ts'
import type { FieldReader } from './fields.ts'
import { isPlace, parsePointKey } from './names.ts'
import type { PointName } from './names.ts'

/** Above the largest record batch, whose length is an int32. */
export const PACK_BYTES_LIMIT = 2 ** 31 + 1024

export interface PointBody {
  /** The point before it in its run, so that a missing one can be named. Null for the first. */
  readonly previous: PointName | null
  readonly doubts: readonly string[]
  /** The packs of the blocks that {@link delta} adds. */
  readonly packs: ReadonlyMap<string, Pack>
  readonly delta: Delta
  /** Null in a change. */
  readonly base: BaseFacts | null
}

export interface BaseFacts {
  /** Later points of the run may use its packs from this number on, and the pending ones. */
  readonly packNumberEnd: number
  readonly pendingPacks: readonly string[]
  /** Whether a log or a file came and went since the run's last base, so that neither shows it. */
  readonly hasMissedNames: boolean
}

/** What a run takes over from earlier ones. */
export interface Claim {
  readonly parent: PointName | null
  readonly packs: readonly string[]
}

export function encodeClaim({ parent, packs }: Claim): Buffer {
  const fields = new FieldWriter()
  fields.text(parent?.key ?? '')
  fields.list(packs, (pack) => fields.text(pack))
  return fields.finish()
}

export function readClaim(fields: FieldReader): Claim {
  return { parent: readPointName(fields), packs: fields.list(() => readPackName(fields)) }
}

export function encodePoint(name: PointName, body: PointBody): Buffer {
  const { previous, doubts, delta, base } = body
  const fields = new FieldWriter()
  fields.text(previous?.key ?? '')
  if (base !== null) {
    fields.uint(base.packNumberEnd)
    fields.list(base.pendingPacks, (pack) => fields.text(pack))
    fields.flag(base.hasMissedNames)
  }
  fields.list(doubts, (doubt) => fields.text(doubt))
  fields.flag(delta.gaps !== null)
  if (delta.gaps !== null) fields.list(delta.gaps, (gap) => writeGap(fields, gap, name.timeMs))
  const blocks = new BlockWriter(fields, body.packs)
  fields.list([...delta.files], ([file, content]) => {
    fields.text(file)
    fields.flag(content !== null)
    if (content !== null) fields.list(content, (block) => blocks.write(block))
  })
  fields.list([...delta.logs], ([log, edit]) => {
    fields.text(log)
    fields.flag(edit !== null)
    if (edit !== null) writeEdit(fields, blocks, edit, name.timeMs)
  })
  return fields.finish()
}

export function readPoint(fields: FieldReader, name: PointName): PointBody {
  const previous = readPointName(fields)
  const base = name.isBase
    ? {
        packNumberEnd: fields.uint(),
        pendingPacks: fields.list(() => readPackName(fields)),
        hasMissedNames: fields.flag(),
      }
    : null
  const doubts = fields.list(() => fields.text())
  const gaps = fields.flag() ? fields.list(() => readGap(fields, name.timeMs)) : null
  const blocks = new BlockReader(fields)
  const files = readNamed(fields, () => fields.list(() => blocks.read()))
  const logs = readNamed(fields, () => readEdit(fields, blocks, name.timeMs))
  return { previous, doubts, packs: blocks.packs, delta: { logs, files, gaps }, base }
}

function readNamed<T>(fields: FieldReader, read: () => T): Map<string, T | null> {
  return new Map(fields.list(() => [fields.text(), fields.flag() ? read() : null] as const))
}

function readPointName(fields: FieldReader): PointName | null {
  const key = fields.text()
  const name = parsePointKey(key)
  if (name === null && key !== '') throw new Malformed('it names a point wrongly')
  return name
}

/** The name becomes a key of the store, so it must not lead anywhere else. */
function readPackName(fields: FieldReader): string {
  const name = fields.text()
  if (!isPlace(name)) throw new Malformed('it names a pack wrongly')
  return name
}

function writeGap(fields: FieldWriter, gap: Gap, timeMs: number): void {
  fields.text(gap.log)
  fields.number(gap.offset, 0)
  fields.number(gap.offsetEnd, gap.offset)
  fields.number(gap.noticedMs, timeMs)
}

function readGap(fields: FieldReader, timeMs: number): Gap {
  const log = fields.text()
  const offset = fields.number(0)
  return { log, offset, offsetEnd: fields.number(offset), noticedMs: fields.number(timeMs) }
}

/** Each number of an extent is written as its difference from one just before it. */
function writeEdit(fields: FieldWriter, blocks: BlockWriter, edit: LogEdit, timeMs: number): void {
  fields.number(edit.start, 0)
  fields.number(edit.end, edit.start)
  fields.number(edit.wholeCopyBytes, 0)
  fields.number(edit.currentAtMs, timeMs)
  let last = { offsetEnd: edit.end, mark: 0, newestMs: timeMs }
  fields.list(edit.splices, ({ keptCount, droppedCount, added }) => {
    fields.uint(keptCount)
    fields.uint(droppedCount)
    fields.list(added, (extent) => {
      blocks.write(extent)
      fields.number(extent.offset, last.offsetEnd)
      fields.number(extent.offsetEnd, extent.offset)
      fields.number(extent.mark, last.mark)
      fields.number(extent.oldestMs, last.newestMs)
      fields.number(extent.newestMs, extent.oldestMs)
      last = extent
    })
  })
}

function readEdit(fields: FieldReader, blocks: BlockReader, timeMs: number): LogEdit {
  const start = fields.number(0)
  const end = fields.number(start)
  const wholeCopyBytes = fields.number(0)
  const currentAtMs = fields.number(timeMs)
  let last = { offsetEnd: end, mark: 0, newestMs: timeMs }
  const readExtent = (): Extent => {
    const { pack, position, sizeBytes, crc } = blocks.read()
    const offset = fields.number(last.offsetEnd)
    const offsetEnd = fields.number(offset)
    const mark = fields.number(last.mark)
    const oldestMs = fields.number(last.newestMs)
    const newestMs = fields.number(oldestMs)
    const extent = { pack, position, sizeBytes, crc, offset, offsetEnd, mark, oldestMs, newestMs }
    last = extent
    return extent
  }
  const splices = fields.list(() => ({
    keptCount: fields.uint(),
    droppedCount: fields.uint(),
    added: fields.list(readExtent),
  }))
  return { start, end, wholeCopyBytes, currentAtMs, splices }
}

/** A pack of an object's table. A block mostly begins where the last one in its pack has ended. */
interface Row {
  readonly name: string
  readonly index: number
  readonly sizeBytes: number
  reached: number
}

/** Writes the table of packs at once, and then blocks that refer to it. */
class BlockWriter {
  readonly #fields: FieldWriter
  readonly #rows = new Map<string, Row>()
  #lastIndex = 0

  constructor(fields: FieldWriter, packs: ReadonlyMap<string, Pack>) {
    this.#fields = fields
    const sorted = [...packs].toSorted(([one], [other]) => (one < other ? -1 : 1))
    fields.list(sorted, ([name, { sizeBytes, crc }]) => {
      this.#rows.set(name, { name, index: this.#rows.size, sizeBytes, reached: 0 })
      fields.text(name)
      fields.uint(sizeBytes)
      fields.crc(crc)
    })
  }

  write({ pack, position, sizeBytes, crc }: Block): void {
    const row = present(this.#rows.get(pack), "a block's pack is in the table")
    assert(liesIn(row, position, sizeBytes), 'a block lies inside its pack')
    this.#fields.number(row.index, this.#lastIndex)
    this.#fields.number(position, row.reached)
    this.#fields.uint(sizeBytes)
    this.#fields.crc(crc)
    this.#lastIndex = row.index
    row.reached = position + sizeBytes
  }
}

class BlockReader {
  readonly packs = new Map<string, Pack>()
  readonly #fields: FieldReader
  readonly #rows: readonly Row[]
  #lastIndex = 0

  constructor(fields: FieldReader) {
    this.#fields = fields
    this.#rows = fields.list(() => {
      const name = readPackName(fields)
      const sizeBytes = fields.uint()
      if (sizeBytes > PACK_BYTES_LIMIT) throw new Malformed(`it gives a pack ${sizeBytes} bytes`)
      if (this.packs.has(name)) throw new Malformed('it names a pack twice')
      this.packs.set(name, { sizeBytes, crc: fields.crc() })
      return { name, index: this.packs.size - 1, sizeBytes, reached: 0 }
    })
  }

  read(): Block {
    const row = this.#rows[this.#fields.number(this.#lastIndex)]
    if (row === undefined) throw new Malformed('a block lies in no pack')
    const position = this.#fields.number(row.reached)
    const sizeBytes = this.#fields.uint()
    if (!liesIn(row, position, sizeBytes)) throw new Malformed('a block lies outside its pack')
    this.#lastIndex = row.index
    row.reached = position + sizeBytes
    return { pack: row.name, position, sizeBytes, crc: this.#fields.crc() }
  }
}

function liesIn(row: Row, position: number, sizeBytes: number): boolean {
  return Number.isInteger(position) && position >= 0 && position + sizeBytes <= row.sizeBytes
}
