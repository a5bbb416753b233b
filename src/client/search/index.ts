/**
 * Exports the filter and the matcher of a record search. They do no I/O, and run in a browser too.
 */
export { cluesOf, clueTest, judgeByClues } from './clues.ts'
export type { Clue } from './clues.ts'
export { doubtsOf, hasConditions, joinPaths, parseNamed, whyImpossible } from './filter.ts'
export type { Filter, Named, PathsSeen } from './filter.ts'
export { Matcher } from './matcher.ts'
export type { Decode, Verdict } from './matcher.ts'
export { finderOf } from './text.ts'
