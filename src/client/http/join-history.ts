/**
 * Merges the metric histories of the nodes into one time series. Pure. Each node knows only its own
 * metrics, and only since its start, so the result says where a node's data is missing instead of
 * counting that data as 0.
 */
import { partitionName } from '#foundation/base'
import type {
  CommittedOffsetsReport,
  HighWatermarksReport,
  RunLengthSeries,
  SampledValue,
  TrafficMetric,
  TrafficReport,
} from '#kafka/http-reports'

export interface Answers<Report> {
  /** By node id. */
  readonly reports: ReadonlyMap<number, Report>
  /** Why a node could not be asked, by its id. */
  readonly missing: ReadonlyMap<number, string>
}

export interface HistoryPoint {
  /** From when the value holds, in milliseconds since 1970. */
  readonly atMs: number
  /** Null: unknown. */
  readonly value: number | null
  /** A node's part is missing, so the true value may be higher. */
  readonly isPartial?: true
}

/** Why a series has gaps. */
export interface HistoryGap {
  readonly reason: string
  /** If set, the sentence ends with this time. */
  readonly atMs?: number
}

/** Per second. */
export interface TrafficHistory extends Readonly<Record<TrafficMetric, readonly HistoryPoint[]>> {
  readonly gaps: readonly HistoryGap[]
}

export interface LagHistory {
  readonly lag: readonly HistoryPoint[]
  readonly gaps: readonly HistoryGap[]
}

type Sampled = Pick<TrafficReport, 'stepMs' | 'slots'>

interface Axis {
  readonly stepMs: number
  /** Consecutive. */
  readonly slots: readonly number[]
}

const HOUR_MS = 3_600_000
const NOTHING_NOTED =
  'Where the line is missing, the group had no committed offset, or a partition had no leader'
const BEYOND_LIMIT =
  'There is no history where the line is missing: a node has reached its limit of series'

/** @param holders the nodes without which a sum is incomplete; null for all */
export function joinTraffic(
  { reports, missing }: Answers<TrafficReport>,
  holders: ReadonlySet<number> | null,
): TrafficHistory {
  const isNeeded = (id: number): boolean => holders?.has(id) ?? true
  const needed = {
    reports: new Map([...reports].filter(([id]) => isNeeded(id))),
    missing: new Map([...missing].filter(([id]) => isNeeded(id))),
  }
  const axis = axisOf([...reports.values()])
  let isDropped = false
  const seriesOf = (figure: TrafficMetric): HistoryPoint[] => {
    const nodes = Array.from(reports, ([id, report]) => ({
      id,
      amounts: along(axis, report, report.figures[figure]),
    }))
    return axis.slots.map((slot, index) => {
      // A sample counts the step before it.
      const atMs = (slot - 1) * axis.stepMs
      const known = nodes.map(({ amounts }) => amounts[index] ?? null).filter((it) => it !== null)
      const numbers = known.filter((it) => it !== 'dropped')
      isDropped ||= numbers.length < known.length
      const value = (1_000 * sum(numbers)) / axis.stepMs
      const isPartial =
        needed.missing.size > 0 || nodes.some((it) => isNeeded(it.id) && it.amounts[index] === null)
      // "At least 0" says nothing, and would read as "none".
      if (numbers.length < known.length || (isPartial && value === 0)) return { atMs, value: null }
      return isPartial ? { atMs, value, isPartial } : { atMs, value }
    })
  }
  const figures = {
    recordsIn: seriesOf('recordsIn'),
    bytesIn: seriesOf('bytesIn'),
    bytesOut: seriesOf('bytesOut'),
  }
  return { ...figures, gaps: [...gapsOf(needed, axis, isDropped), ...beginningOf(axis)] }
}

/** The lag is known only where every partition with a commit has an end. A part of it would look like progress. */
export function joinLag(
  commits: Answers<CommittedOffsetsReport>,
  ends: readonly HighWatermarksReport[],
): LagHistory {
  const reports = [...commits.reports.values()]
  const axis = axisOf([...reports, ...ends])
  const endsByName = endsAlong(axis, ends)
  const coordinators = reports.map((report) =>
    report.topics.map(({ topic, partitions, sums }) => ({
      topic,
      partitions: along(axis, report, partitions),
      sums: along(axis, report, sums),
    })),
  )
  const lags = axis.slots.map((_, index): SampledValue => {
    // Around a move, two coordinators may have noted the group. One of them is enough.
    const noted = coordinators.map((topics) => topics.filter(({ sums }) => sums[index] !== null))
    const topics = noted.find((some) => some.length > 0)
    if (topics === undefined) return null
    const parts = topics.map(({ topic, partitions, sums }) => {
      const ofTopic = (partitions[index] ?? []).map(
        (partition) => endsByName.get(partitionName(topic, partition))?.[index] ?? null,
      )
      return lagOf(totalOf(ofTopic), sums[index] ?? null)
    })
    return totalOf(parts)
  })
  const lag = axis.slots.map((slot, index) => {
    const value = lags[index]
    return { atMs: slot * axis.stepMs, value: typeof value === 'number' ? value : null }
  })
  const isWhole = lag.length > 0 && lag.every(({ value }) => value !== null)
  const gaps = isWhole ? [] : gapsOf(commits, axis, lags.includes('dropped'))
  if (gaps.length === 0 && lags.includes(null)) gaps.push({ reason: NOTHING_NOTED })
  return { lag, gaps: [...gaps, ...beginningOf(axis)] }
}

