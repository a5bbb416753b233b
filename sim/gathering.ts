/**
 * Makes a node take each append for one of several in its turn, so that it gathers them all. The
 * simulated clients are too few to meet that often, and faults would hardly strike before such a write.
 */
import type { Clock } from '#foundation/io'
import { DirWriter } from '../src/storage/log/disk/dir-writer.ts'

const crowded = new WeakSet<Clock>()
const eventLoopIterationId: (this: DirWriter) => number = Reflect.get(
  DirWriter.prototype,
  'eventLoopIterationId',
)

function crowdedTurn(this: DirWriter): number {
  return crowded.has(this.clock) ? 0 : eventLoopIterationId.call(this)
}

/** Affects half of the seeds that have a reserve (`journal-size.ts`): without one, nothing is gathered. */
export function gatherOften(seed: number, clock: Clock): void {
  if (seed % 8 !== 7) return
  crowded.add(clock)
  Object.assign(DirWriter.prototype, { eventLoopIterationId: crowdedTurn })
}
