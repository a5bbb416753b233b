/**
 * A hash table of rows of 64 bytes, outside the JavaScript heap. A key is stored as 96 bits of its
 * SHA-256, so a long key takes no extra memory. A snapshot stores the table's pages as they are.
 */
import { assert, present } from '#foundation/base'
import { sha256Of } from '#kafka/security'

/** Both are stored by index. */
const STATUSES = ['waiting', 'running', 'done', 'dead', 'cancelled', 'duplicate'] as const
const PLACES = ['none', 'waiting', 'delayed'] as const

export interface RowKind {
  readonly status: (typeof STATUSES)[number]
  /** The list in which the job's record waits. That of a cancelled job stays until a worker drops it. */
  readonly place: (typeof PLACES)[number]
  /** It is the present row of an id that a caller has chosen. */
  readonly isOwn: boolean
}

export interface Row extends RowKind {
  /** Those of the job's claim. */
  readonly token: number
  readonly fromMs: number
  readonly untilMs: number
  /** The id stays taken while the job waits, also after `untilMs`. */
  readonly holdsId: boolean
  /** Cancelling the job frees its id. */
  readonly freesId: boolean
  /** When the job is due, or when a worker has dropped it. */
  readonly dueMs: number
  readonly changedMs: number
  readonly attempts: number
  /** A checksum of the position of the record that a worker has started last. */
  readonly delivery: number
  /** How many other jobs with this key wait or run. */
  readonly otherCount: number
}

const ROW_BYTES = 64
const KEY_BYTES = 12
/** Numbers are little-endian. */
const AT = {
  delivery: 12,
  token: 16,
  fromMs: 24,
  untilMs: 32,
  dueMs: 40,
  changedMs: 48,
  otherCount: 56,
  attempts: 60,
  kind: 62,
  flags: 63,
}
const PAGE_ROWS = 512
const PAGE_BYTES = PAGE_ROWS * ROW_BYTES

const KINDS: readonly RowKind[] = STATUSES.flatMap((status) =>
  PLACES.flatMap((place) => [false, true].map((isOwn) => ({ status, place, isOwn }))),
)

export class RowTable {
  /** The rows in the order of their insertion, then zeros. Public, so that two states can be compared. */
  readonly pages: Buffer[] = []
  size: number
  /** Open addressing with linear probing. A slot has a row's index plus one, or 0. */
  #slots = new Uint32Array(0)
  readonly #kindCounts = new Uint32Array(KINDS.length)
  /** A new job is looked up under two keys, and then written under the first. */
  #last = { key: null as string | null, digest: Buffer.alloc(KEY_BYTES) }
  #previous = { key: null as string | null, digest: Buffer.alloc(KEY_BYTES) }
  #ownCount = 0

  /** @param bytes from {@link encode}. The table keeps and changes them. */
  constructor(bytes: Buffer = Buffer.alloc(0)) {
    if (bytes.length % ROW_BYTES !== 0) throw new Error('the last row is incomplete')
    this.size = bytes.length / ROW_BYTES
    for (let at = 0; at < bytes.length; at += PAGE_BYTES) {
      const page = bytes.subarray(at, at + PAGE_BYTES)
      this.pages.push(page.length < PAGE_BYTES ? Buffer.concat([page], PAGE_BYTES) : page)
    }
    this.#reindex()
  }

  get hasOnlyOwnRows(): boolean {
    return this.#ownCount === this.size
  }

  /** Views on the table. */
  encode(): Buffer[] {
    return this.pages.map((page, index) =>
      page.subarray(0, this.size * ROW_BYTES - index * PAGE_BYTES),
    )
  }

  get(key: string): Row | null {
    const index = this.#indexIn(this.#slotOf(key))
    return index < 0 ? null : this.#read(index)
  }

