/**
 * Applies a log's records to a state machine's state. This is the only place where a state changes:
 * the embedded, the read-only and the replicated machine each pass their records to an
 * `AppliedState`.
 *
 * The log alone determines whether a record is applied or ignored, so all programs agree. An
 * upgrade record is applied only if it was stored at the offset that its writer expected. A change
 * is applied only if it was written for the version that the log has at the change's offset.
 */
import { assert, crc32c } from '#foundation/base'
import { LogError } from '#storage/log'
import type { MachineDefinition } from './definition.ts'
import type { ReadSnapshot } from './encoding/snapshot-data.ts'
import type { ReceivedSnapshot } from './encoding/snapshot-decoder.ts'
import { missingFields } from './fingerprint.ts'
import { upgradeOf, versionAt, versionOf } from './format.ts'
import type { Upgrade } from './format.ts'
import type { LogRecord } from './log/records.ts'
import { ReducerCheck } from './reducer-check.ts'
import { quoted } from './rule-check.ts'
import type { CheckedState, RuleCheck } from './rule-check.ts'
import { copyOf } from './rules.ts'
import type { EncodedChange, Rules } from './rules.ts'

/** Stands for the result of a record that `apply` has not seen. */
export const NOT_APPLIED = Symbol('not applied')

/**
 * The methods throw LogError. If a method that changes the state throws, the state may be half
 * modified.
 */
export class AppliedState implements CheckedState {
  readonly definition: MachineDefinition
  /** The state includes exactly the records below this offset. */
  end = 0
  version = 1
  /**
   * The upgrades below {@link end}. If the state has failed at an upgrade, that one is listed too.
   */
  upgrades: readonly Upgrade[] = []
  /** The newest snapshot that is known to be stored. With a streamed format, its size is an estimate. */
  lastSnapshot = { offset: 0, sizeBytes: 0 }
  /** The size of the snapshot before that one; 0 if unknown. */
  earlierSnapshotBytes = 0
  /** The leader epoch of the last record; -1 if unknown, as in an embedded log. */
  lastEpoch = -1
  /**
   * Compares the state with stored fingerprints. The machine sets it before the replay, if at all.
   */
  check: RuleCheck | null = null
  /** Both are null until they are needed, because the program may have dropped version 1. */
  #rules: Rules | null = null
  #state: object | null = null
  #lastValue: Buffer | null = null
  /** Null unless this instance has seen the state with which the program's version began. */
  #reducerCheck: ReducerCheck | null = null

  constructor(definition: MachineDefinition) {
    this.definition = definition
  }

