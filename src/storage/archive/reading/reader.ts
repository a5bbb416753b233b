/** Reads an archive: lists and chooses points, and fetches their bytes. */
import { isoTime, present } from '#foundation/base'
import type { ObjectStore } from '#foundation/io'
import type { Archive } from '../archive.ts'
import { ArchiveError, isDamage } from '../errors.ts'
import type { Deps } from '../folder.ts'
import type { ArchiveIdentity } from '../format/identity.ts'
import { placeOfId, summaryOf } from '../format/names.ts'
import type { PointName } from '../format/names.ts'
import { takeHold } from '../holds.ts'
import type { Hold } from '../holds.ts'
import { sizeOf } from '../point.ts'
import type { Block, Point, PointSummary } from '../point.ts'
import { damagedBlocks, readBlocks, readFile } from './blocks.ts'
import { Catalog } from './catalog.ts'
import type { Chain } from './catalog.ts'
import { openArchive } from './find.ts'
import type { ReaderOptions } from './find.ts'
import type { IsSnapshot } from './gaps.ts'
import { Replay } from './replay.ts'
import { verifyAll, verifyOne } from './verify.ts'
import type { OnProgress, Verdict } from './verify.ts'

export interface Wish {
  /** The latest point at or before this time. Default: the newest. */
  readonly timeMs?: number | undefined
  readonly mayBeInexact?: boolean | undefined
}

export interface Choice {
  readonly point: PointSummary
  /** What `mayBeInexact` would have chosen, if that is another point. */
  readonly newerInexact: PointSummary | null
}

/** Its methods reject with {@link ArchiveError}, or with `ObjectStoreError` when retries have not helped. */
export class ArchiveReader {
  readonly identity: ArchiveIdentity
  readonly #archive: Archive

  private constructor(archive: Archive) {
    this.identity = archive.identity
    this.#archive = archive
  }

  static async open(
    deps: Deps,
    store: ObjectStore,
    options: ReaderOptions,
  ): Promise<ArchiveReader> {
    return new ArchiveReader(await openArchive(deps, store, options))
  }

