/**
 * Notices that `initial` or `apply` has changed while the version has not: a snapshot lacks a new
 * field, or a replay does not reach the state of the last clean close.
 */
import { manualPage } from '../../../base/index.ts'
import { LogError } from '../../errors.ts'
import type { LogEvent } from '../options.ts'
import type { MachineDefinition } from './definition.ts'
import { checksumOf, missingFields } from './fingerprint.ts'
import type { Fingerprint } from './fingerprint.ts'
import type { Rules } from './rules.ts'

/** A checksum takes time. A larger state gets one only if the program names its version. */
const UNNAMED_BYTES_MAX = 4 * 1024 * 1024

/** A state, and where in the log it stands. */
export interface CheckedState {
  readonly rules: Rules
  readonly state: object
  readonly end: number
  readonly lastRecord: string
  readonly lastSnapshot: { readonly offset: number; readonly sizeBytes: number }
}

export class RuleCheck {
  /** The newest. */
  readonly stored: Fingerprint | null
  /** Several if copies have run side by side. */
  readonly #fingerprints: readonly Fingerprint[]
  /** See {@link Fingerprint}. False if unknown. */
  beganWithVersions: boolean
  readonly #definition: MachineDefinition
  readonly #report: (event: LogEvent) => void
  /** New fields that nobody has accepted. No fingerprint lists them, so each opening warns. */
  #newFields: readonly string[] = []
  #replayStart = 0
  #hasDiffered = false
  #hasOpened = false

  constructor(
    definition: MachineDefinition,
    fingerprints: readonly Fingerprint[],
    report: (event: LogEvent) => void,
  ) {
    this.#definition = definition
    this.#fingerprints = fingerprints
    this.stored = fingerprints.at(-1) ?? null
    this.beganWithVersions = fingerprints.some((it) => it.beganWithVersions)
    this.#report = report
  }

  /** @param fields what the snapshot says that `initial` had. Throws LogError DIVERGED. */
  afterSnapshot({ rules, state, end }: CheckedState, fields: readonly string[] | null): void {
    this.#replayStart = end
    const stored = this.stored?.version === rules.version ? this.stored.fields : null
    const known = new Set([...(fields ?? []), ...(stored ?? [])])
    const gained = missingFields(state, rules.fields).filter((field) => !known.has(field))
    if (gained.length === 0) return
    // Without a list, an inner field may as well be an entry of a table, which `apply` has deleted.
    const certain = (fields ?? stored) === null ? gained.filter((it) => !it.includes('.')) : gained
    if (!this.#definition.acceptDifference) this.#newFields = certain
    const found = `initial has ${quoted(gained)}, which the snapshot at offset ${end} lacks. Only the migrate of a new version can add that: acceptDifference adds no field, so apply would find undefined`
    this.#differs(rules, found, certain.length > 0)
  }

  /** Throws LogError DIVERGED. */
  afterRecord(applied: CheckedState): void {
    for (const stored of this.#fingerprints) {
      if (differsFrom(stored, applied)) return this.#replayDiffers(stored, applied)
    }
  }

  #replayDiffers(stored: Fingerprint, applied: CheckedState): void {
    // The snapshot may be the one that another copy has stored right after the skipped change.
    const { skip, path } = this.#definition
    const skipped = [...skip].filter((it) => it >= this.#replayStart - 1 && it < stored.offset)
    if (skipped.length > 0) {
      return this.#warn(
        `The option skip drops a change of ${path} that an earlier run has applied, at offset ${skipped.join(', ')}`,
      )
    }
    const gained = applied.rules.fields.filter((field) => !stored.fields.includes(field))
    const cause =
      gained.length > 0
        ? `initial has gained ${quoted(gained)}`
        : 'initial or apply has changed, or is not deterministic, or the state was changed outside apply'
    const found = `the replay up to offset ${stored.offset} gives another state than a clean close had there, because ${cause}`
    this.#differs(applied.rules, found, true)
  }

  /** A program that fails to open leaves no fingerprint, which could refuse the one before it. */
  afterOpening({ end }: CheckedState): void {
    this.#hasOpened = true
    this.beganWithVersions ||= end === 0
  }

  /** What to store at a clean close; null if the stored fingerprint is still right. */
  atClose(applied: CheckedState): Fingerprint | null {
    const { end, lastRecord, lastSnapshot } = applied
    const isStored =
      this.stored?.offset === end &&
      (end === lastSnapshot.offset || this.stored.lastRecord === lastRecord)
    if (!this.#hasOpened || end === 0 || (isStored && !this.#hasDiffered)) return null
    const isCheap = this.#definition.namesVersion || lastSnapshot.sizeBytes <= UNNAMED_BYTES_MAX
    return this.#fingerprint(
      applied,
      isCheap && end > lastSnapshot.offset ? checksumOrNull(applied) : null,
    )
  }

  /**
   * What to store before a snapshot, or null. One of version 1 has no header, which would tell that
   * `apply` has removed the fields that it lacks.
   */
  beforeSnapshot(applied: CheckedState): Fingerprint | null {
    const { rules, state } = applied
    const isNeeded = rules.version === 1 && missingFields(state, rules.fields).length > 0
    return isNeeded ? this.#fingerprint(applied, null) : null
  }

  #fingerprint({ rules, end, lastRecord }: CheckedState, checksum: number | null): Fingerprint {
    const fields = rules.fields.filter((field) => !this.#newFields.includes(field))
    return {
      fingerprint: 1,
      version: rules.version,
      fields,
      offset: end,
      lastRecord,
      checksum,
      beganWithVersions: this.beganWithVersions,
    }
  }

  #differs({ version }: Rules, found: string, isCertain: boolean): void {
    const { path, namesVersion, acceptDifference } = this.#definition
    const advice = acceptDifference
      ? 'The option acceptDifference accepts this. Remove it after a clean close'
      : `Keep version ${version} as it was, and put the new rules into a new version. Or open once with acceptDifference: true. See ${manualPage('docs/guides/deploys.md')}`
    const message = `Version ${version} of this program does not match ${path}: ${found}. ${advice}`
    if (namesVersion && isCertain && !acceptDifference) throw new LogError('DIVERGED', message)
    this.#warn(message)
  }

  #warn(message: string): void {
    this.#hasDiffered = true
    this.#report({ level: 'warn', event: 'log.machine.differs', message })
  }
}

/** False too if the fingerprint is of another place in the log, or they cannot be compared. */
export function differsFrom(stored: Fingerprint, applied: CheckedState): boolean {
  if (stored.offset !== applied.end || stored.checksum === null) return false
  if (stored.lastRecord !== applied.lastRecord) return false
  return (checksumOrNull(applied) ?? stored.checksum) !== stored.checksum
}

export function quoted(fields: readonly string[]): string {
  return `the field${fields.length > 1 ? 's' : ''} '${fields.join(`', '`)}'`
}

/** A state that cannot be encoded is reported when a snapshot is due. */
function checksumOrNull({ rules, state }: CheckedState): number | null {
  try {
    return checksumOf(rules.storedPartOf(state))
  } catch (error) {
    if (error instanceof LogError) return null
    throw error
  }
}
