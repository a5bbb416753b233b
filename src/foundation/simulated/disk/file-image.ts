/**
 * A file in two versions: in the page cache, and on the device.
 *
 * Power cuts. The kernel may write back dirty pages (4 KiB) at any time and in any order. So after
 * a power cut each page holds any one of its states since the last sync. A page can also be torn:
 * each sector (512 B) then holds a state of its own. The file ends after the last page that reached
 * the device, holes read as zeros, and sometimes only the length has grown. Truncations are
 * journaled: if one is lost, so is everything after it. Data that a successful sync covered always
 * survives. One thing is worse than on a real disk: a write after a truncation can reach a sector
 * without what was written to it before the truncation.
 *
 * Failed syncs behave as on ext4. Some pages reach the device, and the rest are marked clean
 * anyway. Reads still show them and later syncs skip them, until a power cut or eviction loses
 * them. Only another write to such a page makes it dirty again.
 */
import type { Prng } from '#foundation/base'

export const PAGE_BYTES = 4096
export const SECTOR_BYTES = 512

interface WriteOp {
  readonly kind: 'write'
  readonly mark: number
  readonly position: number
  readonly bytes: Buffer
}
interface TruncateOp {
  readonly kind: 'truncate'
  readonly mark: number
  readonly sizeBytes: number
}

/**
 * Above this many dirty bytes the oldest are written back. A kernel may do that, and it bounds our
 * memory.
 */
const DIRTY_BYTES_MAX = 8 * 1024 * 1024

export class FileImage {
  readonly #content = new GrowingBytes()
  readonly #durable = new GrowingBytes()
  /** The writes and truncations since the last sync, oldest first. */
  #pending: (WriteOp | TruncateOp)[] = []
  #pendingBytes = 0
  #mark = 0
  #syncedSizeBytes = 0
  /** Pages that a failed sync marked clean. */
  readonly #lost = new Set<number>()

  get sizeBytes(): number {
    return this.#content.sizeBytes
  }

  /** The size has changed since the last sync began. */
  get isResized(): boolean {
    return this.#content.sizeBytes !== this.#syncedSizeBytes
  }

  /** A copy of what the device holds now. Only checkers may use it. */
  durableBytes(): Buffer {
    return this.#durable.slice(0, this.#durable.sizeBytes)
  }

  read(target: Uint8Array, position: number): number {
    return this.#content.read(target, position)
  }

