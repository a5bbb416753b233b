/**
 * Runs the code of one version of a state machine. Whatever that code throws becomes the cause of a
 * LogError. Highwater's own machines use this class directly. A program's machine uses the subclass
 * `GuardedRules`.
 */
import type { RecordDraft } from '#kafka/records'
import { LogError } from '#storage/log'
import type { LogErrorCode } from '#storage/log'
import type { StreamedFormat, VersionCode, WholeFormat } from './built-in.ts'
import { deepCopy } from './encoding/deep-copy.ts'
import { changeRecordsOf } from './format.ts'
import type { Bytes } from './log/encoding.ts'

export const ENCODE_STATE = 'encode the state (see stateFormat)'
export const ENCODE_CHANGE = 'encode a change (see changeFormat)'
/** Node reads a file of less than 2 GiB in one piece. The rest is room for headers. */
export const STATE_BYTES_MAX = 2 ** 31 - 2 ** 20

export interface EncodedChange {
  readonly version: number
  readonly record: RecordDraft
  /** The record's value. */
  readonly bytes: Buffer
  /** Only for {@link copyOf}: the text of the default format until it is parsed, and its result. */
  unparsed: string | null
  copy: unknown
}

/**
 * The change as a replay will see it, so the caller may continue to modify its own object. A custom
 * format has decoded it already, so that a change that cannot be decoded never enters the log. The
 * default format cannot fail at its own text, which may therefore be parsed later, or never.
 */
export function copyOf(change: EncodedChange): unknown {
  // JSON escapes lone surrogates, so its text survives UTF-8 unchanged.
  if (change.unparsed !== null) change.copy = JSON.parse(change.unparsed)
  change.unparsed = null
  return change.copy
}

export interface EncodedState {
  /** A custom format's part may be a view on the state. */
  readonly parts: Buffer[]
  /** The first thing that the format has left out, such as "the Map at cache"; null if none. */
  readonly leftOut: string | null
}

export class Rules {
  readonly version: number
  /** The names of the initial state's fields, as far as snapshots and fingerprints list them. */
  readonly fields: readonly string[] = []
  readonly stateBytesMax: number = STATE_BYTES_MAX
  /** True if a program's own format may keep instances of classes in the state. */
  readonly mayHoldInstances: boolean = false
  /** See {@link VersionCode.sharesCode}. */
  readonly sharesCode: boolean
  /** Null if a snapshot is encoded and decoded as a whole. */
  readonly streamedFormat: StreamedFormat<object> | null
  protected readonly wholeFormat: WholeFormat<object>
  protected readonly path: string
  protected readonly recordOf: (value: Buffer) => RecordDraft
  protected readonly code: VersionCode

  constructor(path: string, code: VersionCode) {
    this.version = code.version
    this.sharesCode = code.sharesCode ?? false
    this.path = path
    this.recordOf = changeRecordsOf(code.version)
    this.code = code
    const format = code.stateFormat
    this.streamedFormat = 'freeze' in format ? format : null
    this.wholeFormat = 'freeze' in format ? asWholeFormat(format) : format
  }

  /** The initial state, as a snapshot would restore it. */
  initial(): object {
    return this.restoredCopy(this.code.initial())
  }

  encodeState(state: object, isChecked = false): Buffer {
    return Buffer.concat(allSteps(this.encodeInSteps(state, isChecked)).parts)
  }

  /**
   * Yields between steps, in which nothing may be applied. Throws LogError INVALID or TOO_LARGE.
   *
   * @param _isChecked refuse the state if a program's format loses a part of it
   */
  *encodeInSteps(state: object, _isChecked: boolean): Generator<void, EncodedState> {
    const encoded = this.wholeFormat.encode(state)
    const parts: Buffer[] = []
    let sizeBytes = 0
    for (const part of encoded) {
      parts.push(part)
      this.checkSize((sizeBytes += part.length))
      // The parts of an array are ready, so there is no work to spread over the turns.
      if (!Array.isArray(encoded)) yield
    }
    return { parts, leftOut: null }
  }

  decodeState(bytes: Buffer): object {
    return this.decodeStateBy(() => this.wholeFormat.decode(bytes))
  }

  /** Gives the errors of `decode` the wording of {@link decodeState}. */
  decodeStateBy(decode: () => object): object {
    try {
      return this.call('FAILED', 'decode the snapshot', decode)
    } catch (error) {
      throw withStep(error, formatStep('stateFormat'))
    }
  }

  /** The state as a snapshot would restore it, or as it is if none can. It shares no data with `state`. */
  copyState(state: object): object {
    try {
      return this.restoredCopy(state, true)
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      return this.call('INVALID', 'copy the state', () => deepCopy(state))
    }
  }

  /** The part of the state that a fingerprint's checksum covers, or null if it gets no checksum. */
  storedPartOf(_state: object): object | null {
    return null
  }

