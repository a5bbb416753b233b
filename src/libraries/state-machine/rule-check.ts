/**
 * Detects that a program has edited `initial` or `apply` without raising its version. There are two
 * signs: `initial` has a field that the snapshot lacks, or the replayed state does not match a
 * stored fingerprint.
 *
 * A program whose state differs from an instance's fingerprint is refused. The exception is a
 * program that matches the fingerprint of a second instance, which ran at the same time as the
 * first, at the same offset or later. Nobody can tell then which instance was right, and refusing
 * the programs of both would prevent a rollback.
 */
import { manualPage } from '#foundation/base'
import { LogError } from '#storage/log'
import type { MachineDefinition } from './definition.ts'
import { checksumOf, missingFields, RUNNING } from './fingerprint.ts'
import type { Fingerprint } from './fingerprint.ts'
import { DISPUTE } from './history/retention.ts'
import type { LogEvent } from './log/options.ts'
import type { Rules } from './rules.ts'

/** A state, and where in the log it stands. */
export interface CheckedState {
  readonly rules: Rules
  readonly state: object
  readonly end: number
  readonly upgrades: readonly unknown[]
  readonly lastRecord: string
  readonly lastSnapshot: { readonly offset: number; readonly sizeBytes: number }
}

export interface ListedFingerprint extends Fingerprint {
  /** In a replicated log: its place among the others, and below which its writer had checked them. */
  readonly listed?: { readonly at: number; readonly checkedEnd: number }
}

interface Difference {
  readonly stored: ListedFingerprint
  readonly rules: Rules
  readonly found: string
}

export class RuleCheck {
  /** The newest fingerprint that an instance has left when it closed. */
  readonly stored: Fingerprint | null
  /**
   * The fingerprints whose offset the replay has yet to reach. There are several if instances have
   * run side by side.
   */
  #ahead: readonly ListedFingerprint[]
  readonly #matched: ListedFingerprint[] = []
  /**
   * The differences from fingerprints that the option `acceptDifference` does not cover. They are
   * judged when the replay ends.
   */
  readonly #differences: Difference[] = []
  readonly #definition: MachineDefinition
  readonly #report: (event: LogEvent) => void
  #replayStart = 0
  #hasDiffered = false
  #lastWarning = ''
  #hasOpened = false

  constructor(
    definition: MachineDefinition,
    fingerprints: readonly ListedFingerprint[],
    report: (event: LogEvent) => void,
  ) {
    this.#definition = definition
    this.#ahead = fingerprints.filter((it) => it.checksum !== null)
    this.stored = fingerprints.findLast(isClosed) ?? null
    this.#report = report
  }

  /** True while the replay goes on with a state that may yet be refused. It must store no snapshot. */
  get isUndecided(): boolean {
    return this.#differences.length > 0
  }

  /** @param fields what the snapshot says that `initial` had. Throws LogError DIVERGED. */
  afterSnapshot({ rules, state, end }: CheckedState, fields: readonly string[] | null): void {
    this.#replayStart = end
    const stored = this.stored?.version === rules.version ? this.stored.fields : null
    const known = new Set([...(fields ?? []), ...(stored ?? [])])
    const gained = missingFields(state, rules.fields).filter((field) => !known.has(field))
    if (gained.length === 0) return
    // If nothing lists the earlier fields, only a top-level field is surely new. A nested one may
    // be an entry of a table that `apply` has deleted.
    const isCertain = (fields ?? stored) !== null || gained.some((it) => !it.includes('.'))
    const found = `initial has ${quoted(gained)}, which the snapshot at offset ${end} lacks. Only the migrate of a new version can add that: acceptDifference adds no field, so apply would find undefined`
    this.#differs(rules, found, isCertain && binds(this.stored, this.#definition))
  }

