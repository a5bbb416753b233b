/**
 * Reads blocks (record batches or files) from an archive's packs, with few requests to the object
 * store and bounded memory.
 */
import { crc32c, MinHeap } from '#foundation/base'
import type { Archive } from '../archive.ts'
import { damaged, isDamage, missing } from '../errors.ts'
import { PACKS } from '../format/names.ts'
import type { Block, Extent, Point } from '../point.ts'

/** A window is some blocks in the caller's order, whose requests run side by side. */
const WINDOW_BYTES = 8 * 1024 * 1024
const WINDOW_RANGES = 24
const WINDOW_BLOCKS = 16_384
const WINDOWS_AHEAD = 2
/** Reading so many unwanted bytes between two blocks is cheaper than another request. */
const SKIPPED_BYTES_MAX = 256 * 1024

export interface LogExtent extends Extent {
  readonly log: string
}

interface Range {
  readonly pack: string
  readonly position: number
  positionEnd: number
  /** Null until it is read, and if the pack is missing. */
  bytes: Buffer | null
}

interface Window<B> {
  readonly ranges: Range[]
  readonly blocks: Array<{ readonly block: B; readonly range: Range }>
}

export async function* readBlocks<B extends Block>(
  archive: Archive,
  blocks: Iterable<B>,
): AsyncGenerator<{ block: B; bytes: Buffer }> {
  for await (const window of fetchWindows(archive, blocks)) {
    for (const { block, range } of window.blocks) {
      yield { block, bytes: contentOf(archive, block, range) }
    }
  }
}

/** Those of the blocks that are damaged or missing. `onRead` is told of each block. */
export async function damagedBlocks<B extends Block>(
  archive: Archive,
  blocks: Iterable<B>,
  onRead: (block: B) => void = () => {},
): Promise<B[]> {
  const found: B[] = []
  for await (const window of fetchWindows(archive, blocks)) {
    for (const { block, range } of window.blocks) {
      try {
        contentOf(archive, block, range)
      } catch (error) {
        if (!isDamage(error)) throw error
        found.push(block)
      }
      onRead(block)
    }
  }
  return found
}

function fetchWindows<B extends Block>(
  archive: Archive,
  blocks: Iterable<B>,
): AsyncGenerator<Window<B>> {
  const fetchRange = async (range: Range): Promise<void> => {
    const { pack, position, positionEnd } = range
    const sizeBytes = positionEnd - position
    if (sizeBytes === 0) range.bytes = Buffer.alloc(0)
    else range.bytes = await archive.folder.get(PACKS + pack, { position, sizeBytes })
  }
  const fetch = (window: Window<B>) => Promise.all(window.ranges.map(fetchRange)).then(() => window)
  return ahead(windowsOf(blocks), WINDOWS_AHEAD, fetch)
}

function* windowsOf<B extends Block>(blocks: Iterable<B>): Generator<Window<B>> {
  let window: Window<B> = { ranges: [], blocks: [] }
  let sizeBytes = 0
  for (const block of blocks) {
    const { pack, position } = block
    let range = window.ranges.findLast(
      (open) =>
        open.pack === pack &&
        position >= open.positionEnd &&
        position - open.positionEnd <= SKIPPED_BYTES_MAX,
    )
    if (range === undefined) {
      range = { pack, position, positionEnd: position, bytes: null }
      window.ranges.push(range)
    }
    sizeBytes += position + block.sizeBytes - range.positionEnd
    range.positionEnd = position + block.sizeBytes
    window.blocks.push({ block, range })
    if (
      sizeBytes >= WINDOW_BYTES ||
      window.ranges.length >= WINDOW_RANGES ||
      window.blocks.length >= WINDOW_BLOCKS
    ) {
      yield window
      window = { ranges: [], blocks: [] }
      sizeBytes = 0
    }
  }
  if (window.blocks.length > 0) yield window
}

function contentOf({ folder, cipher }: Archive, block: Block, range: Range): Buffer {
  const { position, sizeBytes } = block
  const key = PACKS + block.pack
  if (range.bytes === null) throw missing(folder.pathOf(key))
  const start = position - range.position
  const stored = range.bytes.subarray(start, start + sizeBytes)
  const flaw = (what: string) =>
    damaged(folder.pathOf(key), `the block of ${sizeBytes} bytes at position ${position} ${what}`)
  if (stored.length < sizeBytes) throw flaw('is cut short')
  if (crc32c(stored) !== block.crc) throw flaw('has a wrong checksum')
  const bytes = cipher === null ? stored : cipher.open(key, position, stored)
  if (bytes === null) throw flaw("was not written with the archive's key")
  return bytes
}

/**
 * The extents of `logs`: each log's in the order of their offsets, and interleaved so that each
 * pack is read about once. A name that the point lacks has none.
 */
export function inStoredOrder(point: Pick<Point, 'logs'>, logs: Iterable<string>): LogExtent[] {
  const heads = new MinHeap<{ log: string; extent: Extent; index: number }>(
    ({ extent: one }, { extent: other }) =>
      one.pack === other.pack ? one.position - other.position : one.pack < other.pack ? -1 : 1,
  )
  const advance = (log: string, index: number): void => {
    const extent = point.logs.get(log)?.extents[index]
    if (extent !== undefined) heads.push({ log, extent, index })
  }
  for (const log of new Set(logs)) advance(log, 0)
  const ordered: LogExtent[] = []
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    // A spread is several times slower, and there may be millions.
    const { log, extent, index } = head
    const { pack, position, sizeBytes, crc, offset, offsetEnd, mark, oldestMs, newestMs } = extent
    ordered.push({
      log,
      pack,
      position,
      sizeBytes,
      crc,
      offset,
      offsetEnd,
      mark,
      oldestMs,
      newestMs,
    })
    advance(log, index + 1)
  }
  return ordered
}

/** Null if the point has no such file. */
export async function readFile(
  archive: Archive,
  point: Point,
  name: string,
): Promise<Buffer | null> {
  const blocks = point.files.get(name)
  if (blocks === undefined) return null
  const parts: Buffer[] = []
  for await (const { bytes } of readBlocks(archive, blocks)) parts.push(bytes)
  return Buffer.concat(parts)
}

/** Calls `start` for up to `count` items ahead of the consumer, and yields the results in order. */
export async function* ahead<T, R>(
  items: Iterable<T>,
  count: number,
  start: (item: T) => Promise<R>,
): AsyncGenerator<R> {
  const started: Array<Promise<R>> = []
  for (const item of items) {
    const result = start(item)
    // The consumer meets a failure in its turn, or has left by then.
    result.catch(() => {})
    started.push(result)
    if (started.length > count) yield await (started.shift() as Promise<R>)
  }
  while (started.length > 0) yield await (started.shift() as Promise<R>)
}
