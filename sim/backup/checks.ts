/**
 * Compares what a point holds with what the clients have done. The same rules judge the archive's
 * objects, a restored cluster, and a topic that was brought back.
 *
 * - Each record is the one that was acknowledged at its offset.
 * - Nothing is there that was sent after the point's time.
 * - All is there that was acknowledged {@link Moment.surelyMs} or earlier, unless it had expired, or
 *   a reported gap covers it.
 * - The compacted topic has the state that it had at its end offset.
 */
import type { MetadataImage } from '#kafka/metadata'
import type { RecordView } from '#kafka/records'
import type { Gap, PointSummary } from '#storage/archive'
import { Violation } from '../violation.ts'
import { EXPIRY_MS } from './profile.ts'
import type { Scene } from './scene.ts'
import { EVENTS, factNames, INPUTS, TABLE } from './shadow.ts'
import type { Act, BackupShadow, Commit, LogShadow } from './shadow.ts'

/** An exact point holds all that was acknowledged this long before its time. */
const LAG_MS = 1_500
/** The same, if the network stalls, or once nodes may have been paused or cut off. */
const LAG_MS_IN_TROUBLE = 15_000

/** A point's time, as the clients' clock tells it. */
export interface Moment {
  /** For messages. */
  readonly name: string
  readonly isExact: boolean
  /** What was acknowledged before this time must be there. */
  readonly surelyMs: number
  /** What was sent after this time must not be there. */
  readonly latestMs: number
  /** Some node may have let the records expire that were sent until this time. */
  readonly expiredMs: number
  readonly gaps: readonly Gap[]
}

export interface LogContent {
  readonly start: number
  readonly end: number
  readonly records: readonly RecordView[]
}

export function momentOf(
  scene: Scene,
  point: PointSummary & { gaps: readonly Gap[] },
  where: string,
): Moment {
  const { skewMs, network } = scene.profile
  const { id, timeMs, isExact, gaps } = point
  const latestMs = timeMs + skewMs
  const isPrompt = !network.stallChance && latestMs < scene.firstDelayMs
  const lagMs = isPrompt ? LAG_MS : LAG_MS_IN_TROUBLE
  const surelyMs = isExact ? timeMs - skewMs - lagMs : -Infinity
  // A log whose start moves during the copy makes the point inexact, and keeps that later start.
  const expiredMs = isExact ? latestMs + skewMs - EXPIRY_MS : Infinity
  return { name: `${where} of point ${id}`, isExact, surelyMs, latestMs, expiredMs, gaps }
}

export function checkLog(moment: Moment, log: LogShadow, content: LogContent): void {
  const fail = (checker: string, what: string): never => {
    throw new Violation(checker, `in ${moment.name}, ${log.name} ${what}`)
  }
  const { start, end } = content
  const records = content.records.filter(({ offset }) => offset >= start)
  let offsetLast = -1
  for (const { offset, key, value, timestampMs } of records) {
    const text = value?.toString() ?? null
    const write = log.acked.get(offset) ?? (log.mayRepeat ? log.sent.get(text) : undefined)
    const isSame =
      write?.value === text && write.key === String(key) && write.act.sentMs === timestampMs
    if (!isSame || offset <= offsetLast || offset >= end)
      fail('wrong record', `has ${text} at ${offset}`)
    if (timestampMs > moment.latestMs)
      fail('too new', `has ${offset}, sent ${timestampMs - moment.latestMs} ms later`)
    offsetLast = offset
  }
  const present = new Set(records.map(({ offset }) => offset))
  for (const [offset, { act }] of log.acked) {
    if (offset >= end) {
      if (act.ackedMs < moment.surelyMs)
        fail(
          'too old',
          `ends at ${end}, but ${offset} was acknowledged ${moment.latestMs - act.ackedMs} ms before`,
        )
      break
    }
    if (present.has(offset) || log.topic === TABLE || isInGap(moment.gaps, log, offset)) continue
    const hasExpired = log.topic === EVENTS && act.sentMs <= moment.expiredMs
    if (offset >= start || !hasExpired)
      fail('lost record', `lacks ${offset}, and runs from ${start} to ${end}`)
  }
  if (log.topic !== TABLE || !moment.isExact) return
  const found = new Map(records.map(({ key, value }) => [String(key), value?.toString() ?? null]))
  const history = [...log.acked].filter(([offset]) => offset < end)
  for (const [key, value] of new Map(history.map(([, write]) => [write.key, write.value]))) {
    const has = found.get(key) ?? null
    if (has !== value)
      fail(
        value === null ? 'deleted key' : 'lost key',
        `has ${has} for ${key}, but at ${end} it had ${value}`,
      )
  }
}

export function isInGap(gaps: readonly Gap[], { name }: LogShadow, offset: number): boolean {
  return gaps.some((gap) => gap.log === name && gap.offset <= offset && offset < gap.offsetEnd)
}

/** Checks the topics, the settings and the ACLs. */
export function checkMetadata(moment: Moment, { facts }: BackupShadow, image: MetadataImage): void {
  const found = new Set([
    ...[...image.topics].map(({ name, id }) => factNames.topic(name, id)),
    ...[...image.configs.ofTopic(INPUTS)].map(([key, value]) => factNames.setting(key, value)),
    ...[...image.acls.byId.values()].map(({ principal }) => factNames.acl(principal)),
  ])
  for (const [name, { made, removed }] of facts) {
    const isLawful = found.has(name)
      ? mayHold(moment, made) && (made.isRepeated || !mustHold(moment, removed))
      : !mustHold(moment, made) || mayHold(moment, removed)
    if (isLawful) continue
    const times = JSON.stringify({ made, removed })
    throw new Violation(
      'metadata',
      `${moment.name} ${found.has(name) ? 'has' : 'lacks'} ${name}: ${times}`,
    )
  }
}

/**
 * Checks a group's offset against its commits, and against the end of its partition.
 *
 * @param offset 0 if the group has none
 */
export function checkOffset(
  moment: Moment,
  group: { readonly id: string; readonly commits: readonly Commit[] },
  offset: number,
  logEnd: number,
): void {
  const fail = (checker: string, what: string): never => {
    throw new Violation(checker, `in ${moment.name}, ${group.id} has offset ${offset}, ${what}`)
  }
  if (offset > logEnd) fail('offset ahead', `but its partition ends at ${logEnd}`)
  const sources = group.commits.filter((one) => one.offset === offset && mayHold(moment, one.act))
  if (offset > 0 && sources.length === 0) fail('too new', 'which nobody had committed by then')
  if (sources.some(({ act }) => act.isRepeated)) return
  const due = group.commits.findLast(({ act }) => mustHold(moment, act))?.offset ?? 0
  if (offset < due) fail('too old', `but ${due} was committed long before`)
}

function mayHold({ latestMs }: Moment, act: Act | null): boolean {
  return act !== null && act.sentMs <= latestMs
}

function mustHold({ surelyMs }: Moment, act: Act | null): boolean {
  return act !== null && act.ackedMs < surelyMs
}
