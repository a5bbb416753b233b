/** Calls the user's functions of one version. Whatever they throw becomes the cause of a LogError. */
import { LogError } from '../log/index.ts'
import type { LogErrorCode } from '../log/index.ts'
import type { RecordDraft } from '../records/index.ts'
import type { MachineVersion, SchemaResult, Serializer } from './contracts.ts'
import { deepCopy } from './encoding/deep-copy.ts'
import { findLoss } from './encoding/find-loss.ts'
import { decodeJsonState, JSON_BYTES_MAX, JsonStateWriter } from './encoding/json-state.ts'
import { jsonChanges } from './encoding/json-values.ts'
import { fieldsOf } from './fingerprint.ts'
import { changeRecordsOf } from './format.ts'
import type { Bytes } from './log/encoding.ts'

const ISSUES_SHOWN = 5
const ENCODE_STATE = 'encode the state (see stateFormat)'
/** Node reads a file of less than 2 GiB in one piece. The rest is room for headers. */
const CUSTOM_BYTES_MAX = 2 ** 31 - 2 ** 20

/** For rules that come with Highwater: tells which changes count although they name an earlier version. */
export const TAKES_EARLIER_CHANGE = Symbol('takes earlier change')
/** Likewise: gives the bytes of `stateFormat` as views on the state, which saves a copy. */
export const ENCODE_IN_PARTS = Symbol('encode in parts')

/** Marks the rules of a store. No deploy changes them, so they have no fields and no checksum. */
export const STORE_RULES = Symbol.for('highwater.store.rules')

export interface StoreRules {
  readonly mayCreate: boolean
  /** The bytes of `stateFormat`, a step at a time. */
  chunksOf(state: object): Iterable<Buffer>
}

export type AnyVersion = MachineVersion<object, unknown, unknown> & {
  readonly [TAKES_EARLIER_CHANGE]?: (bytes: Buffer | null) => boolean
  readonly [ENCODE_IN_PARTS]?: (state: object) => Buffer[]
  readonly [STORE_RULES]?: StoreRules
}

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

interface EncodedState {
  /** A custom format's part may be a view on the state. */
  readonly parts: Buffer[]
  /** The first thing that a decoded copy lacks, such as "the Cart at carts.7"; null if none. */
  readonly loss: string | null
}

export class Rules {
  readonly version: number
  /** Those of the initial state. */
  readonly fields: readonly string[]
  /** What the initial state has lost by being encoded and decoded. */
  readonly initialLoss: string | null
  readonly stateBytesMax: number
  /**
   * If false, the last state that is decoded must be the live one. Highwater 0.3 decoded no other, so
   * the `decode` of a program without a version may keep references into its result, such as an index.
   */
  readonly mayDecodeCopies: boolean
  /** True if `decode` is the program's, and so may have side effects. */
  readonly hasOwnDecode: boolean
  /** True if the version before has the same `migrate`. */
  readonly sharesMigrate: boolean
  /** True if the version before has a schema, and this one does not name the option. */
  readonly dropsSchema: boolean
  readonly #path: string
  readonly #options: AnyVersion
  readonly #changeFormat: Serializer<unknown>
  readonly #recordOf: (value: Buffer) => RecordDraft
  readonly #initial: Buffer
  #decodedInitial: object | null = null

  /** Throws LogError INVALID. An unsuitable `stateFormat` fails now, and not at the first snapshot. */
  constructor(path: string, options: AnyVersion, namesVersion: boolean) {
    this.version = options.version ?? 1
    this.hasOwnDecode = !hasBuiltInDecode(options)
    this.mayDecodeCopies = namesVersion || !this.hasOwnDecode
    this.sharesMigrate =
      options.migrate !== undefined && options.migrate === options.previous?.migrate
    this.dropsSchema = !('schema' in options) && options.previous?.schema !== undefined
    this.#path = path
    this.#options = options
    this.#changeFormat = options.changeFormat ?? jsonChanges()
    this.stateBytesMax = options.stateFormat === undefined ? JSON_BYTES_MAX : CUSTOM_BYTES_MAX
    this.#recordOf = changeRecordsOf(this.version)
    const create = (): object => requireObject(options.initial())
    const initial = this.#call('INVALID', 'create the initial state', create)
    this.#initial = this.encodeState(initial)
    const copy = this.initial()
    this.initialLoss = allSteps(findLoss(initial, copy))
    this.fields = options[STORE_RULES] ? [] : fieldsOf(copy)
    if (!this.mayDecodeCopies) this.#decodedInitial = copy
  }

  initial(): object {
    const decoded = this.#decodedInitial
    this.#decodedInitial = null
    return decoded ?? this.#decodeState('INVALID', 'the initial state', Buffer.from(this.#initial))
  }

  encodeState(state: object): Buffer {
    return Buffer.concat(allSteps(this.encodeInSteps(state, false)).parts)
  }

