import { compileRe2 } from '#foundation/base'
import type { Re2Pattern } from '#foundation/base'
import type { Effort } from '../../format.ts'

const MATCH_STEPS_MAX = 100_000
/** The engine's steps are much cheaper than those of a comparison. */
const MATCH_STEPS_PER_STEP = 16
/** A short pattern with counts, such as `a{1000}`, can compile to this many states. */
const COUNTED_PATTERN_STEPS = 4000

/** Runs the patterns of `patternProperties`, in time that is linear in the name. */
export class Patterns {
  readonly #effort: Effort
  readonly #compiled = new Map<string, Re2Pattern | SyntaxError>()

  constructor(effort: Effort) {
    this.#effort = effort
  }

  /** Whether the pattern occurs in the name. Null if the engine cannot tell, as with a look-ahead. */
  finds(pattern: string, name: string): boolean | null {
    const compiled = this.#compiled.get(pattern) ?? this.#compile(pattern)
    this.#effort.spend()
    if (compiled instanceof SyntaxError) return null
    const before = compiled.steps
    const isFound = compiled.matches(name, MATCH_STEPS_MAX)
    this.#effort.spend(Math.floor((compiled.steps - before) / MATCH_STEPS_PER_STEP))
    return isFound
  }

  #compile(pattern: string): Re2Pattern | SyntaxError {
    this.#effort.spend(pattern.length + (/\{\d/.test(pattern) ? COUNTED_PATTERN_STEPS : 0))
    // RE2 spells JavaScript's \u00e9 as \x{00e9}, and matches only whole texts.
    const respelled = pattern.replaceAll(/\\(?:u([\da-fA-F]{4})|.)/g, (escape, code?: string) =>
      code === undefined ? escape : `\\x{${code}}`,
    )
    const compiled = compileRe2(`(?s:.*)(?:${respelled})(?s:.*)`)
    this.#compiled.set(pattern, compiled)
    return compiled
  }
}
