/**
 * Saves and loads the progress of an archive's background check (check.ts), and computes the pauses
 * between its reads.
 */
import type { Folder } from '../folder.ts'
import { CHECKS, checkName, parseCheckName } from '../format/names.ts'
import type { CheckProgress } from '../format/names.ts'
import type { Pack } from '../point.ts'
import { ifPossible } from '../writing/cleaning.ts'

// How far the check has come. It stands in the name of an empty object, so that the next writer goes
// on from there. Without one the check begins again, and nothing else is lost.

export const NO_PROGRESS: CheckProgress = { checkedAtMs: null, pass: null }

/**
 * @param place of the newest point that can be read. What was stored beside a later one does not
 *   count: this point may need packs that the later one did not.
 */
export async function loadProgress(folder: Folder, place: string): Promise<CheckProgress> {
  let progress = NO_PROGRESS
  for await (const name of folder.list(CHECKS)) {
    const found = parseCheckName(name)
    if (found !== null) progress = found.place <= place ? found.progress : NO_PROGRESS
  }
  return progress
}

/** Never rejects for the store's sake. @param place of the newest point */
export function saveProgress(
  folder: Folder,
  place: string,
  progress: CheckProgress,
): Promise<void> {
  const own = checkName(place, progress)
  return ifPossible(async () => {
    await folder.put(CHECKS + own, [])
    for await (const name of folder.list(CHECKS)) {
      if (name !== own && parseCheckName(name) !== null) await folder.delete(CHECKS + name)
    }
  })
}

// What the check may cost, as pure functions.

/** A request costs about as much as reading this many bytes. */
const REQUEST_BYTES = 256 * 1024
/** A small archive is read at this speed, so that a process that runs only briefly gets through. */
const BYTES_PER_MS_MIN = 1024
/** A store lists so many objects with one request. */
const PAGE_OBJECTS = 1000

const LOOK_MS = { min: 60_000, perPage: 20_000 }
const ASKED_LOOK_MS = { min: 5_000, perPage: 2_000 }

export interface Intervals {
  /** Between the beginnings of two passes. Infinity: the check only looks. */
  readonly passMs: number
  /** Between two points. */
  readonly pointMs: number
}

/** The speed at which a pass over `packs` takes half of the interval. The rest is for outages. */
export function bytesPerMsOf(packs: Iterable<Pack>, intervalMs: number): number {
  let totalBytes = 0
  for (const { sizeBytes } of packs) totalBytes += sizeBytes + REQUEST_BYTES
  return Math.max(BYTES_PER_MS_MIN, (2 * totalBytes) / intervalMs)
}

export function pauseMsAfterRead({ sizeBytes }: Pack, bytesPerMs: number): number {
  return (sizeBytes + REQUEST_BYTES) / bytesPerMs
}

/**
 * How long after a look the next one comes, and how long somebody who asks for the status gets no new
 * one. A long listing is repeated less often, so the requests of an hour have a bound.
 */
export function pausesAfterLook(listedCount: number, { passMs, pointMs }: Intervals) {
  const pageCount = Math.floor(listedCount / PAGE_OBJECTS)
  return {
    nextMs: Math.min(Math.max(LOOK_MS.min, pointMs), passMs) + pageCount * LOOK_MS.perPage,
    askedMs: ASKED_LOOK_MS.min + pageCount * ASKED_LOOK_MS.perPage,
  }
}