  /**
   * Yields between steps, in which nothing may be applied. Throws LogError INVALID or TOO_LARGE.
   *
   * @param checksFormat compares the result with the state. For that it decodes a custom format's bytes
   */
  *encodeInSteps(state: object, checksFormat: boolean): Generator<void, EncodedState> {
    const { stateFormat, [ENCODE_IN_PARTS]: encodeInParts, [STORE_RULES]: store } = this.#options
    if (store !== undefined) return yield* this.#encodeChunks(store.chunksOf(state))
    if (encodeInParts !== undefined) return { parts: encodeInParts(state), loss: null }
    if (stateFormat === undefined) return yield* this.#encodeJson(state, checksFormat)
    const encoded = this.#call('INVALID', ENCODE_STATE, () => toBuffer(stateFormat.encode(state)))
    this.#checkSize(encoded.length)
    if (!checksFormat || !this.mayDecodeCopies) return { parts: [encoded], loss: null }
    // The format may reuse its buffer between the steps, and the copy may keep its bytes.
    const parts = [Buffer.from(encoded)]
    const copy = this.#decodeState('INVALID', 'the new snapshot', Buffer.from(encoded))
    return { parts, loss: yield* findLoss(state, copy) }
  }

  decodeState(bytes: Buffer): object {
    try {
      return this.#decodeState('FAILED', 'the snapshot', bytes)
    } catch (error) {
      throw withStep(error, formatStep('stateFormat'))
    }
  }

  /** The state as a snapshot would restore it, or as it is if none can. It shares no data with `state`. */
  copyState(state: object): object {
    try {
      return this.#restoredCopy(state)
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      return this.#call('INVALID', 'copy the state', () => deepCopy(state))
    }
  }

  /**
   * Without what a snapshot leaves out, such as a cache. The default format leaves out nothing. Null
   * if that is unknown. A state that cannot be encoded is reported when a snapshot is due.
   */
  storedPartOf(state: object): object | null {
    if (this.#options.stateFormat === undefined) return state
    if (this.#options[STORE_RULES]) return null
    try {
      return this.mayDecodeCopies ? this.#restoredCopy(state) : null
    } catch (error) {
      if (error instanceof LogError) return null
      throw error
    }
  }

  /** Takes the state of the previous version, and may change it. Throws LogError INVALID. */
  migrate(state: object): object {
    const options = this.#options
    const migrate = (): object => {
      const migrated = options.migrate === undefined ? state : options.migrate(state)
      if (migrated instanceof Promise) throw new TypeError('migrate returned a promise')
      return requireObject(migrated)
    }
    const migrated = this.#call('INVALID', `migrate the state to version ${this.version}`, migrate)
    try {
      return this.#restoredCopy(migrated)
    } catch (error) {
      throw withStep(error, `Mend that in the migrate of version ${this.version}`)
    }
  }

  /**
   * {@link migrate} for an upgrade that is not stored yet. `{ ...v2, version: 3 }` copies the `migrate`
   * of version 2, which would convert values a second time. Released programs may share one on purpose,
   * as to recompute a total, so only one whose every run changes a value is refused.
   */
  tryMigrate(state: object): object {
    const migrated = this.migrate(state)
    const changed = this.sharesMigrate ? this.#changedBySecondRun(migrated) : null
    if (changed === null) return migrated
    const message = `Cannot upgrade ${this.#path}: version ${this.version} has the same migrate as version ${this.#options.previous?.version}, which would change ${changed} again. Give version ${this.version} migrate: undefined. If you mean to repeat it, give it its own function`
    throw new LogError('INVALID', message)
  }

  /** Returns a refusal as LogError INVALID, and a promise only if the schema does. */
  encodeChange(change: unknown): EncodedChange | LogError | Promise<EncodedChange | LogError> {
    const { schema } = this.#options
    if (schema === undefined) return this.#encodeChange(change)
    const refuse = (error: unknown) => this.#error('INVALID', 'check a change (see schema)', error)
    try {
      const result = schema['~standard'].validate(change)
      if (!('then' in result)) return this.#encodeChecked(result)
      return Promise.resolve(result)
        .then((checked) => this.#encodeChecked(checked))
        .catch(refuse)
    } catch (error) {
      return refuse(error)
    }
  }

  decodeChange(bytes: Buffer | null, offset: number): unknown {
    try {
      // A custom format gets a copy: the bytes are a view on a large read buffer, which a state
      // that references them would keep alive.
      const isCopied = bytes === null || this.#options.changeFormat !== undefined
      return this.#changeFormat.decode(isCopied ? Buffer.from(bytes ?? []) : bytes)
    } catch (error) {
      const failure = this.#error('FAILED', `decode the change at offset ${offset}`, error)
      throw withStep(failure, formatStep('changeFormat'))
    }
  }

  takesEarlier({ value }: { readonly value: Buffer | null }): boolean {
    return this.#options[TAKES_EARLIER_CHANGE]?.(value) ?? false
  }

  apply(state: object, change: unknown, offset: number): unknown {
    try {
      const result = this.#options.apply(state, change, offset)
      if (result instanceof Promise) throw new TypeError('apply returned a promise')
      return result
    } catch (error) {
      throw this.#error('FAILED', `apply the stored change at offset ${offset}`, error)
    }
  }

  *#encodeChunks(chunks: Iterable<Buffer>): Generator<void, EncodedState> {
    const parts: Buffer[] = []
    let sizeBytes = 0
    for (const chunk of chunks) {
      parts.push(chunk)
      this.#checkSize((sizeBytes += chunk.length))
      yield
    }
    return { parts, loss: null }
  }

  /** If the program changes the state between the steps, it begins again, and does not yield. */
  *#encodeJson(state: object, mayChange: boolean): Generator<void, EncodedState> {
    const writer = this.#call('INVALID', ENCODE_STATE, () => new JsonStateWriter(state))
    let refusal: LogError | null = null
    try {
      while (this.#call('INVALID', ENCODE_STATE, () => writer.step())) {
        this.#checkSize(writer.sizeBytes)
        yield
      }
    } catch (error) {
      // An object that has moved looks like a shared one.
      refusal = error as LogError
    }
    if (mayChange && (yield* writer.hasChanged())) return allSteps(this.#encodeJson(state, false))
    if (refusal !== null) throw refusal
    const parts = writer.finish()
    this.#checkSize(writer.sizeBytes)
    return { parts, loss: writer.loss }
  }

  #changedBySecondRun(migrated: object): string | null {
    try {
      return allSteps(findLoss(migrated, this.migrate(this.copyState(migrated))))
    } catch (error) {
      // It tells the versions apart, as by a number in the state, and knows no further step.
      if (error instanceof LogError) return null
      throw error
    }
  }

  #restoredCopy(state: object): object {
    return this.#decodeState('INVALID', 'the state', this.encodeState(state))
  }

