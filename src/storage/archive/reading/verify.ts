/**
 * Checks points and their packs, and lists the records that the points lack. It keeps in memory the
 * state of one chain (a base and its changes) and a few packs at a time, and beyond that a few
 * numbers for each point, pack and gap.
 */
import { crc32c, present } from '#foundation/base'
import { decodePoint, getClaim, getObject } from '../archive.ts'
import type { Archive } from '../archive.ts'
import { damaged, isDamage, missing } from '../errors.ts'
import type { ArchiveError } from '../errors.ts'
import type { PointBody } from '../format/bodies.ts'
import { BASES, PACKS, placeOfId, summaryOf } from '../format/names.ts'
import type { PointName } from '../format/names.ts'
import type { Gap, Pack, PointSummary } from '../point.ts'
import { ahead } from './blocks.ts'
import { Catalog, readFloor } from './catalog.ts'
import type { Chain } from './catalog.ts'
import { describeGap, GapCollector } from './gaps.ts'
import type { IsSnapshot, Span } from './gaps.ts'
import { Replay } from './replay.ts'

export interface Verdict {
  /** Empty if all is well. */
  readonly problems: readonly Problem[]
  readonly pointCount: number
  /** The points that need a damaged or missing object, or have a hole. */
  readonly brokenPointCount: number
  /** The newest exact point that is not broken. It may have a gap, which a restore accepts. */
  readonly newestWhole: PointSummary | null
  readonly packCount: number
  /** The size of these packs. */
  readonly sizeBytes: number
}

export interface Problem {
  /** The key in the store of the bad object, or of the first point that has the gap or hole. */
  readonly object: string
  /**
   * `GAP`: records were deleted before they were archived. `HOLE`: the archiver could not read
   * records, and a restore treats them as damage.
   */
  readonly code: 'DAMAGED' | 'MISSING' | 'GAP' | 'HOLE'
  /** A sentence that names the object, or the records that are lacking. */
  readonly message: string
  /** The records that are lacking. Only for `GAP` and `HOLE`. */
  readonly gap?: Gap
  /** The listed points that it affects: how many, the oldest and the newest. Null if there is none. */
  readonly points: {
    readonly count: number
    readonly first: PointSummary
    readonly last: PointSummary
  } | null
}

export type OnProgress = (doneBytes: number, totalBytes: number) => void

export interface VerifySettings {
  readonly onProgress: OnProgress
  readonly isSnapshot: IsSnapshot
}

const POINTS_AHEAD = 8
const PACKS_AHEAD = 3
const PIECE_BYTES = 16 * 1024 * 1024

/** @param chain ends at the point */
export async function verifyOne(
  archive: Archive,
  chain: Chain,
  { onProgress, isSnapshot }: VerifySettings,
): Promise<Verdict> {
  const verification = new Verification(archive, isSnapshot)
  const replay = new Replay(archive)
  const span = { from: 0, end: 1 }
  const point = present(chain.at(-1), 'a chain has a point')
  verification.points.push(summaryOf(point))
  const result = await orDamage(() => replay.run(chain))
  if (isDamage(result)) verification.report(result, [span])
  else {
    verification.gaps.note(0, point.key, replay.state)
    for (const [name, pack] of replay.packs)
      verification.packs.set(name, { ...pack, spans: [span] })
  }
  return verification.finish(onProgress)
}

export async function verifyAll(
  archive: Archive,
  { onProgress, isSnapshot }: VerifySettings,
): Promise<Verdict> {
  const verification = new Verification(archive, isSnapshot)
  const catalog = await Catalog.read(archive.folder)
  const { floor, bases } = catalog
  if (floor !== '' && bases[0]?.place !== floor) verification.expect({ place: floor, key: null })
  for await (const chain of catalog.chains()) await verification.checkChain(chain)
  for (const run of new Set(bases.map((base) => base.run))) {
    const claim = await orDamage(() => getClaim(archive, run))
    if (isDamage(claim)) verification.report(claim, [], run)
    else if (claim.parent !== null) verification.expect(claim.parent)
  }
  return verification.finish(onProgress)
}

async function orDamage<T>(work: () => T | Promise<T>): Promise<T | ArchiveError> {
  try {
    return await work()
  } catch (error) {
    if (isDamage(error)) return error
    throw error
  }
}

