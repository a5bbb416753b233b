/**
 * Which jobs `cancelAll` has cancelled. It marks the end of each partition, and a job is cancelled if
 * its record, or the one from which that was copied, lies below a mark.
 *
 * The marks are entries of `takenEnds`, in which every version of the state keeps the highest offset
 * for any name. So programs of earlier releases still agree on the state.
 */
import type { JobRecord, Place } from '../storage/job-record.ts'
import type { AcquiredEndOffsets, QueueState } from './machine.ts'
import { rowOfJob } from './rows.ts'
import type { RowState } from './rows.ts'

export interface Mark {
  /** Counts the calls. Concurrent ones may share a number. */
  readonly number: number
  /** The topic's id and the index. */
  readonly partition: string
  /** A log that has lost its end uses those offsets again, but in a later epoch. */
  readonly leaderEpoch: number
  /** Workers had taken the jobs of epochs before `fromEpoch`, and in that those below this offset. */
  readonly from: number
  readonly fromEpoch: number
  readonly end: number
}

interface PartitionMarks {
  readonly all: readonly Mark[]
  readonly last: Mark
  readonly endMax: number
}

type State = Readonly<Pick<QueueState, 'takenEnds'>>
type PlacedJob = Pick<JobRecord, 'place' | 'firstPlace'>

/** The `dueMs` of an entry in `discards` whose record lies below a mark, and so is not counted. */
export const UNCOUNTED = -1

/** Entries are never removed or changed, so their count tells whether there are new ones. */
const caches = new WeakMap<object, { size: number; marks: Map<string, PartitionMarks> }>()

export function entryOf(mark: Mark): AcquiredEndOffsets[number] {
  const { number, partition, leaderEpoch, from, end, fromEpoch } = mark
  return [`emptied ${number} ${partition} ${leaderEpoch} ${from} ${end} ${fromEpoch}`, end]
}

/** Workers have taken the records of this epoch below the offset of this entry. */
export function takenKey(partition: string, leaderEpoch: number): string {
  return `taken ${partition} ${leaderEpoch}`
}

/**
 * By partition: how far workers have come. The entry without an epoch cannot tell that, because it
 * stays where it was when the log loses its end.
 */
export function lastTakenOf({ takenEnds }: State): Map<string, Pick<Mark, 'from' | 'fromEpoch'>> {
  const last = new Map<string, Pick<Mark, 'from' | 'fromEpoch'>>()
  for (const [key, from] of takenEnds) {
    const [kind, partition = '', epoch] = key.split(' ')
    if (kind === 'taken' && Number(epoch) > (last.get(partition)?.fromEpoch ?? -Infinity))
      last.set(partition, { from, fromEpoch: Number(epoch) })
  }
  return last
}

/** Below the offset of this entry, the rows of the marked jobs say that they are cancelled. */
export function settledKey({ partition, leaderEpoch }: Mark): string {
  return `settled ${partition} ${leaderEpoch}`
}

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
  return deciding.length > 0 && deciding.every((it) => wasTaken(it, job.place))
}

/** If a stored mark lacks `fromEpoch`, that is NaN, and the offset decides. */
function wasTaken({ from, fromEpoch }: Mark, place: Place | undefined): boolean {
  return place !== undefined && (place.leaderEpoch - fromEpoch || place.offset - from) < 0
}

/** For a delivered job. After a broker's crash, a running one can come again as a first delivery. */
export function mustDrop(state: Readonly<RowState> | null, job: JobRecord): boolean {
  return isEmptied(state, job) && !wasRunning(state, job)
}

function marksOver(state: State, place: Place | undefined): Mark[] {
  if (place === undefined) return []
  const marks = marksOf(state).get(place.partition)
  // So the number of marks does not slow the jobs that come after them.
  if (marks === undefined || place.offset >= marks.endMax) return []
  return marks.all.filter((it) => place.offset < it.end && place.leaderEpoch <= it.leaderEpoch)
}

function marksOf({ takenEnds }: State): ReadonlyMap<string, PartitionMarks> {
  const cache = caches.get(takenEnds)
  if (cache?.size === takenEnds.size) return cache.marks
  const all = [...takenEnds].flatMap(([key, end]) => {
    const [kind, number, partition = '', leaderEpoch, from, , fromEpoch] = key.split(' ')
    if (kind !== 'emptied') return []
    return {
      number: Number(number),
      partition,
      leaderEpoch: Number(leaderEpoch),
      from: Number(from),
      fromEpoch: Number(fromEpoch),
      end,
    }
  })
  const marks = new Map<string, PartitionMarks>()
  for (const [partition, some] of Map.groupBy(all, (it) => it.partition)) {
    const last = some.reduce((best, it) =>
      (it.leaderEpoch - best.leaderEpoch || it.end - best.end) > 0 ? it : best,
    )
    const endMax = some.reduce((end, it) => Math.max(end, it.end), 0)
    marks.set(partition, { all: some, last, endMax })
  }
  caches.set(takenEnds, { size: takenEnds.size, marks })
  return marks
}