  /** Takes the state of the previous version, and may change it. Throws LogError INVALID. */
  migrate(state: object, isChecked = false): object {
    if (this.sharesCode) return state
    const migrate = (): object => this.code.migrate?.(state as never) ?? state
    const migrated = this.call('INVALID', `migrate the state to version ${this.version}`, migrate)
    try {
      return this.restoredCopy(migrated, isChecked)
    } catch (error) {
      throw withStep(error, `Fix that in the migrate of version ${this.version}`)
    }
  }

  /** {@link migrate} for an upgrade that is not stored yet, and so can still be refused. */
  tryMigrate(state: object): object {
    return this.migrate(state, true)
  }

  /** Returns a refusal as LogError INVALID, and a promise only if a program's schema does. */
  encodeChange(change: unknown): EncodedChange | LogError | Promise<EncodedChange | LogError> {
    const { changeFormat, reusesChanges } = this.code
    try {
      const bytes = toBuffer(changeFormat.encode(change))
      const copy = reusesChanges ? change : changeFormat.decode(bytes)
      return { version: this.version, record: this.recordOf(bytes), bytes, unparsed: null, copy }
    } catch (error) {
      return this.error('INVALID', ENCODE_CHANGE, error)
    }
  }

  /** With {@link sharesCode}: the change that the version before has encoded, for this version. */
  adoptChange(change: EncodedChange): EncodedChange {
    return { ...change, version: this.version, record: this.recordOf(change.bytes) }
  }

  /** @param own the change that this instance has committed at that offset, if there is one */
  decodeChange(bytes: Buffer | null, offset: number, own?: EncodedChange): unknown {
    // The log decides what is applied, even if a broker has acknowledged another record there.
    if (own && this.code.reusesChanges && bytes?.equals(own.bytes)) return own.copy
    try {
      return this.code.changeFormat.decode(bytes ?? Buffer.alloc(0))
    } catch (error) {
      const failure = this.error('FAILED', `decode the change at offset ${offset}`, error)
      throw withStep(failure, formatStep('changeFormat'))
    }
  }

  takesEarlier({ value }: { readonly value: Buffer | null }): boolean {
    return this.code.takesEarlierChange?.(value) ?? false
  }

  apply(state: object, change: unknown, offset: number): unknown {
    try {
      return this.code.apply(state, change, offset)
    } catch (error) {
      throw this.error('FAILED', `apply the stored change at offset ${offset}`, error)
    }
  }

  protected restoredCopy(state: object, isChecked = false): object {
    return this.decode('INVALID', 'the state', this.encodeState(state, isChecked))
  }

  protected decode(code: LogErrorCode, what: string, bytes: Buffer): object {
    return this.call(code, `decode ${what}`, () => this.wholeFormat.decode(bytes))
  }

  /** Throws LogError TOO_LARGE. */
  checkSize(sizeBytes: number): void {
    if (sizeBytes <= this.stateBytesMax) return
    const reason = `it has more than ${this.stateBytesMax} bytes, and could not be loaded again`
    throw new LogError('TOO_LARGE', `Cannot ${ENCODE_STATE} in ${this.path}: ${reason}`)
  }

  protected call<T>(code: LogErrorCode, action: string, work: () => T): T {
    try {
      return work()
    } catch (error) {
      throw this.error(code, action, error)
    }
  }

  protected error(code: LogErrorCode, action: string, cause: unknown): LogError {
    const reason = cause instanceof Error ? cause.message : String(cause)
    return new LogError(code, `Cannot ${action} in ${this.path}: ${reason}`, cause)
  }
}

/** For the small states that are copied at an opening, such as the initial one. */
function asWholeFormat(format: StreamedFormat<object>): WholeFormat<object> {
  return {
    *encode(state) {
      const frozen = format.freeze(state)
      try {
        yield* frozen.parts()
      } finally {
        frozen.release()
      }
    },
    decode(bytes) {
      const decoder = format.decoder()
      decoder.write(bytes)
      return decoder.end()
    },
  }
}

/** Adds to a LogError what the user can do about it. */
export function withStep(error: unknown, step: string): unknown {
  if (!(error instanceof LogError)) return error
  return new LogError(error.code, `${error.message.replace(/\.$/, '')}. ${step}`, error.cause)
}

function formatStep(name: string): string {
  return `If ${name} has changed, put the old one back, and give the new one to a new version`
}

export function allSteps<T>(steps: Iterator<void, T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** Encodes a string as UTF-8, or wraps a Uint8Array without copying it. */
export function toBuffer(bytes: Bytes): Buffer {
  if (typeof bytes === 'string') return Buffer.from(bytes)
  if (bytes instanceof Uint8Array) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  throw new TypeError(`encode returned ${typeof bytes}, need a string or a Uint8Array`)
}
