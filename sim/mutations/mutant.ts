import type { ProfileName, Profiles } from '../simulations.ts'

/** A known bug, as patches that put it into today's code. */
export type Mutant<Names extends ProfileName = ProfileName> = {
  [Name in Names]: {
    /** As on the command line. */
    readonly name: string
    /** What is wrong, in one line. */
    readonly title: string
    /** Who had the bug, or who described it. */
    readonly source: string
    readonly patches: readonly SourcePatch[]
    /** The profile of the simulator that must find it. */
    readonly profile: Name
    /** What the simulator must say: a checker's name, or the text of an assertion. No other failure shows this bug. */
    readonly complaint: RegExp
    /** The search runs at most this many seeds. */
    readonly seeds: number
    /** The search skips the seeds whose settings and faults fail this test. */
    readonly needs?: (profile: Profiles[Name]) => boolean
  }
}[Names]

export interface SourcePatch {
  /** Path from the project's root. */
  readonly file: string
  /** This text must occur exactly once in the file. */
  readonly find: string
  readonly replace: string
}