class Verification {
  readonly points: PointSummary[] = []
  readonly packs = new Map<string, Pack & { readonly spans: Span[] }>()
  readonly gaps: GapCollector
  readonly #archive: Archive
  /** By object. */
  readonly #faults = new Map<string, { error: ArchiveError; spans: Span[]; run: string | null }>()
  /** Points that an object names, and that a listing did not show at once: their keys by place. */
  readonly #expected = new Map<string, string | null>()
  #last: PointName | null = null

  constructor(archive: Archive, isSnapshot: IsSnapshot) {
    this.gaps = new GapCollector(isSnapshot)
    this.#archive = archive
  }

  /** @param run for a claim, which cleaning deletes with its run */
  report(error: ArchiveError, spans: Span[], run: string | null = null): void {
    const object = present(error.object, 'damage names its object')
    const known = this.#faults.get(object)
    if (known === undefined) this.#faults.set(object, { error, spans: [...spans], run })
    else known.spans.push(...spans)
  }

  expect({ place, key }: { place: string; key: string | null }): void {
    this.#expected.set(place, key ?? this.#expected.get(place) ?? null)
  }

  async checkChain(chain: Chain): Promise<void> {
    const archive = this.#archive
    const end = this.points.length + chain.length
    let replay = new Replay(archive)
    let isBroken = false
    const fetch = async (name: PointName) => ({
      name,
      bytes: await orDamage(() => getObject(archive, name.key)),
    })
    for await (const { name, bytes } of ahead(chain, POINTS_AHEAD, fetch)) {
      const from = this.points.length
      const body = isDamage(bytes) ? bytes : await orDamage(() => decodePoint(archive, name, bytes))
      if (!isDamage(body) && body.previous !== null && body.previous.key !== this.#last?.key) {
        const { previous } = body
        // A base that was written after the listing of bases is not missing.
        if (!name.isBase && previous.isBase && (await this.#exists(previous))) {
          this.#release(replay.packs.keys())
          return this.checkChain([previous, ...chain.slice(chain.indexOf(name))])
        }
        this.expect(previous)
      }
      let error = isDamage(body) ? body : null
      if (!isDamage(body) && !isBroken) error = await this.#apply(replay, name, body)
      if (error !== null) {
        this.#release(replay.packs.keys())
        replay = new Replay(archive)
        isBroken = true
        this.report(error, [{ from, end }])
      }
      this.points.push(summaryOf(name))
      this.#last = name
    }
    this.#release(replay.packs.keys())
  }

  async finish(onProgress: OnProgress): Promise<Verdict> {
    let sizeBytes = 0
    for (const pack of this.packs.values()) sizeBytes += pack.sizeBytes
    await this.#checkPacks((doneBytes) => onProgress(doneBytes, sizeBytes))
    await this.#checkExpected()
    // What cleaning has taken meanwhile is not missing.
    const floor = await readFloor(this.#archive.folder)
    const isListed = ({ id }: PointSummary) => (placeOfId(id) ?? '') >= floor
    const expiredCount = this.points.findLastIndex((point) => !isListed(point)) + 1
    const isBroken = new Uint8Array(this.points.length)
    const problems: Problem[] = []
    const listedOf = (spans: readonly Span[]): Span[] =>
      spans
        .map(({ from, end }) => ({ from: Math.max(from, expiredCount), end }))
        .filter(({ from, end }) => from < end)
    for (const [object, fault] of this.#faults) {
      const spans = listedOf(fault.spans)
      if (spans.length === 0 && fault.spans.length > 0) continue
      if (fault.run !== null && fault.run < floor && !floor.startsWith(fault.run)) continue
      for (const { from, end } of spans) isBroken.fill(1, from, end)
      const code = fault.error.code === 'MISSING' ? 'MISSING' : 'DAMAGED'
      problems.push({ object, code, message: fault.error.message, points: this.#pointsOf(spans) })
    }
    for (const { gap, isHole, pointKey, spans: all } of this.gaps.found) {
      const spans = listedOf(all)
      if (spans.length === 0) continue
      if (isHole) for (const { from, end } of spans) isBroken.fill(1, from, end)
      problems.push({
        object: this.#archive.folder.pathOf(pointKey),
        code: isHole ? 'HOLE' : 'GAP',
        message: describeGap(gap, isHole, `the log ${gap.log}`),
        gap,
        points: this.#pointsOf(spans),
      })
    }
    const isWhole = (point: PointSummary, index: number) =>
      point.isExact && index >= expiredCount && isBroken[index] === 0
    return {
      problems,
      pointCount: this.points.length - expiredCount,
      brokenPointCount: isBroken.reduce((count, flag) => count + flag, 0),
      newestWhole: this.points.findLast(isWhole) ?? null,
      packCount: this.packs.size,
      sizeBytes,
    }
  }

  /** Applies the next point, and notes from which point on, or up to which, each pack is needed. */
  async #apply(replay: Replay, name: PointName, body: PointBody): Promise<ArchiveError | null> {
    const freed = await orDamage(() => replay.apply(name, body))
    if (isDamage(freed)) return freed
    const index = this.points.length
    this.gaps.note(index, name.key, replay.state)
    for (const [packName, pack] of body.packs) {
      if (!replay.packs.has(packName)) continue
      const need = this.packs.getOrInsertComputed(packName, () => ({ ...pack, spans: [] }))
      const last = need.spans.at(-1)
      if (last !== undefined && last.end >= index) last.end = Infinity
      else need.spans.push({ from: index, end: Infinity })
    }
    this.#release(freed)
    return null
  }

  /** The next point does not need these packs, as far as is known. */
  #release(names: Iterable<string>): void {
    for (const name of names) {
      present(this.packs.get(name)?.spans.at(-1), 'a pack was needed').end = this.points.length
    }
  }

  async #exists({ key }: PointName): Promise<boolean> {
    return (await this.#archive.folder.get(key, { position: 0, sizeBytes: 1 })) !== null
  }

  async #checkExpected(): Promise<void> {
    if (this.#expected.size === 0) return
    const { folder } = this.#archive
    const absent = new Map(this.#expected)
    for await (const chain of (await Catalog.read(folder)).chains()) {
      for (const { place } of chain) absent.delete(place)
    }
    const floor = await readFloor(folder)
    for (const [place, key] of absent) {
      if (place >= floor) this.report(missing(folder.pathOf(key ?? `${BASES}${place}.*`)), [])
    }
  }

  async #checkPacks(onProgress: (doneBytes: number) => void): Promise<void> {
    let doneBytes = 0
    onProgress(doneBytes)
    const checks = ahead(this.packs, PACKS_AHEAD, async ([name, pack]) => ({
      pack,
      error: await faultOfPack(this.#archive, PACKS + name, pack),
    }))
    for await (const { pack, error } of checks) {
      if (error !== null) this.report(error, pack.spans)
      doneBytes += pack.sizeBytes
      onProgress(doneBytes)
    }
  }

  #pointsOf(spans: readonly Span[]): Problem['points'] {
    const first = this.points[spans[0]?.from ?? -1]
    const last = this.points[(spans.at(-1)?.end ?? 0) - 1]
    if (first === undefined || last === undefined) return null
    return { count: spans.reduce((count, { from, end }) => count + end - from, 0), first, last }
  }
}

/** Null if the object is what was written. */
export async function faultOfPack(
  { folder }: Archive,
  key: string,
  pack: Pack,
): Promise<ArchiveError | null> {
  const path = folder.pathOf(key)
  let position = 0
  let crc = 0
  for (let isAtEnd = false; !isAtEnd;) {
    // The last piece asks for one byte more, to notice an object that has grown.
    const leftBytes = pack.sizeBytes - position
    const sizeBytes = leftBytes <= PIECE_BYTES ? leftBytes + 1 : PIECE_BYTES
    const bytes = await folder.get(key, { position, sizeBytes })
    if (bytes === null) return missing(path)
    crc = crc32c(bytes, 0, bytes.length, crc)
    position += bytes.length
    isAtEnd = bytes.length < sizeBytes || position > pack.sizeBytes
  }
  if (position > pack.sizeBytes) return damaged(path, `it has more than ${pack.sizeBytes} bytes`)
  if (position < pack.sizeBytes) {
    return damaged(path, `it has ${position} of ${pack.sizeBytes} bytes`)
  }
  return crc === pack.crc ? null : damaged(path, 'its checksum is wrong')
}
