/**
 * A stamp is an id that a source stores with its own data before the archiver writes that id into a
 * point. So a source that lacks a point's stamp has never been in that point's state. A stamp has
 * the form `RUN.N`, where `N` counts the stamps of the writer's run. A source that has a stamp is
 * treated as having the earlier stamps of that run too.
 */
import type { PointContent } from '../point.ts'

/** A point holds its stamp as the name of an empty file, which needs no pack. */
const STAMP_FILE = 'stamp/'
/** More than one, because the newest points may be damaged, or a run may die before its first. */
const STAMPS_MAX = 8

export function stampFileOf(stamp: string): string {
  return STAMP_FILE + stamp
}

export function isStampFile(name: string): boolean {
  return name.startsWith(STAMP_FILE)
}

/** Null if an earlier version has written the point, or its source could store no stamp. */
export function stampOf({ files }: PointContent): string | null {
  return [...files.keys()].find(isStampFile)?.slice(STAMP_FILE.length) ?? null
}

/** Whether a source that holds `stamps` has stored `stamp`. */
export function hasStamp(stamps: readonly string[], stamp: string): boolean {
  return stamps.some((one) => runOf(one) === runOf(stamp) && numberOf(one) >= numberOf(stamp))
}

/** What a source keeps of `stamps`, of which the first matter most: the last one of a few runs. */
export function stampsToKeep(stamps: readonly string[]): string[] {
  const runs = [...Map.groupBy(stamps, runOf).values()].slice(0, STAMPS_MAX)
  return runs.map((own) => own.reduce((a, b) => (numberOf(b) > numberOf(a) ? b : a)))
}

function runOf(stamp: string): string {
  return stamp.slice(0, stamp.lastIndexOf('.'))
}

function numberOf(stamp: string): number {
  return Number(stamp.slice(stamp.lastIndexOf('.') + 1))
}
