/**
 * Looks up the configuration and the mode of a subject, and builds the records that set or delete a
 * configuration, or delete a mode. A null subject means the whole registry. Pure.
 */
import { RegistryRefusal } from '../errors.ts'
import { checkSize, recordOf } from '../store/records.ts'
import type { Config, Level } from '../store/records.ts'
import type { RegistryState } from '../store/state.ts'
import type { Decision } from '../store/store-driver.ts'
import { noSubject } from './finding.ts'

export const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const

export type FullConfig = Config & { readonly compatibilityLevel: Level }

/** What the subject does not set comes from the registry. */
export function configInScope(state: RegistryState, subject: string | null): FullConfig {
  return withLevel(state, { ...state.configs.get(null), ...state.configs.get(subject) })
}

/** Undefined for a subject that sets nothing. Clients expect a level in every other answer. */
export function ownConfig(state: RegistryState, subject: string | null): FullConfig | undefined {
  const own = state.configs.get(subject) ?? (subject === null ? {} : undefined)
  return own && withLevel(state, own)
}

function withLevel({ configs }: RegistryState, config: Config): FullConfig {
  const level = config.compatibilityLevel ?? configs.get(null)?.compatibilityLevel
  return { ...config, compatibilityLevel: level ?? 'BACKWARD' }
}

export function modeInScope({ modes }: RegistryState, subject: string | null): string {
  const general = modes.get(null) ?? 'READWRITE'
  return general === 'READONLY_OVERRIDE' ? general : (modes.get(subject) ?? general)
}

export function ownMode(state: RegistryState, subject: string | null): string | undefined {
  return subject === null ? modeInScope(state, null) : state.modes.get(subject)
}

export function nameOfScope(subject: string | null): string {
  return subject === null ? 'the registry' : `subject '${subject}'`
}

export function checkWritable(state: RegistryState, subject: string | null): void {
  const mode = modeInScope(state, subject)
  if (!mode.startsWith('READONLY')) return
  const message = `Cannot change ${nameOfScope(subject)}: it is in read-only mode (${mode})`
  throw new RegistryRefusal('notPermitted', message)
}

/** @param changes null removes a field */
export function setConfig(
  state: RegistryState,
  subject: string | null,
  changes: Config,
): Decision<Config> {
  checkWritable(state, subject)
  const fields = Object.entries({ ...state.configs.get(subject), ...changes })
  const answer: Config = Object.fromEntries(fields.filter(([, value]) => value !== null))
  const record = recordOf({ keytype: 'CONFIG', subject }, answer)
  checkSize(record, 'configuration')
  return { records: [record], answer }
}

export function deleteConfig(state: RegistryState, subject: string | null): Decision<Config> {
  const answer = ownConfig(state, subject)
  if (answer === undefined) throw noSubject(subject ?? '')
  checkWritable(state, subject)
  return { records: state.tombstonesOf({ keytype: 'CONFIG', subject }), answer }
}

/** @param isRecursive for the whole registry: the modes of all subjects go too */
export function deleteMode(
  state: RegistryState,
  subject: string | null,
  isRecursive: boolean,
): Decision<object> {
  const mode = ownMode(state, subject)
  if (mode === undefined) throw noSubject(subject ?? '')
  const scopes = isRecursive && subject === null ? [...state.modes.keys()] : [subject]
  const records = scopes.flatMap((it) => state.tombstonesOf({ keytype: 'MODE', subject: it }))
  return { records, answer: { mode } }
}