  /** Throws LogError DIVERGED. */
  afterRecord(applied: CheckedState): void {
    for (const { offset } of this.#ahead) if (offset === applied.end) return this.#compare(applied)
  }

  /**
   * Ends the replay of a replicated log, and reports a difference that refuses nothing. Returns with
   * what kind of instance the state differs; null if with none. Throws LogError DIVERGED.
   */
  afterReplay(purpose: 'opening' | 'trial'): 'closed' | 'running' | null {
    this.#ahead = []
    this.#refuseUncontested()
    const differences = this.#differences.splice(0)
    const closed = differences.find(({ stored }) => isClosed(stored))
    const running = differences.find(({ stored }) => !isClosed(stored))
    const describe = ({ rules, found }: Difference): string =>
      `Version ${rules.version} of this program does not match an instance of ${this.#definition.path}: ${found}. Results that one of them has confirmed may be lost. Stop the instances with the wrong rules, and call snapshot() in one with the right rules`
    if (running && purpose === 'trial') throw new LogError('DIVERGED', describe(running))
    const message = closed
      ? `${describe(closed)}. Then call removeReader('${DISPUTE}'), so that the log is trimmed again`
      : running && describe(running)
    if (message === undefined) return null
    this.#hasDiffered = true
    this.#report({ level: 'error', event: 'log.machine.differs', message })
    return closed ? 'closed' : 'running'
  }

  /** A skipped change needs its snapshot at once, so the verdict cannot wait. Throws LogError DIVERGED. */
  afterSkip(): void {
    this.#refuseUncontested(this.#matched)
  }

  #compare(applied: CheckedState): void {
    const { end, lastRecord } = applied
    const here = this.#ahead.filter((it) => it.offset === end && it.lastRecord === lastRecord)
    this.#ahead = this.#ahead.filter((it) => it.offset > end)
    const checksum = here.length === 0 ? null : checksumOrNull(applied)
    for (const stored of here) {
      if (stored.checksum === checksum) this.#matched.push(stored)
      else if (checksum !== null) this.#replayDiffers(stored, applied)
    }
    this.#refuseUncontested()
  }

