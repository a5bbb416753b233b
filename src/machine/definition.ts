/** Checks the options that define a state machine, and holds the rules of each of its versions. */
import { LogError } from '../log/index.ts'
import { RECORD_DELETING_OPTIONS } from './contracts.ts'
import type { MachineOptions } from './contracts.ts'
import { splitSnapshot, STORE_VERSION, versionAt } from './format.ts'
import type { HistoryOptions } from './history/contracts.ts'
import { SETTING_NAMES } from './history/table.ts'
import { Rules, STORE_RULES } from './rules.ts'
import type { AnyVersion, StoreRules } from './rules.ts'

const DEFAULT_SNAPSHOT_BYTES = 4 * 1024 * 1024

type Unchecked = Readonly<Record<string, unknown>>

export class MachineDefinition {
  /** How messages name the log. */
  readonly path: string
  /** The program's version, which is the newest. */
  readonly version: number
  /** The oldest first. */
  readonly versions: readonly Rules[]
  readonly namesVersion: boolean
  /** See {@link Rules.mayDecodeCopies}. */
  readonly mayDecodeCopies: boolean
  readonly autoUpgrade: boolean
  readonly acceptDifference: boolean
  readonly copyResults: boolean | undefined
  readonly skip: ReadonlySet<number>
  readonly snapshotBytes: number
  readonly history: HistoryOptions
  /** Undefined for a program's own machine. */
  readonly store: StoreRules | undefined
  /** An unknown option that was meant to prevent an upgrade. */
  readonly misspelled: { readonly found: string; readonly meant: string } | null

  /** Takes {@link MachineOptions}. Throws LogError INVALID. */
  constructor(path: string, unchecked: object) {
    const problem = validateVersion({ ...unchecked }) ?? validateOptions({ ...unchecked })
    if (problem !== null) throw new LogError('INVALID', `Cannot open a state machine: ${problem}`)
    const options = unchecked as MachineOptions<object, unknown, unknown>
    this.path = path
    this.store = (unchecked as AnyVersion)[STORE_RULES]
    this.version = options.version ?? 1
    this.namesVersion = options.version !== undefined
    this.versions = versionsOf(options).map((it) => new Rules(path, it, this.namesVersion))
    this.mayDecodeCopies = this.versions.every((rules) => rules.mayDecodeCopies)
    this.autoUpgrade = options.autoUpgrade ?? true
    this.acceptDifference = options.acceptDifference ?? false
    this.history = { keepChangesMs: options.keepChangesMs, readerLagMax: options.readerLagMax }
    this.copyResults = options.copyResults
    this.misspelled = findMisspelled({ ...unchecked })
    this.skip = new Set(options.skip)
    this.snapshotBytes = options.snapshotBytes ?? DEFAULT_SNAPSHOT_BYTES
  }

  /**
   * Throws LogError OUTDATED for a version after the program's, and INVALID for one that it has dropped.
   * Throws UNSUITABLE if either the program or the log is a store, and the other is not.
   *
   * @param what needs these rules, such as "the change at offset 7"
   */
  rulesOf(version: number, what: string): Rules {
    const rules = this.versions.find((candidate) => candidate.version === version)
    if (rules !== undefined) return rules
    if (this.store !== undefined) throw notThisStore(this.path, version)
    if (version >= STORE_VERSION && this.version < STORE_VERSION)
      throw new LogError(
        'UNSUITABLE',
        `Cannot use ${this.path}: it is a store. Open it with openStore`,
      )
    if (version > this.version) {
      const message = `Cannot use ${this.path}: it was upgraded to version ${version}, and this program has version ${this.version}. Run the newer program. To return to older rules, deploy them as version ${version + 1}`
      throw new LogError('OUTDATED', message)
    }
    const known = this.versions.map((candidate) => candidate.version).join(', ')
    const message = `Cannot use ${this.path}: ${what} needs version ${version}, and this program has only ${known}. Pass version ${version} in the option previous`
    throw new LogError('INVALID', message)
  }

  /** Throws LogError if the snapshot cannot be loaded, as far as the rules allow a trial. */
  trySnapshot(data: Uint8Array): void {
    if (this.mayDecodeCopies) this.decodeSnapshot(data)
  }

