/**
 * How deep the tests go. `TEST_DEPTH` chooses, and every loop over seeds, crash points and sizes
 * asks this module. A whole test that needs a depth has the tag `ci` or `long`.
 */
export const DEPTHS = ['quick', 'ci', 'long'] as const
export type Depth = (typeof DEPTHS)[number]

export const depth = depthNamed(process.env['TEST_DEPTH'] ?? 'quick')
export const isLong = depth === 'long'

/** Where all seeds begin. A long run draws a new one and prints it, and `TEST_SEED` repeats it. */
export const firstSeed = seedNamed(process.env['TEST_SEED'] ?? '1')

export function byDepth<T>(quick: T, ci: T, long: T): T {
  return { quick, ci, long }[depth]
}

/** This many consecutive seeds, for each depth. */
export function seeds(quick: number, ci: number, long: number): number[] {
  return Array.from({ length: byDepth(quick, ci, long) }, (_, index) => firstSeed + index)
}

/** At most this many of `all`, evenly spread from the first to the last. A long run takes all. */
export function sample<T>(all: readonly T[], quick: number, ci: number): T[] {
  const count = Math.min(all.length, byDepth(quick, ci, Infinity))
  const step = (all.length - 1) / Math.max(1, count - 1)
  return Array.from({ length: count }, (_, index) => all[Math.round(index * step)] as T)
}

/** Whether a test with this tag waits for a deeper run. */
export function isTooDeep(tag: string): boolean {
  return DEPTHS.indexOf(tag as Depth) > DEPTHS.indexOf(depth)
}

function depthNamed(name: string): Depth {
  const found = DEPTHS.find((known) => known === name)
  if (found !== undefined) return found
  throw new Error(`Cannot test with TEST_DEPTH=${name}: allowed are ${DEPTHS.join(', ')}`)
}

function seedNamed(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw new Error(`Cannot test with TEST_SEED=${text}: allowed are 1 to 999999999`)
}
