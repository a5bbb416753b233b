/** Which records a search finds. All of it is pure and runs in a browser too. */
export { cluesOf, clueTest, judgeByClues } from './clues.ts'
export type { Clue } from './clues.ts'
export { doubtsOf, hasConditions, joinPaths, parseNamed, whyImpossible } from './filter.ts'
export type { Filter, Named, PathsSeen } from './filter.ts'
export { Matcher } from './matcher.ts'
export type { Decode, Verdict } from './matcher.ts'
export { finderOf } from './text.ts'