  #encodeChecked({ value, issues }: SchemaResult): EncodedChange | LogError {
    if (!issues) return this.#encodeChange(value)
    const reasons = [...issues].slice(0, ISSUES_SHOWN).map(({ message, path = [] }) => {
      const keys = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step))
      return keys.length === 0 ? message : `${keys.join('.')}: ${message}`
    })
    const message = `Cannot commit to ${this.#path}: the change does not match the schema of version ${this.version}. ${reasons.join('; ')}`
    return new LogError('INVALID', message, { issues })
  }

  #encodeChange(change: unknown): EncodedChange | LogError {
    try {
      const encoded = this.#changeFormat.encode(change)
      // The commit may have to wait, while the format reuses its buffer.
      const bytes =
        typeof encoded === 'string' ? Buffer.from(encoded) : Buffer.from(toBuffer(encoded))
      const isJson = this.#options.changeFormat === undefined
      return {
        version: this.version,
        record: this.#recordOf(bytes),
        bytes,
        unparsed: isJson ? (encoded as string) : null,
        copy: isJson ? null : this.#changeFormat.decode(Buffer.from(bytes)),
      }
    } catch (error) {
      return this.#error('INVALID', 'encode a change (see changeFormat)', error)
    }
  }

  #decodeState(code: LogErrorCode, what: string, bytes: Buffer): object {
    const format = this.#options.stateFormat ?? { decode: decodeJsonState }
    return this.#call(code, `decode ${what}`, () => requireObject(format.decode(bytes)))
  }

  #checkSize(sizeBytes: number): void {
    if (sizeBytes <= this.stateBytesMax) return
    const reason = `it has more than ${this.stateBytesMax} bytes, and could not be loaded again`
    throw new LogError('TOO_LARGE', `Cannot ${ENCODE_STATE} in ${this.#path}: ${reason}`)
  }

  #call<T>(code: LogErrorCode, action: string, work: () => T): T {
    try {
      return work()
    } catch (error) {
      throw this.#error(code, action, error)
    }
  }

  #error(code: LogErrorCode, action: string, cause: unknown): LogError {
    const reason = cause instanceof Error ? cause.message : String(cause)
    return new LogError(code, `Cannot ${action} in ${this.#path}: ${reason}`, cause)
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

/** These functions are known to keep no reference to their result. */
function hasBuiltInDecode(options: {
  readonly stateFormat?: { readonly decode: unknown }
}): boolean {
  const decode = options.stateFormat?.decode ?? JSON.parse
  if (decode === JSON.parse) return true
  // The name comes first, so that other programs do not load the module.
  const { name } = decode as () => unknown
  return name === 'deserialize' && decode === process.getBuiltinModule('node:v8').deserialize
}

function allSteps<T>(steps: Iterator<void, T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

function requireObject(state: unknown): object {
  if (typeof state === 'object' && state !== null) return state
  throw new TypeError(`the state is ${String(state)}, need an object that apply can change`)
}

/** Encodes a string as UTF-8, or wraps a Uint8Array without copying it. */
function toBuffer(bytes: Bytes): Buffer {
  if (typeof bytes === 'string') return Buffer.from(bytes)
  if (bytes instanceof Uint8Array) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  throw new TypeError(`encode returned ${typeof bytes}, need a string or a Uint8Array`)
}