  get rules(): Rules {
    return (this.#rules ??= this.definition.rulesOf(
      this.version,
      `the record at offset ${this.end}`,
    ))
  }

  get state(): object {
    return this.#state ?? this.#adopt(this.rules, this.rules.initial())
  }

  /** An estimate of the size of the state's snapshot. Null unless its format is streamed. */
  get stateBytes(): number | null {
    return this.rules.streamedFormat?.sizeOf(this.state) ?? null
  }

  get lastRecord(): string {
    return `${this.lastEpoch}:${crc32c(this.#lastValue ?? Buffer.alloc(0))}`
  }

  /** The version that opening gives the log. An empty log needs one that the program has. */
  get versionAtOpening(): number {
    const { autoUpgrade, version, versions, builtIn } = this.definition
    const oldest = versions[0]?.version ?? 1
    // No older program waits for a new log of a built-in machine.
    if (autoUpgrade || (builtIn !== null && this.version < oldest)) return version
    return Math.max(this.version, oldest)
  }

  /**
   * True from an upgrade until a snapshot after it is stored. Until then, a replay needs the rules
   * in `previous`.
   */
  get lacksSnapshot(): boolean {
    return versionAt(this.upgrades, this.lastSnapshot.offset) < this.version
  }

  /** Takes what `receiveSnapshot` has read. */
  load({ offset, data }: ReadSnapshot<ReceivedSnapshot>): void {
    assert(offset >= this.end, 'A state machine never goes back to an earlier state')
    const { upgrades, fields } = data.header()
    const isFirst = this.#state === null
    this.upgrades = upgrades
    const rules = this.definition.rulesOf(
      versionAt(upgrades, offset),
      `its snapshot at offset ${offset}`,
    )
    this.#adopt(rules, data.state(rules), offset === (upgrades.at(-1)?.offset ?? -1) + 1)
    this.end = offset
    this.noteSnapshot(offset, this.stateBytes ?? data.sizeBytes)
    if (isFirst) this.check?.afterSnapshot(this, fields)
  }

  /** Call it when a snapshot is stored. */
  noteSnapshot(offset: number, sizeBytes: number): void {
    if (offset > this.lastSnapshot.offset) this.earlierSnapshotBytes = this.lastSnapshot.sizeBytes
    if (offset >= this.lastSnapshot.offset) this.lastSnapshot = { offset, sizeBytes }
  }

  /**
   * Returns the result of `apply`, or {@link NOT_APPLIED}.
   *
   * @param own the change that this instance has committed at that offset, if there is one
   */
  applyRecord(record: LogRecord, own?: EncodedChange): unknown {
    const { offset, value } = record
    assert(offset === this.end, 'A state machine applies each record once, in order')
    const upgrade = upgradeOf(record)
    let result: unknown = NOT_APPLIED
    if (upgrade !== null) {
      if (upgrade.at === offset && upgrade.version > this.version) this.#upgrade(upgrade.version)
    } else if (this.#counts(record)) {
      const { rules, state } = this
      try {
        result = this.#apply(state, rules.decodeChange(value, offset, own))
      } catch (error) {
        throw withAdvice(error as LogError, offset)
      }
    }
    this.#advance(value)
    this.check?.afterRecord(this)
    return result
  }

  /** Decodes a record below {@link end}. Null if the record was not passed to `apply`. */
  changeOf(record: LogRecord): { readonly version: number; readonly change: unknown } | null {
    const { offset, value } = record
    const version = versionAt(this.upgrades, offset)
    if (upgradeOf(record) !== null || versionOf(record) !== version) return null
    if (this.definition.skip.has(offset)) return null
    const rules = this.definition.rulesOf(version, `the change at offset ${offset}`)
    return { version, change: rules.decodeChange(value, offset) }
  }

  /** For a log's only writer, which has just stored this change at {@link end}. */
  applyOwn(change: EncodedChange): unknown {
    assert(
      change.version === this.version,
      'A change is applied by the version for which it was written',
    )
    try {
      const result = this.#apply(this.state, copyOf(change))
      this.#advance(change.bytes)
      return result
    } catch (error) {
      throw withAdvice(error as LogError, this.end)
    }
  }

  /** The state that an upgrade would give now. It changes nothing. Throws LogError INVALID. */
  tryUpgrade(version: number): object {
    const target = this.definition.rulesOf(version, 'the upgrade')
    const missingError = this.definition.builtIn?.missingError
    if (this.end === 0 && missingError) throw missingError(this.definition.path)
    if (this.end === 0) return target.initial()
    const { rules, definition } = this
    const steps = this.#stepsTo(version)
    if (steps.length > 0 && steps.every((it) => it.sharesCode)) return this.state
    const state = steps.reduce((old, next) => next.tryMigrate(old), rules.copyState(this.state))
    const removed = missingFields(this.state, rules.fields)
    const missing = missingFields(state, target.fields).filter((it) => !removed.includes(it))
    if (missing.length === 0 || definition.acceptDifference) return state
    const message = `Cannot upgrade ${definition.path} to version ${version}: initial has ${quoted(missing)}, which the migrated state lacks. Correct migrate. Or pass acceptDifference: true, which adds no field`
    throw new LogError('INVALID', message)
  }

  #apply(state: object, change: unknown): unknown {
    const result = this.rules.apply(state, change, this.end)
    if (!this.#reducerCheck?.isNewState(result, change)) return result
    const message = `Cannot apply the stored change at offset ${this.end} in ${this.definition.path}: apply has returned a new state, and left the real one as it was. It must change the state in place. If that object is meant as the caller's result, wrap it: return { result }`
    throw new LogError('FAILED', message)
  }

  #counts(record: LogRecord): boolean {
    const { skip, path } = this.definition
    if (skip.size > 0 && skip.has(record.offset)) return false
    const version = versionOf(record)
    if (version <= this.version) return version === this.version || this.rules.takesEarlier(record)
    const message = `Cannot apply offset ${record.offset} of ${path}: the change has version ${version}, but no upgrade from version ${this.version} came before it`
    throw new LogError('CORRUPT', message)
  }

  #upgrade(version: number): void {
    const offset = this.end
    this.upgrades = [...this.upgrades, { version, offset }]
    const target = this.definition.rulesOf(version, `the upgrade at offset ${offset}`)
    if (offset === 0) return void this.#adopt(target, target.initial())
    const { state } = this
    try {
      const migrated = this.#stepsTo(version).reduce((old, next) => next.migrate(old), state)
      this.#adopt(target, migrated)
    } catch (error) {
      const { message, cause } = error as LogError
      const advice = `It succeeded when the upgrade was stored at offset ${offset}: run the migrate of that program`
      throw new LogError('FAILED', `${message}. ${advice}`, cause)
    }
  }

  #stepsTo(version: number): Rules[] {
    return this.definition.versions.filter(
      (rules) => rules.version > this.version && rules.version <= version,
    )
  }

  /** @param isFirst no change has been applied under these rules yet */
  #adopt(rules: Rules, state: object, isFirst = true): object {
    this.version = rules.version
    this.#rules = rules
    this.#reducerCheck = isFirst && !this.definition.builtIn ? new ReducerCheck(state) : null
    return (this.#state = state)
  }

  #advance(value: Buffer | null): void {
    this.end += 1
    this.#lastValue = value
  }
}

function withAdvice({ message, cause }: LogError, offset: number): LogError {
  const advice = `Correct the program. Or open it with the option skip: [${offset}], which drops this change for good, even if it was confirmed`
  return new LogError('FAILED', `${message}. ${advice}`, cause)
}
