/** Warms a server up on all loads until it gets no faster. A JVM needs minutes for that. */
import { geometricMean } from '../lib/figures.ts'
import type { Turn } from './turn.ts'

/** A smaller gain is noise. */
const GAIN_MIN = 1.03

/** One turn of each load. */
export type Pass = readonly Pick<Turn, 'recordsPerSecond' | 'cpuMicros'>[]

export interface WarmUp {
  readonly seconds: number
  /** False if the time was over first. */
  readonly isSteady: boolean
}

/**
 * Whether the last third of the passes was no better than the third before, in rate and in CPU for
 * a record. The thirds grow with the warm-up, so a slow rise is not taken for none.
 */
export function isSteady(passes: readonly Pass[]): boolean {
  const third = Math.floor(passes.length / 3)
  if (third === 0) return false
  const [before, last] = [passes.slice(-2 * third, -third), passes.slice(-third)]
  const change = (key: keyof Pass[number]): number =>
    geometricMean(last.flat().map((turn) => turn[key])) /
    geometricMean(before.flat().map((turn) => turn[key]))
  return change('recordsPerSecond') < GAIN_MIN && 1 / change('cpuMicros') < GAIN_MIN
}

/** Runs at least one pass, and begins none after `msMax`. */
export async function warmUp(
  pass: () => Promise<Pass>,
  msMin: number,
  msMax: number,
): Promise<WarmUp> {
  const startMs = performance.now()
  const passes: Pass[] = []
  for (;;) {
    passes.push(await pass())
    const elapsedMs = performance.now() - startMs
    const isDone = elapsedMs >= msMin && isSteady(passes)
    if (isDone || elapsedMs >= msMax) return { seconds: elapsedMs / 1000, isSteady: isDone }
  }
}
