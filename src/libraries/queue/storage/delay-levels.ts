/**
 * Sorts delayed jobs into partitions, much like the levels of a hierarchical timing wheel. A log
 * can only be read in order, so a job that waits for an hour must not come before one that waits
 * for a second. Each partition of `NAME.delayed` is therefore a delay level with a fixed hold time,
 * twice that of the level below. A job passes through the levels whose hold times add up to its
 * delay. So a worker only needs to watch the first job of each level.
 */

/** The highest level holds a job for 18 hours. One that must wait longer enters it again. */
export const DELAY_LEVEL_COUNT = 20
/** The hold time of level 0, and how late a job may leave its last level. */
export const DELAY_PRECISION_MS = 125

function holdMs(level: number): number {
  return DELAY_PRECISION_MS * 2 ** level
}

/**
 * The highest level whose hold time does not exceed the remaining delay. It rounds up by the
 * precision, so that a job which is a few milliseconds short of a level does not pass through all
 * lower ones.
 */
export function delayLevelFor(remainingMs: number): number {
  const level = Math.floor(Math.log2((remainingMs + DELAY_PRECISION_MS - 1) / DELAY_PRECISION_MS))
  return Math.min(Math.max(level, 0), DELAY_LEVEL_COUNT - 1)
}

/** When a job leaves the level that it has entered. */
export function levelExitTimeMs(level: number, enteredMs: number, dueMs: number): number {
  return Math.min(enteredMs + holdMs(level), dueMs)
}
