/**
 * Deletes the points that have passed the retention, and the packs that only they needed. The order
 * of the steps is what makes it safe: README.md explains why.
 */
import { present } from '#foundation/base'
import { ObjectStoreError } from '#foundation/io'
import { getClaim, getPoint } from '../archive.ts'
import type { Archive } from '../archive.ts'
import { ArchiveError, isDamage } from '../errors.ts'
import type { Folder } from '../folder.ts'
import type { PointBody } from '../format/bodies.ts'
import {
  BASES,
  CHANGES,
  CLAIMS,
  FLOORS,
  isPlace,
  isRun,
  PACKS,
  parsePointKey,
  placeOf,
} from '../format/names.ts'
import type { PointName } from '../format/names.ts'
import type { HoldWatch } from '../holds.ts'
import { Catalog, readFloor } from '../reading/catalog.ts'

export interface Cleaned {
  readonly points: number
  readonly packs: number
}

export const NOTHING_CLEANED: Cleaned = { points: 0, packs: 0 }

export interface Cleaning {
  /** The base that the writer has just written or, before a run, the newest. */
  readonly base: PointName
  /** The place of the newest exact point, which stays however old it is. */
  readonly exactPlace: string | null
  readonly retentionMs: number
  /** Is given the oldest base that stays, unless a hold stops the cleaning before it is read. */
  readonly onFloor?: ((body: PointBody) => void) | undefined
}

const DELETES_AT_ONCE = 8

/**
 * The newest base that is as old as the retention, and not after the newest exact point.
 *
 * No clock is trusted for long. Age is counted backwards from the last base, step by step, and a
 * step counts a quarter of the retention at most. Time that the bases run through twice counts once.
 */
export function newFloorOf(
  bases: ReadonlyArray<Pick<PointName, 'place' | 'timeMs'>>,
  { exactPlace, retentionMs }: Omit<Cleaning, 'base'>,
): string | null {
  let ageMs = 0
  let earliestMs = bases.at(-1)?.timeMs ?? 0
  for (const { place, timeMs } of bases.toReversed()) {
    ageMs += Math.min(Math.max(earliestMs - timeMs, 0), retentionMs / 4)
    earliestMs = Math.min(earliestMs, timeMs)
    if (ageMs >= retentionMs && place <= (exactPlace ?? place)) return place
  }
  return null
}

export async function clean(
  archive: Archive,
  holds: HoldWatch,
  cleaning: Cleaning,
): Promise<Cleaned> {
  const { folder } = archive
  const { base } = cleaning
  const catalog = await Catalog.read(folder)
  const bases = catalog.bases.filter(({ place }) => place <= base.place)
  // With the old floor, this finishes what a crash or a hold has left.
  const place = newFloorOf(bases, cleaning) ?? catalog.floor
  try {
    if (bases.at(-1)?.key !== base.key) throw notListed(folder, base.key)
    const floor = bases.find((candidate) => candidate.place === place)
    if ((await holds.isHeld()) || floor === undefined) return NOTHING_CLEANED
    return await cleanBelow(archive, holds, { catalog, floor }, cleaning)
  } catch (error) {
    // Nothing is amiss if another writer has cleaned further meanwhile.
    const isOvertaken = async () => base.place < catalog.floor || place < (await readFloor(folder))
    if (isDamage(error) && (await isOvertaken())) return NOTHING_CLEANED
    throw error
  }
}

/** Frees space after a failure. If the store is still broken, the next run reports it. */
export async function ifPossible(work: () => Promise<unknown>): Promise<void> {
  try {
    await work()
  } catch (error) {
    if (!(error instanceof ObjectStoreError || error instanceof ArchiveError)) throw error
  }
}

async function cleanBelow(
  archive: Archive,
  holds: HoldWatch,
  { catalog, floor }: { catalog: Catalog; floor: PointName },
  { base, onFloor }: Cleaning,
): Promise<Cleaned> {
  const { folder } = archive
  const { place } = floor
  // A base that cannot be read must not take the place of older ones that can.
  const body = await getPoint(archive, floor)
  onFloor?.(body)
  if (place !== catalog.floor) await folder.put(FLOORS + place, [])

  // Whoever takes a hold or writes a claim from now on sees the floor.
  if (await holds.isHeld()) return NOTHING_CLEANED
  const kept = await claimedPacks(archive, floor.run, base.run, catalog.bases)
  const { packNumberEnd, pendingPacks } = present(body.base, 'the floor is a base')
  for (const pack of [...body.packs.keys(), ...pendingPacks]) kept.add(pack)

  let points = 0
  for (const subfolder of [CHANGES, BASES]) {
    const isPoint = (name: string) => parsePointKey(subfolder + name) !== null
    points += await deleteBefore(folder, subfolder, place, isPoint)
  }
  const isUnused = (name: string) => isPlace(name) && !kept.has(name)
  const packs = await deleteBefore(folder, PACKS, placeOf(floor.run, packNumberEnd), isUnused)
  await deleteBefore(folder, CLAIMS, floor.run, isRun)
  await deleteBefore(folder, FLOORS, place, isPlace)
  return { points, packs }
}

/** The packs that the runs after the floor's have taken over, whether they have a point yet or not. */
async function claimedPacks(
  archive: Archive,
  floorRun: string,
  ownRun: string,
  bases: readonly PointName[],
): Promise<Set<string>> {
  const runs = new Set<string>()
  for await (const run of archive.folder.list(CLAIMS)) if (isRun(run)) runs.add(run)
  if (!runs.has(ownRun)) throw notListed(archive.folder, CLAIMS + ownRun)
  for (const { run } of bases) runs.add(run)
  const packs = new Set<string>()
  for (const run of runs) {
    if (run > floorRun) for (const pack of await takenOver(archive, run, bases)) packs.add(pack)
  }
  return packs
}

async function takenOver(
  archive: Archive,
  run: string,
  bases: readonly PointName[],
): Promise<readonly string[]> {
  try {
    return (await getClaim(archive, run)).packs
  } catch (error) {
    // The run's first base knows it too.
    const first = bases.find((base) => base.run === run && base.number === 1)
    if (!isDamage(error) || first === undefined) throw error
    const body = await getPoint(archive, first)
    return [...body.packs.keys(), ...(body.base?.pendingPacks ?? [])]
  }
}

/** Deletes the objects whose names sort before `nameEnd` and pass `isDue`, and counts them. */
async function deleteBefore(
  folder: Folder,
  subfolder: string,
  nameEnd: string,
  isDue: (name: string) => boolean,
): Promise<number> {
  const due: string[] = []
  const flush = () => Promise.all(due.splice(0).map((name) => folder.delete(subfolder + name)))
  let count = 0
  for await (const name of folder.list(subfolder)) {
    if (name >= nameEnd) break
    if (!isDue(name)) continue
    count += 1
    if (due.push(name) === DELETES_AT_ONCE) await flush()
  }
  await flush()
  return count
}

function notListed(folder: Folder, key: string): ArchiveError {
  const object = folder.pathOf(key)
  const message = `Cannot clean the archive at ${folder.store.url}: the store does not list ${object}, which must be there`
  return new ArchiveError('MISSING', message, object)
}
