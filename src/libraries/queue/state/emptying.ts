/**
 * Decides which jobs `cancelAll` has cancelled. `cancelAll` stores a mark at the end of each
 * partition. A job is cancelled if its record lies below a mark, or if the record in which the job
 * began to wait does.
 */
import type { JobRecord, JobLocation } from '../storage/job-record.ts'
import type { QueueState } from './machine.ts'
import { rowOfJob } from './rows.ts'
import type { RowState } from './rows.ts'
import type { Mark } from './stored.ts'

interface PartitionMarks {
  readonly all: readonly Mark[]
  readonly last: Mark
  readonly endMax: number
}

type State = Readonly<Pick<QueueState, 'positions'>>
type PlacedJob = Pick<JobRecord, 'place' | 'firstPlace'>

const caches = new WeakMap<readonly Mark[], ReadonlyMap<string, PartitionMarks>>()

/** For each partition the mark that covers the most, and so all that the others cover. */
export function lastMarksOf(state: State | null): Mark[] {
  if (state === null) return []
  return Array.from(marksOf(state).values(), ({ last }) => last)
}

export function isEmptied(state: State | null, { place, firstPlace }: PlacedJob): boolean {
  if (state === null || marksOf(state).size === 0) return false
  return marksOver(state, place).length > 0 || marksOver(state, firstPlace).length > 0
}

/** True if the job has started, so that `cancelAll` leaves it alone although its record is marked. */
export function wasRunning(state: Readonly<RowState> | null, job: JobRecord): boolean {
  if (state === null) return false
  const found = rowOfJob(state, job)
  if (found !== null) return found.row.status === 'running'
  // The first call decides: to a later one, a job that a worker is dropping looks as if it ran.
  const marks = marksOver(state, job.place)
  const first = Math.min(...[...marks, ...marksOver(state, job.firstPlace)].map((it) => it.number))
  const deciding = marks.filter(({ number }) => number === first)
  return deciding.length > 0 && deciding.every((it) => wasAcquired(it, job.place))
}

/** If `fromEpoch` is NaN, the offset decides. */
function wasAcquired({ from, fromEpoch }: Mark, place: JobLocation | undefined): boolean {
  return place !== undefined && (place.leaderEpoch - fromEpoch || place.offset - from) < 0
}

/** For a delivered job. After a broker's crash, a running one can come again as a first delivery. */
export function mustDrop(state: Readonly<RowState> | null, job: JobRecord): boolean {
  return isEmptied(state, job) && !wasRunning(state, job)
}

/** How many marked records follow that of a job which a worker must drop. */
export function countMarkedAfter(state: Readonly<RowState> | null, job: JobRecord): number {
  if (state === null || job.place === undefined || !mustDrop(state, job)) return 0
  const { offset } = job.place
  return Math.max(0, ...marksOver(state, job.place).map(({ end }) => end - offset - 1))
}

function marksOver(state: State, place: JobLocation | undefined): Mark[] {
  if (place === undefined) return []
  const marks = marksOf(state).get(place.partition)
  // So the number of marks does not slow the jobs that come after them.
  if (marks === undefined || place.offset >= marks.endMax) return []
  return marks.all.filter((it) => place.offset < it.end && place.leaderEpoch <= it.leaderEpoch)
}

function marksOf({ positions: { marks: all } }: State): ReadonlyMap<string, PartitionMarks> {
  const cached = caches.get(all)
  if (cached !== undefined) return cached
  const marks = new Map<string, PartitionMarks>()
  for (const [partition, some] of Map.groupBy(all, (it) => it.partition)) {
    const last = some.reduce((best, it) =>
      (it.leaderEpoch - best.leaderEpoch || it.end - best.end) > 0 ? it : best,
    )
    const endMax = some.reduce((end, it) => Math.max(end, it.end), 0)
    marks.set(partition, { all: some, last, endMax })
  }
  caches.set(all, marks)
  return marks
}
