/** What a seed decides for a pipeline: a store with timers and keys, and on a cluster with topics. */
import { World } from '#foundation/simulated'

/** What happens after the faults: see `stories.ts`. */
const STORIES = ['recreate', 'trim', 'skip', 'poison', 'fill', 'refuse'] as const
export type Story = (typeof STORIES)[number] | 'lose'

export interface PipelinePlan {
  /** The input topic acknowledges from the page cache, so power cuts take its end. */
  readonly losesEnds: boolean
  /** The inbox begins at a time, behind the first records. */
  readonly beginsLate: boolean
  /** During the faults, the input gets a third partition, or a program seeks back. */
  readonly grows: boolean
  readonly seeks: boolean
  /** So many programs are killed or paused in the middle of publishing. */
  readonly aimedFaults: number
  readonly stories: readonly Story[]
  /** Otherwise the inbox has left the order. */
  readonly isOrdered: boolean
}

/** Null for the odd seeds, whose programs are those of `../program.ts`. */
export function drawPipeline(seed: number): PipelinePlan | null {
  if (seed % 2 === 1) return null
  const prng = new World({ seed }).prng('pipeline plan')
  const losesEnds = prng.chance(0.35)
  return {
    losesEnds,
    beginsLate: !losesEnds && prng.chance(0.3),
    grows: prng.chance(0.4),
    seeks: !losesEnds && prng.chance(0.5),
    aimedFaults: prng.int(0, 3),
    stories: [losesEnds ? 'lose' : prng.pick(STORIES), prng.pick(STORIES)],
    isOrdered: prng.chance(0.85),
  }
}
