/** A bug in one version's `apply`, which leaves a state that no snapshot can hold. The next `migrate` fixes it. */
import type { Prng } from '#foundation/base'
import { Violation } from './violation.ts'

export interface Bug {
  /** The last version has no successor, so its state stays spoiled. */
  readonly version: number
  readonly kind: 'NaN' | 'shared object'
}

/** A part of the state. */
export interface Fragile {
  rate: number
  readonly pair: [object, object]
  /** Unlike the damage itself, this survives any copy. */
  isSpoiled: boolean
}

export function drawBug(prng: Prng): Bug {
  return { version: prng.pick([1, 1, 2, 2, 3]), kind: prng.pick(['NaN', 'shared object']) }
}

export function intact(): Fragile {
  return { rate: 1, pair: [{ n: 0 }, { n: 0 }], isSpoiled: false }
}

export function spoil(fragile: Fragile, { kind }: Bug): void {
  fragile.isSpoiled = true
  if (kind === 'NaN') fragile.rate = NaN
  else fragile.pair[1] = fragile.pair[0]
}

export function checkDamageKept({ rate, pair, isSpoiled }: Fragile): void {
  if (isSpoiled === (Number.isNaN(rate) || pair[0] === pair[1])) return
  throw new Violation('spoiled state', 'a snapshot or a copy has changed what apply had left')
}

/** For the error of a call that must store a snapshot. No other call may fail in this way. */
export function isAboutSpoiledState(error: unknown): boolean {
  return /fragile\.(rate|pair)/.test(String(error))
}