  write(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return
    this.#content.write(bytes, position)
    const [start, end] = this.#withLostPages(position, position + bytes.length)
    const op = { position: start, bytes: this.#content.slice(start, end), mark: ++this.#mark }
    this.#pending.push({ kind: 'write', ...op })
    this.#pendingBytes += op.bytes.length
    if (this.#pendingBytes > DIRTY_BYTES_MAX) this.#completeTo(this.#mark - 1)
  }

  truncate(sizeBytes: number): void {
    this.#content.resize(sizeBytes)
    this.#pending.push({ kind: 'truncate', mark: ++this.#mark, sizeBytes })
  }

  /** Begins a sync. Pass the result to {@link completeSync} or {@link failSync}. */
  beginSync(): number {
    this.#syncedSizeBytes = this.#content.sizeBytes
    return this.#mark
  }

  /** Stores on the device all changes made before the sync began. */
  completeSync(mark: number): void {
    this.#completeTo(mark)
  }

  /** The number of the latest change. */
  get mark(): number {
    return this.#mark
  }

  /** Stores one write on the device, and no other change, as `O_DSYNC` does. */
  completeWrite(mark: number): void {
    const op = this.#pending.find((one) => one.mark === mark)
    if (op?.kind !== 'write') return
    // Older writes to the same bytes cannot come back.
    for (const older of this.#pending) {
      if (older.kind === 'write' && older.mark < mark) {
        copyInto(older.bytes, older.position, op.bytes, op.position)
      }
    }
    this.#durable.write(op.bytes, op.position)
    this.#pending.splice(this.#pending.indexOf(op), 1)
    this.#count()
  }

  /** Stores some pages on the device, and marks the rest clean without storing them. */
  failSync(mark: number, prng: Prng): void {
    const failed = this.#pending.filter((op) => op.mark <= mark)
    this.#pending = this.#pending.filter((op) => op.mark > mark)
    this.#count()
    for (const op of failed) {
      if (op.kind === 'truncate') this.#durable.resize(op.sizeBytes)
      else this.#failWrite(op, prng)
    }
  }

  /** Evicts the pages that a failed sync did not store. Reads now show what the device holds. */
  dropLostPages(): void {
    for (const page of this.#lost) {
      const start = page * PAGE_BYTES
      const end = Math.min(start + PAGE_BYTES, this.#content.sizeBytes)
      const stored = Buffer.alloc(Math.max(0, end - start))
      this.#durable.read(stored, start)
      if (stored.length > 0) this.#content.write(stored, start)
    }
    this.#lost.clear()
  }

  /**
   * Decides which unsynced changes survive a power cut. `keepChance` is the chance for each page.
   */
  powerCut(prng: Prng, keepChance: number): void {
    let group: WriteOp[] = []
    for (const op of this.#pending) {
      if (op.kind === 'write') {
        group.push(op)
        continue
      }
      this.#tear(group, prng, keepChance)
      group = []
      if (!prng.chance(keepChance)) break
      this.#durable.resize(op.sizeBytes)
    }
    this.#tear(group, prng, keepChance)
    this.#pending = []
    this.#pendingBytes = 0
    this.#lost.clear()
    this.#content.resize(0)
    this.#content.write(this.durableBytes(), 0)
  }

  /** Corrupts stored bytes, as bit rot or a misdirected write does. The length stays. */
  patch(bytes: Uint8Array, position: number): void {
    for (const image of [this.#content, this.#durable]) {
      const room = Math.max(0, Math.min(bytes.length, image.sizeBytes - position))
      image.write(bytes.subarray(0, room), position)
    }
    for (const op of this.#pending) {
      if (op.kind === 'write') copyInto(op.bytes, op.position, bytes, position)
    }
  }

  #completeTo(mark: number): void {
    let count = 0
    for (const op of this.#pending) {
      if (op.mark > mark) break
      if (op.kind === 'write') this.#durable.write(op.bytes, op.position)
      else this.#durable.resize(op.sizeBytes)
      count += 1
    }
    this.#pending.splice(0, count)
    this.#count()
  }

  #count(): void {
    this.#pendingBytes = 0
    for (const op of this.#pending) if (op.kind === 'write') this.#pendingBytes += op.bytes.length
  }

  /**
   * Widens a write to the whole of each page that a failed sync lost, because it makes them dirty
   * again.
   */
  #withLostPages(start: number, end: number): readonly [number, number] {
    if (this.#lost.size === 0) return [start, end]
    let from = start
    let to = end
    for (let page = pageOf(start); page <= pageOf(end - 1); page++) {
      if (!this.#lost.delete(page)) continue
      from = Math.min(from, page * PAGE_BYTES)
      to = Math.max(to, Math.min((page + 1) * PAGE_BYTES, this.#content.sizeBytes))
    }
    return [from, to]
  }

  #failWrite(op: WriteOp, prng: Prng): void {
    const end = op.position + op.bytes.length
    for (let page = pageOf(op.position); page <= pageOf(end - 1); page++) {
      if (prng.chance(0.3) && !this.#lost.has(page)) this.#store(op, page * PAGE_BYTES, PAGE_BYTES)
      else this.#lost.add(page)
    }
  }

  /** Stores a random part of `writes` on the device. */
  #tear(writes: readonly WriteOp[], prng: Prng, keepChance: number): void {
    if (writes.length === 0) return
    const pages = [...byPage(writes)].sort(([a], [b]) => a - b)
    if (keepChance === 1) {
      for (const [page, touching] of pages) this.#storePage(page, touching)
      return
    }
    // Often the kernel was writing the file back from front to back.
    const isInOrder = prng.chance(0.5)
    const reached = isInOrder ? Math.floor(prng.float() * keepChance * (pages.length + 1)) : 0
    for (const [index, [page, touching]] of pages.entries()) {
      if (isInOrder && index !== reached) {
        if (index < reached) this.#storePage(page, touching)
      } else if (prng.chance(isInOrder ? 0.5 : 0.25)) {
        this.#tearPage(page, touching, prng, keepChance)
      } else if (prng.chance(keepChance)) {
        const arrived = prng.chance(0.7) ? touching.length : prng.int(1, touching.length)
        this.#storePage(page, touching.slice(0, arrived))
      }
    }
    const last = writes.at(-1) as WriteOp
    const end = last.position + last.bytes.length
    // Only the new length reached the device, so the data reads as zeros.
    if (end > this.#durable.sizeBytes && prng.chance(keepChance * 0.1)) this.#durable.resize(end)
  }

  #storePage(page: number, writes: readonly WriteOp[]): void {
    for (const op of writes) this.#store(op, page * PAGE_BYTES, PAGE_BYTES)
  }

  /** Each sector of the page gets a different prefix of the writes. */
  #tearPage(page: number, writes: readonly WriteOp[], prng: Prng, keepChance: number): void {
    const start = page * PAGE_BYTES
    for (let sector = start; sector < start + PAGE_BYTES; sector += SECTOR_BYTES) {
      const arrived = prng.chance(keepChance) ? prng.int(0, writes.length) : 0
      for (const op of writes.slice(0, arrived)) this.#store(op, sector, SECTOR_BYTES)
    }
  }

  /** Puts the part of a write that lies in `[start, start + sizeBytes)` on the device. */
  #store(op: WriteOp, start: number, sizeBytes: number): void {
    const from = Math.max(start, op.position)
    const to = Math.min(start + sizeBytes, op.position + op.bytes.length)
    if (from < to)
      this.#durable.write(op.bytes.subarray(from - op.position, to - op.position), from)
  }
}

function pageOf(position: number): number {
  return Math.floor(position / PAGE_BYTES)
}

/** The writes that touched each page, oldest first. */
function byPage(writes: readonly WriteOp[]): Map<number, WriteOp[]> {
  const pages = new Map<number, WriteOp[]>()
  for (const op of writes) {
    for (
      let page = pageOf(op.position);
      page <= pageOf(op.position + op.bytes.length - 1);
      page++
    ) {
      const touching = pages.get(page)
      if (touching === undefined) pages.set(page, [op])
      else touching.push(op)
    }
  }
  return pages
}

/** Copies the part of `source` (at `sourcePosition`) that overlaps `target` (at `targetPosition`). */
function copyInto(
  target: Buffer,
  targetPosition: number,
  source: Uint8Array,
  sourcePosition: number,
): void {
  const from = Math.max(targetPosition, sourcePosition)
  const to = Math.min(targetPosition + target.length, sourcePosition + source.length)
  if (from >= to) return
  target.set(source.subarray(from - sourcePosition, to - sourcePosition), from - targetPosition)
}

const NOTHING = Buffer.alloc(0)

/** A buffer that grows like a file: a gap before a write reads as zeros. */
export class GrowingBytes {
  #buffer = NOTHING
  sizeBytes = 0

  write(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return
    this.resize(Math.max(this.sizeBytes, position + bytes.length))
    this.#buffer.set(bytes, position)
  }

  /** Cuts, or extends with zeros. */
  resize(sizeBytes: number): void {
    if (sizeBytes < this.sizeBytes) this.#buffer.fill(0, sizeBytes, this.sizeBytes)
    if (sizeBytes > this.#buffer.length) {
      // Most files are small, and `concat` takes small buffers from Node's pool. It pads with zeros.
      this.#buffer = Buffer.concat([this.#buffer], Math.max(sizeBytes, 2 * this.#buffer.length))
    }
    this.sizeBytes = sizeBytes
  }

  /** A copy of `[start, end)`, or less if the bytes end earlier. */
  slice(start: number, end: number): Buffer {
    return Buffer.from(this.#buffer.subarray(start, Math.max(start, Math.min(end, this.sizeBytes))))
  }

  read(target: Uint8Array, position: number): number {
    const source = this.#buffer.subarray(
      position,
      Math.min(this.sizeBytes, position + target.length),
    )
    target.set(source)
    return source.length
  }
}
