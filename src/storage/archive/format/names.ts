/**
 * The names of an archive's objects. Numbers have a fixed width, so that names compare as text in
 * the order in which a store lists them. Readers and cleaning ignore any other name.
 */
import { assert } from '#foundation/base'
import type { PointSummary } from '../point.ts'

export const IDENTITY = 'archive.json'
export const PACKS = 'packs/'
export const BASES = 'bases/'
export const CHANGES = 'changes/'
export const CLAIMS = 'claims/'
export const FLOORS = 'floors/'
export const HOLDS = 'holds/'
export const CHECKS = 'checks/'

export const TOKEN_BYTES = 4
const RUN_DIGITS = 10
const NUMBER_DIGITS = 10
const TIME_DIGITS = 15

const RUN = /^\d{10}-[0-9a-f]{8}$/
const PLACE = /^\d{10}-[0-9a-f]{8}\.\d{10}$/
const POINT = /^(bases|changes)\/((\d{10}-[0-9a-f]{8})\.(\d{10}))\.(\d{15})\.(exact|inexact)$/
const POINT_ID = /^(\d{1,10})-([0-9a-f]{8})\.(\d{1,10})$/
const CHECK = /^(\d{10}-[0-9a-f]{8}\.\d{10})\.(\d{15})(?:\.(\d{15})\.(.+))?$/
const HOLD = /^(\d{15})\.[0-9a-f]+$/

function digits(value: number, count: number): string {
  assert(Number.isInteger(value) && value >= 0 && value < 10 ** count, `${value} fits a name`)
  return String(value).padStart(count, '0')
}

/** A run is one writer's life. The token tells two writers apart that chose the same number. */
export function runName(number: number, token: string): string {
  return `${digits(number, RUN_DIGITS)}-${token}`
}

export function isRun(name: string): boolean {
  return RUN.test(name)
}

/** @param name a run, or a place */
export function runNumberOf(name: string): number {
  return Number(name.slice(0, RUN_DIGITS))
}

/** A place is a run and a number in it. It names a pack or a floor, and begins a point's name. */
export function placeOf(run: string, number: number): string {
  return `${run}.${digits(number, NUMBER_DIGITS)}`
}

export function isPlace(name: string): boolean {
  return PLACE.test(name)
}

export interface PointName {
  readonly key: string
  readonly place: string
  readonly run: string
  /** Counts a run's bases and changes together, from 1. */
  readonly number: number
  readonly isBase: boolean
  readonly timeMs: number
  readonly isExact: boolean
}

export function pointName(parts: Omit<PointName, 'key' | 'place'>): PointName {
  const place = placeOf(parts.run, parts.number)
  const time = digits(parts.timeMs, TIME_DIGITS)
  const exactness = parts.isExact ? 'exact' : 'inexact'
  return { ...parts, place, key: `${parts.isBase ? BASES : CHANGES}${place}.${time}.${exactness}` }
}

export function parsePointKey(key: string): PointName | null {
  const [, folder, place, run, number, time, exactness] = POINT.exec(key) ?? []
  if (place === undefined || run === undefined) return null
  return {
    key,
    place,
    run,
    number: Number(number),
    isBase: folder === 'bases',
    timeMs: Number(time),
    isExact: exactness === 'exact',
  }
}

/** A point's id is its place without the leading zeros, because people type it. */
export function summaryOf({ run, number, timeMs, isExact }: PointName): PointSummary {
  return { id: `${runNumberOf(run)}${run.slice(RUN_DIGITS)}.${number}`, timeMs, isExact }
}

/** Null if `id` cannot be a point's id. */
export function placeOfId(id: string): string | null {
  const [, runNumber, token, number] = POINT_ID.exec(id) ?? []
  return token === undefined ? null : placeOf(runName(Number(runNumber), token), Number(number))
}

export function holdName(untilMs: number, token: string): string {
  return `${digits(untilMs, TIME_DIGITS)}.${token}`
}

/** Null if `name` is no hold's. */
export function untilMsOfHold(name: string): number | null {
  const [, time] = HOLD.exec(name) ?? []
  return time === undefined ? null : Number(time)
}

/** How far the check of an archive has come. A pass reads the packs from the last name to the first. */
export interface CheckProgress {
  /** When the last pass that has ended began. */
  readonly checkedAtMs: number | null
  /** The pass that is under way, and the last pack that it has read. */
  readonly pass: { readonly beganMs: number; readonly pack: string | null } | null
}

/** @param place of the newest point */
export function checkName(place: string, { checkedAtMs, pass }: CheckProgress): string {
  const timeOf = (ms: number): string => digits(Math.max(0, Math.floor(ms)), TIME_DIGITS)
  const rest = pass?.pack ? `.${timeOf(pass.beganMs)}.${pass.pack}` : ''
  return `${place}.${timeOf(checkedAtMs ?? 0)}${rest}`
}

export function parseCheckName(name: string): { place: string; progress: CheckProgress } | null {
  const [, place, checkedAt, began, pack] = CHECK.exec(name) ?? []
  if (place === undefined || (pack !== undefined && !isPlace(pack))) return null
  const pass = pack === undefined ? null : { beganMs: Number(began), pack }
  return { place, progress: { checkedAtMs: Number(checkedAt) || null, pass } }
}