  set(key: string, row: Row): void {
    const slot = this.#slotOf(key)
    let index = this.#indexIn(slot)
    if (index < 0) {
      index = this.size++
      this.#slots[slot] = this.size
      if (index % PAGE_ROWS === 0) this.pages.push(Buffer.alloc(PAGE_BYTES))
      this.#pageOf(index).set(this.#last.digest, positionOf(index))
    } else this.#tally(index, -1)
    this.#write(index, row)
    this.#tally(index, 1)
    if (2 * this.size > this.#slots.length) this.#reindex()
  }

  /** Reads no row. */
  count(matches: (kind: RowKind) => boolean): number {
    return KINDS.reduce(
      (sum, kind, at) => sum + (matches(kind) ? (this.#kindCounts[at] ?? 0) : 0),
      0,
    )
  }

  some(matches: (row: Row) => boolean): boolean {
    for (let index = 0; index < this.size; index++) if (matches(this.#read(index))) return true
    return false
  }

  /** Replaces each row, oldest first, with what `change` returns. Null removes it. */
  rewrite(change: (row: Row) => Row | null): void {
    let size = 0
    for (let index = 0; index < this.size; index++) {
      const before = this.#read(index)
      const row = change(before)
      if (row === null) continue
      const at = positionOf(index)
      if (size < index)
        this.#pageOf(index).copy(this.#pageOf(size), positionOf(size), at, at + ROW_BYTES)
      if (row !== before) this.#write(size, row)
      size += 1
    }
    this.size = size
    this.pages.length = Math.ceil(size / PAGE_ROWS)
    if (positionOf(size) > 0) this.#pageOf(size).fill(0, positionOf(size))
    this.#reindex()
  }

  /** The key's slot, or the free one that it would get. */
  #slotOf(key: string): number {
    if (key !== this.#last.key) [this.#last, this.#previous] = [this.#previous, this.#last]
    const { digest } = this.#last
    if (key !== this.#last.key) digest.write(sha256Of(key), 'hex')
    this.#last.key = key
    const [first, mask] = [digest.readInt32LE(0), this.#slots.length - 1]
    for (let slot = first & mask; ; slot = (slot + 1) & mask) {
      const index = this.#indexIn(slot)
      if (index < 0) return slot
      const [page, at] = [this.#pageOf(index), positionOf(index)]
      if (page.readInt32LE(at) === first && digest.compare(page, at, at + KEY_BYTES) === 0)
        return slot
    }
  }

  #reindex(): void {
    const slots = (this.#slots = new Uint32Array(2 ** (32 - Math.clz32(2 * this.size + 8))))
    const mask = slots.length - 1
    this.#kindCounts.fill(0)
    this.#ownCount = 0
    for (let index = 0; index < this.size; index++) {
      let slot = this.#pageOf(index).readInt32LE(positionOf(index)) & mask
      while (slots[slot] !== 0) slot = (slot + 1) & mask
      slots[slot] = index + 1
      this.#tally(index, 1)
    }
  }

  #indexIn(slot: number): number {
    return (this.#slots[slot] ?? 0) - 1
  }

  #pageOf(index: number): Buffer {
    return present(this.pages[Math.floor(index / PAGE_ROWS)], 'Each row lies in a page')
  }

  #tally(index: number, change: number): void {
    const kind = this.#pageOf(index).readUInt8(positionOf(index) + AT.kind)
    const count = (this.#kindCounts[kind] ?? 0) + change
    assert(count >= 0, 'Each row is counted once')
    this.#kindCounts[kind] = count
    if (KINDS[kind]?.isOwn) this.#ownCount += change
  }

  #read(index: number): Row {
    const [page, at] = [this.#pageOf(index), positionOf(index)]
    const { status, place, isOwn } = present(
      KINDS[page.readUInt8(at + AT.kind)],
      'A row has a kind',
    )
    const flags = page.readUInt8(at + AT.flags)
    return {
      status,
      place,
      isOwn,
      token: page.readDoubleLE(at + AT.token),
      fromMs: page.readDoubleLE(at + AT.fromMs),
      untilMs: page.readDoubleLE(at + AT.untilMs),
      holdsId: (flags & 1) !== 0,
      freesId: (flags & 2) !== 0,
      dueMs: page.readDoubleLE(at + AT.dueMs),
      changedMs: page.readDoubleLE(at + AT.changedMs),
      attempts: page.readUInt16LE(at + AT.attempts),
      delivery: page.readInt32LE(at + AT.delivery),
      otherCount: page.readUInt32LE(at + AT.otherCount),
    }
  }

  #write(index: number, row: Row): void {
    const [page, at] = [this.#pageOf(index), positionOf(index)]
    const kind = STATUSES.indexOf(row.status) * PLACES.length + PLACES.indexOf(row.place)
    page.writeUInt8(2 * kind + Number(row.isOwn), at + AT.kind)
    page.writeUInt8(Number(row.holdsId) + 2 * Number(row.freesId), at + AT.flags)
    page.writeDoubleLE(row.token, at + AT.token)
    page.writeDoubleLE(row.fromMs, at + AT.fromMs)
    page.writeDoubleLE(row.untilMs, at + AT.untilMs)
    page.writeDoubleLE(row.dueMs, at + AT.dueMs)
    page.writeDoubleLE(row.changedMs, at + AT.changedMs)
    // Any producer can write any number into a job's header.
    page.writeUInt16LE(Math.min(row.attempts, 0xffff), at + AT.attempts)
    page.writeInt32LE(row.delivery, at + AT.delivery)
    page.writeUInt32LE(row.otherCount, at + AT.otherCount)
  }
}

/** 32 bits of what a row keeps of its key. */
export function hashOfKey(key: string): number {
  return Number.parseInt(sha256Of(key).slice(0, 8), 16) | 0
}

/** The returned function takes an encoded table piece by piece, and returns the rows to keep. */
export function rowFilter(keeps: (hash: number, kind: RowKind) => boolean) {
  const row = Buffer.alloc(ROW_BYTES)
  let filled = 0
  return (piece: Buffer): Buffer => {
    const kept: Buffer[] = []
    for (let at = 0; at < piece.length;) {
      const count = piece.copy(row, filled, at)
      at += count
      filled = (filled + count) % ROW_BYTES
      const kind = filled === 0 ? KINDS[row.readUInt8(AT.kind)] : undefined
      if (kind !== undefined && keeps(row.readInt32BE(0), kind)) kept.push(Buffer.from(row))
    }
    return Buffer.concat(kept)
  }
}

function positionOf(index: number): number {
  return (index % PAGE_ROWS) * ROW_BYTES
}
