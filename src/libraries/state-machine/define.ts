/**
 * Validates the options with which a program defines a state machine, and builds its
 * `MachineDefinition`.
 */
import { LogError } from '#storage/log'
import { RECORD_DELETING_OPTIONS } from './contracts.ts'
import type { MachineOptions } from './contracts.ts'
import { DEFAULT_SNAPSHOT_BYTES, MachineDefinition } from './definition.ts'
import { GuardedRules } from './guarded-rules.ts'
import type { AnyVersion } from './guarded-rules.ts'
import { SETTING_NAMES } from './history/table.ts'

type Unchecked = Readonly<Record<string, unknown>>

/** Takes {@link MachineOptions}. Throws LogError INVALID. */
export function defineMachine(path: string, unchecked: object): MachineDefinition {
  const given = { ...unchecked }
  const problem = validateVersion(given) ?? validateNewest(given) ?? validateOptions(given)
  if (problem !== null) throw new LogError('INVALID', `Cannot open a state machine: ${problem}`)
  const options = unchecked as MachineOptions<object, unknown, unknown>
  const versions = versionsOf(options).map((it) => new GuardedRules(path, it, it === options))
  return new MachineDefinition(path, versions, options, null)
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

/** The same for what only the program's own version must say. */
function validateNewest(options: Unchecked): string | null {
  const { version, previous, stateFormat, readOnly } = options as Partial<AnyVersion> & Unchecked
  // Nothing shows whether a decode has side effects, so the program must say that it has none.
  if (version === undefined && stateFormat !== undefined && !hasBuiltInDecode(stateFormat))
    return 'its own stateFormat needs a version. Copies of the state are decoded too, so decode must only return the state, and keep no index or other reference to it. When it does, write version: 1'
  if (previous?.schema !== undefined && !('schema' in options) && readOnly !== true)
    return `only previous has a schema, and a version inherits none. Give version ${version} one, or write schema: undefined to leave its changes unchecked`
  return null
}

/** These functions are known to keep no reference to their result. */
function hasBuiltInDecode({ decode }: { readonly decode: (bytes: never) => unknown }): boolean {
  if (decode === JSON.parse) return true
  // The name comes first, so that other programs do not load the module.
  return decode.name === 'deserialize' && decode === process.getBuiltinModule('node:v8').deserialize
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