  /** Oldest first, in the order in which they were written. It reads no object. */
  async points(): Promise<PointSummary[]> {
    const points: PointSummary[] = []
    for await (const chain of (await this.#catalog()).chains()) {
      for (const name of chain) points.push(summaryOf(name))
    }
    return points
  }

  /** Rejects with NO_POINT if none fits, also if `id` is inexact and that is not allowed. */
  async choose(wish: Wish & { readonly id?: string | undefined }): Promise<Choice> {
    const { id, timeMs, mayBeInexact = false } = wish
    if (id !== undefined) {
      const point = summaryOf(present((await this.#chainTo(id)).at(-1), 'a chain has a point'))
      if (point.isExact || mayBeInexact) return { point, newerInexact: null }
      throw this.#noPoint(`has the point ${point.id}, but it is inexact`)
    }
    const { any, exact, oldestMs } = await this.#latest(timeMs)
    const chosen = mayBeInexact ? any : exact
    const when = timeMs === undefined ? '' : ` at or before ${isoTime(timeMs)}`
    if (any === null) {
      const oldest =
        oldestMs === Infinity ? ' yet' : `${when}: the oldest is of ${isoTime(oldestMs)}`
      throw this.#noPoint(`has no point${oldest}`)
    }
    if (chosen === null) throw this.#noPoint(`has only inexact points${when}`)
    return { point: summaryOf(chosen), newerInexact: any === chosen ? null : summaryOf(any) }
  }

  async load(id: string): Promise<Point> {
    try {
      return (await new Replay(this.#archive).run(await this.#chainTo(id))).toPoint()
    } catch (error) {
      // If cleaning has taken the point meanwhile, this says so.
      if (isDamage(error) && error.code === 'MISSING') await this.#chainTo(id)
      throw error
    }
  }

  /**
   * The newest point that has some log or file. It reads changes only where the bases around them
   * leave a chance, so `has` must ask only whether a name is there.
   */
  async findNewest(has: (point: Point) => boolean, wish: Wish = {}): Promise<Point | null> {
    const { timeMs = Infinity, mayBeInexact = false } = wish
    const fits = (name: PointName) => name.timeMs <= timeMs && (name.isExact || mayBeInexact)
    const catalog = await this.#catalog()
    /** The base after this chain, if neither it nor the changes before it brought the name. */
    let lacking: PointName | null = null
    for (const [index, base] of [...catalog.bases.entries()].toReversed()) {
      const mayHaveCome: boolean = lacking?.run !== base.run
      lacking = null
      if (base.timeMs > timeMs) continue
      const replay = new Replay(this.#archive)
      let hasMissedNames = false
      await replay.run([base], (_, body) => (hasMissedNames = body.base?.hasMissedNames === true))
      const first = replay.toPoint()
      const isInBase = has(first)
      if (!isInBase && !hasMissedNames) lacking = base
      if (!isInBase && !mayHaveCome) continue
      let found = isInBase && fits(base) ? first : null
      const chain = await catalog.chainAt(index)
      await replay.run(chain.slice(1, chain.findLastIndex(fits) + 1), (name) => {
        const point = fits(name) ? replay.toPoint() : null
        if (point !== null && has(point)) found = point
      })
      if (found !== null) return found
    }
    return null
  }

  /** Keeps cleaning away. Take it before choosing a point. Without the permission to write, it warns. */
  hold(onWarning: (message: string) => void): Promise<Hold> {
    return takeHold(this.#archive.folder, onWarning)
  }

  /**
   * The blocks' contents in the given order, checked and decrypted. It joins neighbours into one
   * request, and reads about 16 MiB ahead. The bytes are the caller's, to keep or to change.
   */
  read<B extends Block>(blocks: Iterable<B>): AsyncGenerator<{ block: B; bytes: Buffer }> {
    return readBlocks(this.#archive, blocks)
  }

  /** Those of the blocks that are damaged or missing. It reads each of them twice, since the fault may be the network's. */
  async findDamaged<B extends Block>(blocks: readonly B[], onProgress?: OnProgress): Promise<B[]> {
    const totalBytes = sizeOf(blocks)
    let doneBytes = 0
    const suspects = await damagedBlocks(this.#archive, blocks, ({ sizeBytes }) =>
      onProgress?.((doneBytes += sizeBytes), totalBytes),
    )
    return damagedBlocks(this.#archive, suspects)
  }

  /** Null if the point has no such file. */
  readFile(point: Point, name: string): Promise<Buffer | null> {
    return readFile(this.#archive, point, name)
  }

  /** Reads and checks all that one point needs, or all points. Take a {@link hold} first. */
  async verify(options: {
    readonly id?: string | undefined
    readonly onProgress?: OnProgress | undefined
    /** A gap is no problem in a point that has a snapshot. Default: no file is one. */
    readonly isSnapshot?: IsSnapshot
  }): Promise<Verdict> {
    const { id, onProgress = () => {}, isSnapshot = () => false } = options
    if (id === undefined) return verifyAll(this.#archive, { onProgress, isSnapshot })
    return verifyOne(this.#archive, await this.#chainTo(id), { onProgress, isSnapshot })
  }

  #catalog(): Promise<Catalog> {
    return Catalog.read(this.#archive.folder)
  }

  async #chainTo(id: string): Promise<Chain> {
    const place = placeOfId(id)
    const catalog = await this.#catalog()
    const chain = place === null ? null : await catalog.chainTo(place)
    if (chain !== null) return chain
    const reason = place !== null && place < catalog.floor ? ': its retention has passed' : ''
    throw this.#noPoint(`has no point ${JSON.stringify(id)}${reason}`)
  }

  /**
   * Without a time, the order of writing decides, and with one the points' times. So a point from a
   * clock that was far off is not taken for the newest ever after, nor for any time in between.
   */
  async #latest(timeMs: number | undefined) {
    const catalog = await this.#catalog()
    let any: PointName | null = null
    let exact: PointName | null = null
    let oldestMs = Infinity
    if (timeMs === undefined) {
      for await (const chain of catalog.chainsBackwards()) {
        any ??= chain.at(-1) ?? null
        exact = chain.findLast((name) => name.isExact) ?? null
        if (exact !== null) break
      }
      return { any, exact, oldestMs }
    }
    for await (const chain of catalog.chains()) {
      for (const name of chain) {
        oldestMs = Math.min(oldestMs, name.timeMs)
        if (name.timeMs > timeMs) continue
        if (any === null || name.timeMs >= any.timeMs) any = name
        if (name.isExact && (exact === null || name.timeMs >= exact.timeMs)) exact = name
      }
    }
    return { any, exact, oldestMs }
  }

  #noPoint(predicate: string): ArchiveError {
    const { url } = this.#archive.folder.store
    return new ArchiveError('NO_POINT', `The archive ${this.identity.id} at ${url} ${predicate}`)
  }
}
