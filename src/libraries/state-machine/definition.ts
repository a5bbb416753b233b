/**
 * `MachineDefinition` holds a state machine's settings, and looks up the code (`Rules`) for each of
 * its versions. `defineBuiltIn` builds one for Highwater's own machines.
 */
import { LogError } from '#storage/log'
import type { BuiltInMachine } from './built-in.ts'
import type { MachineOptions } from './contracts.ts'
import { RESERVED_VERSION_MIN } from './format.ts'
import type { HistoryOptions } from './history/contracts.ts'
import { Rules } from './rules.ts'

export const DEFAULT_SNAPSHOT_BYTES = 4 * 1024 * 1024

type Settings = Pick<
  MachineOptions<object, unknown, unknown>,
  | 'version'
  | 'autoUpgrade'
  | 'acceptDifference'
  | 'copyResults'
  | 'skip'
  | 'snapshotBytes'
  | keyof HistoryOptions
>

/** Defines one of Highwater's own machines. A program's comes from `defineMachine`. */
export function defineBuiltIn(path: string, machine: BuiltInMachine): MachineDefinition {
  const versions = [...(machine.earlierVersions ?? []), machine].map((it) => new Rules(path, it))
  return new MachineDefinition(path, versions, { ...machine, copyResults: false }, machine)
}

export class MachineDefinition {
  /** How messages name the log. */
  readonly path: string
  /** The program's version, which is the newest. */
  readonly version: number
  /** The oldest first. */
  readonly versions: readonly Rules[]
  readonly namesVersion: boolean
  /** True if each version has a streamed format: see `built-in.ts`. */
  readonly isStreamed: boolean
  readonly autoUpgrade: boolean
  readonly acceptDifference: boolean
  readonly copyResults: boolean | undefined
  readonly skip: ReadonlySet<number>
  readonly snapshotBytes: number
  readonly history: HistoryOptions
  /** Null for a program's machine. */
  readonly builtIn: BuiltInMachine | null

  constructor(
    path: string,
    versions: readonly Rules[],
    options: Settings,
    builtIn: BuiltInMachine | null,
  ) {
    this.path = path
    this.builtIn = builtIn
    this.version = options.version ?? 1
    this.namesVersion = options.version !== undefined
    this.versions = versions
    this.isStreamed = versions.every((rules) => rules.streamedFormat !== null)
    this.autoUpgrade = options.autoUpgrade ?? true
    this.acceptDifference = options.acceptDifference ?? false
    this.history = { keepChangesMs: options.keepChangesMs, readerLagMax: options.readerLagMax }
    this.copyResults = options.copyResults
    this.skip = new Set(options.skip)
    this.snapshotBytes = options.snapshotBytes ?? DEFAULT_SNAPSHOT_BYTES
  }

  /**
   * Throws LogError OUTDATED for a version after the program's, and INVALID for one that it has dropped.
   * Throws UNSUITABLE if only one of the program and the log has a reserved version.
   *
   * @param what needs these rules, such as "the change at offset 7"
   */
  rulesOf(version: number, what: string): Rules {
    const rules = this.versions.find((candidate) => candidate.version === version)
    if (rules !== undefined) return rules
    if (this.builtIn?.otherVersionError) throw this.builtIn.otherVersionError(this.path, version)
    if (version >= RESERVED_VERSION_MIN && this.version < RESERVED_VERSION_MIN)
      throw new LogError(
        'UNSUITABLE',
        `Cannot use ${this.path}: its format is one of Highwater's own. If it is a store, open it with openStore`,
      )
    if (version > this.version) {
      const message = `Cannot use ${this.path}: it was upgraded to version ${version}, and this program has version ${this.version}. Run the newer program. To return to older rules, deploy them as version ${version + 1}`
      throw new LogError('OUTDATED', message)
    }
    const known = this.versions.map((candidate) => candidate.version).join(', ')
    const message = `Cannot use ${this.path}: ${what} needs version ${version}, and this program has only ${known}. Pass version ${version} in the option previous`
    throw new LogError('INVALID', message)
  }
}
