import { setFlagsFromString } from 'node:v8'

/** Selects V8's engine without backtracking. */
const LINEAR = 'l'

/**
 * Compiles a client's pattern so that matching takes linear time and cannot stall the event loop.
 * Returns null if the pattern is invalid or needs backtracking.
 */
export function linearRegExp(pattern: string): RegExp | null {
  setFlagsFromString('--enable-experimental-regexp-engine')
  try {
    return new RegExp(pattern, LINEAR)
  } catch {
    return null
  }
}