  /** The state in a snapshot of any version. Mind {@link Rules.mayDecodeCopies}. Throws LogError. */
  decodeSnapshot(data: Uint8Array): object {
    const { upgrades, state } = splitSnapshot(data)
    return this.rulesOf(versionAt(upgrades, Infinity), 'its snapshot').decodeState(state)
  }
}

export function missingStore(path: string): LogError {
  const message = `Cannot open the store ${path}: there is none. Check its name and its place, or first open it without create: false and readOnly`
  return new LogError('NOT_FOUND', message)
}

function notThisStore(path: string, version: number): LogError {
  if (version > STORE_VERSION)
    return new LogError('OUTDATED', `Cannot use the store ${path}: it needs a newer Highwater`)
  const message = `Cannot open ${path} as a store: it has the records of a log or a state machine. Open it as that, and give the store another name`
  return new LogError('UNSUITABLE', message)
}

function findMisspelled(options: Unchecked): MachineDefinition['misspelled'] {
  if (options['readOnly'] === true) return null
  for (const [meant, value] of Object.entries({ readOnly: true, autoUpgrade: false })) {
    const found = Object.keys(options).find(
      (name) => name.replaceAll(/[-_]/g, '').toLowerCase() === meant.toLowerCase(),
    )
    if (found !== undefined && options[found] === value && options[meant] === undefined)
      return { found, meant }
  }
  return null
}

function versionsOf(newest: AnyVersion): AnyVersion[] {
  const previous = newest.previous as AnyVersion | undefined
  return previous === undefined ? [newest] : [...versionsOf(previous), newest]
}

/** Returns the problem of this version or an earlier one, or null if there is none. */
function validateVersion(options: Unchecked, nextVersion = Infinity): string | null {
  const { version = 1, previous, schema, migrate } = options
  if (typeof version !== 'number' || !Number.isSafeInteger(version) || version < 1) {
    return `version is ${typeof version === 'number' ? version : typeof version}, need a whole number of at least 1`
  }
  if (version >= nextVersion)
    return `version is ${version}, so the version after it cannot be ${nextVersion}`
  if (version === 1 && migrate !== undefined)
    return 'migrate would never run: it needs a version above 1'
  for (const name of ['initial', 'apply', ...(migrate === undefined ? [] : ['migrate'])]) {
    const value = options[name]
    if (typeof value !== 'function') return `${name} is ${typeof value}, need a function`
    if (value.constructor.name === 'AsyncFunction')
      return `${name} is async, need a synchronous function`
  }
  for (const name of ['changeFormat', 'stateFormat']) {
    const format = options[name]
    if (format !== undefined && !(hasFunction(format, 'encode') && hasFunction(format, 'decode')))
      return `${name} needs the functions encode and decode`
  }
  if (
    schema !== undefined &&
    !hasFunction((schema as Unchecked | null)?.['~standard'], 'validate')
  ) {
    return `schema is no Standard Schema, such as zod's or valibot's`
  }
  const problem = previous === undefined ? null : validateVersion({ ...previous }, version)
  return problem === null ? null : `previous.${problem}`
}

/** The same for the other options that `openLog` does not check. */
function validateOptions(options: Unchecked): string | null {
  const { snapshotBytes = DEFAULT_SNAPSHOT_BYTES, skip = [] } = options
  if (typeof snapshotBytes !== 'number' || !(snapshotBytes >= 1)) {
    return `snapshotBytes is ${String(snapshotBytes)}, need a number of at least 1`
  }
  for (const name of SETTING_NAMES) {
    const value = options[name]
    if (value === undefined || (typeof value === 'number' && value >= 0)) continue
    return `${name} is ${typeof value === 'number' ? value : typeof value}, need a number of at least 0, or Infinity`
  }
  if (!Array.isArray(skip) || !skip.every(Number.isSafeInteger))
    return 'skip must be an array of offsets'
  for (const name of ['autoUpgrade', 'acceptDifference', 'copyResults']) {
    const type = typeof options[name]
    if (type !== 'boolean' && type !== 'undefined') return `${name} is ${type}, need true or false`
  }
  const forbiddenOption = RECORD_DELETING_OPTIONS.find((name) => options[name] !== undefined)
  if (forbiddenOption === undefined) return null
  return `${forbiddenOption} would remove changes that a replay needs. Snapshots are automatic: see snapshotBytes and keepChangesMs`
}

function hasFunction(value: unknown, name: string): boolean {
  return typeof (value as Unchecked | null | undefined)?.[name] === 'function'
}