  #refuseUncontested(others = [...this.#matched, ...this.#ahead]): void {
    for (const { stored, rules, found } of this.#differences) {
      if (!others.some((other) => contests(other, stored))) this.#differs(rules, found, true)
    }
  }

  #replayDiffers(stored: Fingerprint, applied: CheckedState): void {
    // The snapshot may be the one that another instance has stored right after the skipped change.
    const { skip, path, acceptDifference } = this.#definition
    const skipped = [...skip].filter((it) => it >= this.#replayStart - 1 && it < stored.offset)
    if (skipped.length > 0) {
      return this.#warn(
        `The option skip drops a change of ${path} that an earlier run has applied, at offset ${skipped.join(', ')}. If that is a mistake, open without skip, read it with changes(), and commit it again`,
      )
    }
    const gained = applied.rules.fields.filter((field) => !stored.fields.includes(field))
    const cause =
      gained.length > 0 && isClosed(stored)
        ? `initial has gained ${quoted(gained)}`
        : 'initial or apply has changed, or is not deterministic, or the state was changed outside apply'
    const witness = isClosed(stored) ? 'an earlier run' : 'a running instance'
    const found = `the replay up to offset ${stored.offset} gives another state than ${witness} had there, because ${cause}`
    const { rules } = applied
    if (binds(stored, this.#definition) && !acceptDifference)
      this.#differences.push({ stored, rules, found })
    else this.#differs(rules, found, false)
  }

  /**
   * Call it when the machine has opened. Only then will it leave a fingerprint: that of a program
   * which failed to open could lock out the program before it.
   */
  afterOpening({ end, rules, upgrades }: CheckedState): void {
    this.#hasOpened = true
    const { path, version, versions } = this.#definition
    if (end > upgrades.length || rules.version === version || versions.at(-1)?.sharesCode) return
    const message = `The new log ${path} begins at version ${rules.version}, because autoUpgrade is false. So that version's schema and apply get the changes, and may drop the fields of version ${version}. Call upgrade(), unless older programs must use this log`
    this.#report({ level: 'warn', event: 'log.machine.behind', message })
  }

  /** What to store at a clean close; null if the stored fingerprint is still right. */
  atClose(applied: CheckedState): Fingerprint | null {
    const { end, lastRecord, lastSnapshot } = applied
    const isStored =
      this.stored?.offset === end &&
      binds(this.stored, this.#definition) &&
      (end === lastSnapshot.offset || this.stored.lastRecord === lastRecord)
    if (!this.#hasOpened || end === 0 || (isStored && !this.#hasDiffered)) return null
    return fingerprintOf(applied)
  }

  #differs({ version }: Rules, found: string, mayRefuse: boolean): void {
    const { path, acceptDifference } = this.#definition
    const isRefused = mayRefuse && !acceptDifference
    const page = manualPage('docs/guides/deploys.md')
    const advice = isRefused
      ? `Keep version ${version} as it was, and put the new rules into a new version. Or, if these are the right rules, open once with acceptDifference: true. If the rules use the clock or random numbers, do both, and put those into the changes. See ${page}`
      : acceptDifference
        ? 'The option acceptDifference accepts this. Remove it after a clean close'
        : `The log has nothing that binds this program, so these rules count from now on, and a further edit needs a new version. See ${page}`
    const message = `Version ${version} of this program does not match ${path}: ${found}. ${advice}`
    if (isRefused) throw new LogError('DIVERGED', message)
    this.#warn(message)
  }

  #warn(message: string): void {
    this.#hasDiffered = true
    if (message === this.#lastWarning) return
    this.#lastWarning = message
    this.#report({ level: 'warn', event: 'log.machine.differs', message })
  }
}

/** What an instance stores of a state that it has left at rest. An opening compares only a replay with it. */
export function fingerprintOf(applied: CheckedState): Fingerprint {
  const isReplayed = applied.end > applied.lastSnapshot.offset
  return { ...fieldListOf(applied), checksum: isReplayed ? checksumOrNull(applied) : null }
}

/**
 * A fingerprint without a checksum. A snapshot of version 1 needs one beside it, because it has no
 * header to tell a new field of `initial` from one that `apply` has removed.
 */
export function fieldListOf({ rules, end, lastRecord }: CheckedState): Fingerprint {
  const { version, fields } = rules
  return {
    fingerprint: 1,
    version,
    fields,
    offset: end,
    lastRecord,
    checksum: null,
    bindsAll: true,
  }
}

/** False if a difference from this fingerprint, or from a log that has none, may refuse nothing. */
export function binds(stored: Fingerprint | null, { namesVersion }: MachineDefinition): boolean {
  return namesVersion || stored?.bindsAll === true
}

function isClosed(fingerprint: Fingerprint): boolean {
  return fingerprint.fingerprint !== RUNNING
}

/**
 * True if `other` casts doubt on `stored`: it is at the same offset or later, and its instance ran
 * beside that of `stored`, and did not open after it.
 */
function contests(other: ListedFingerprint, stored: ListedFingerprint): boolean {
  const ranBeside = (other.listed?.checkedEnd ?? 0) <= (stored.listed?.at ?? 0)
  return ranBeside && other.offset >= stored.offset
}

/**
 * True if the state differs from a fingerprint at its offset. False if they agree, if the
 * fingerprint is of another place in the log, or if they cannot be compared.
 */
export function differsFrom(stored: Fingerprint, applied: CheckedState): boolean {
  if (stored.offset !== applied.end || stored.checksum === null) return false
  if (stored.lastRecord !== applied.lastRecord) return false
  return (checksumOrNull(applied) ?? stored.checksum) !== stored.checksum
}

export function quoted(fields: readonly string[]): string {
  return `the field${fields.length > 1 ? 's' : ''} '${fields.join(`', '`)}'`
}

function checksumOrNull({ rules, state }: CheckedState): number | null {
  const stored = rules.storedPartOf(state)
  return stored && checksumOf(stored)
}