/** By partition name. Of two leaders in one slot, the later has the higher end. */
function endsAlong(
  axis: Axis,
  reports: readonly HighWatermarksReport[],
): Map<string, SampledValue[]> {
  const byName = new Map<string, SampledValue[]>()
  for (const report of reports) {
    for (const partition of report.partitions) {
      const others = byName.get(partitionName(partition))
      const joined = along(axis, report, partition.ends).map((end, index) => {
        const other = others?.[index] ?? null
        if (typeof other !== 'number') return end ?? other
        return typeof end === 'number' ? Math.max(end, other) : other
      })
      byName.set(partitionName(partition), joined)
    }
  }
  return byName
}

/** Two nodes do not sample in the same millisecond, so a commit can be a little ahead of its end. */
function lagOf(end: SampledValue, committed: SampledValue): SampledValue {
  if (typeof committed !== 'number') return committed
  return typeof end === 'number' ? Math.max(0, end - committed) : end
}

function totalOf(parts: readonly SampledValue[]): SampledValue {
  if (parts.includes('dropped')) return 'dropped'
  return parts.includes(null) ? null : sum(parts as readonly number[])
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, it) => total + it, 0)
}

/** From the oldest sample of the hour to the newest. */
function axisOf(reports: readonly Sampled[]): Axis {
  const sampled = reports.filter(({ slots }) => slots.length > 0)
  const stepMs = sampled[0]?.stepMs
  if (stepMs === undefined) return { stepMs: 0, slots: [] }
  const lasts = sampled.map(({ slots }) => slots.at(-1) ?? 0)
  const newest = Math.max(...lasts)
  // A node that is one step behind is about to take that sample.
  const last = lasts.includes(newest - 1) ? newest - 1 : newest
  const oldest = Math.min(...sampled.map(({ slots }) => slots[0] ?? 0))
  const first = Math.max(oldest, last - HOUR_MS / stepMs + 1)
  return { stepMs, slots: Array.from({ length: last - first + 1 }, (_, index) => first + index) }
}

/** One value for each slot of the axis; null where the node took no sample. */
function along<Value>(
  axis: Axis,
  { slots }: Sampled,
  steps: RunLengthSeries<Value>,
): Array<Value | null> {
  const values = axis.slots.map((): Value | null => null)
  const [first = 0] = axis.slots
  let step = 0
  for (const slot of slots) {
    while ((steps[step + 1]?.[0] ?? Infinity) <= slot) step++
    if (slot >= first && slot - first < values.length)
      values[slot - first] = steps[step]?.[1] ?? null
  }
  return values
}

function beginningOf({ stepMs, slots }: Axis): HistoryGap[] {
  const isShort = slots.length > 0 && slots.length * stepMs < HOUR_MS
  return isShort ? [{ reason: 'A node remembers one hour, but nothing from before its start' }] : []
}

function gapsOf(
  { reports, missing }: Answers<Sampled>,
  axis: Axis,
  isDropped: boolean,
): HistoryGap[] {
  const gaps: HistoryGap[] = Array.from(missing, ([id, why]) => ({
    reason: `The history of node ${id} is missing: ${why}`,
  }))
  for (const [id, { slots }] of reports) {
    const sampled = new Set(slots)
    const lacked = axis.slots.findLast((slot) => !sampled.has(slot))
    const [first] = slots
    if (lacked === undefined) continue
    if (first === undefined) {
      gaps.push({ reason: `Node ${id} has just started, and has no history yet` })
    } else if (lacked < first) {
      const reason = `Node ${id} has a history only since`
      gaps.push({ reason, atMs: first * axis.stepMs })
    } else {
      const reason = `Node ${id} stood still or its clock is off: it has no sample for`
      gaps.push({ reason, atMs: lacked * axis.stepMs })
    }
  }
  gaps.sort((a, b) => a.reason.localeCompare(b.reason, 'en', { numeric: true }))
  return isDropped ? [...gaps, { reason: BEYOND_LIMIT }] : gaps
}
