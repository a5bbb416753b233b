/**
 * Runs a program's rules: extends {@link Rules} with checks for mistakes in the program's
 * functions. `GuardedRules` checks what those functions return, copies the bytes that a format
 * might reuse or keep, decodes each change and snapshot before it is stored, and validates changes
 * against the schema.
 */
import { present } from '#foundation/base'
import { LogError } from '#storage/log'
import type { VersionCode } from './built-in.ts'
import type { MachineVersion, SchemaResult } from './contracts.ts'
import { findLoss } from './encoding/find-loss.ts'
import type { EncodingLoss } from './encoding/find-loss.ts'
import { decodeJsonState, JSON_BYTES_MAX, JsonStateWriter } from './encoding/json-state.ts'
import { jsonChanges } from './encoding/json-values.ts'
import { fieldsOf } from './fingerprint.ts'
import { allSteps, ENCODE_CHANGE, ENCODE_STATE, Rules, STATE_BYTES_MAX, toBuffer } from './rules.ts'
import type { EncodedChange, EncodedState } from './rules.ts'

const ISSUES_SHOWN = 5

export type AnyVersion = MachineVersion<object, unknown, unknown>

interface Encoding {
  readonly parts: Buffer[]
  readonly loss: EncodingLoss | null
}

export class GuardedRules extends Rules {
  override readonly fields: readonly string[]
  override readonly stateBytesMax: number
  override readonly mayHoldInstances: boolean
  readonly #options: AnyVersion
  readonly #initial: Buffer

  /**
   * Throws LogError INVALID. An unsuitable `stateFormat` fails now, and not at the first snapshot.
   *
   * @param isNewest an earlier version may lose a part of its initial state: it must stay as it has run
   */
  constructor(path: string, options: AnyVersion, isNewest: boolean) {
    super(path, guardedCodeOf(options))
    this.#options = options
    this.mayHoldInstances = options.stateFormat !== undefined
    this.stateBytesMax = options.stateFormat === undefined ? JSON_BYTES_MAX : STATE_BYTES_MAX
    const initial = this.call('INVALID', 'create the initial state', () => this.code.initial())
    this.#initial = this.encodeState(initial, isNewest)
    this.fields = fieldsOf(this.initial())
  }

  override initial(): object {
    return this.decode('INVALID', 'the initial state', Buffer.from(this.#initial))
  }

  /** To check a custom format, it decodes the bytes, and compares the result with the state. */
  override *encodeInSteps(state: object, isChecked: boolean): Generator<void, EncodedState> {
    const { parts, loss } = yield* this.#options.stateFormat === undefined
      ? this.#encodeJson(state, isChecked)
      : this.#encodeCustom(state, isChecked)
    if (!isChecked || !loss?.isRefused) return { parts, leftOut: loss?.what ?? null }
    const advice = this.mayHoldInstances ? '. If that is a cache, keep it in a private field' : ''
    throw this.error('INVALID', ENCODE_STATE, `the format does not keep ${loss.what}${advice}`)
  }

  /**
   * Without what a snapshot leaves out, such as a cache. The default format leaves out nothing. Null
   * if that is unknown. A state that cannot be encoded is reported when a snapshot is due.
   */
  override storedPartOf(state: object): object | null {
    if (this.#options.stateFormat === undefined) return state
    try {
      return this.restoredCopy(state)
    } catch (error) {
      if (error instanceof LogError) return null
      throw error
    }
  }

  /** `{ ...v2, version: 3 }` copies the `migrate` of version 2, which would convert values a second time. */
  override tryMigrate(state: object): object {
    const { migrate, previous } = this.#options
    if (migrate === undefined || migrate !== previous?.migrate) return super.tryMigrate(state)
    const message = `Cannot upgrade ${this.path}: version ${this.version} has the same migrate as version ${previous.version}, which would run again. Give version ${this.version} migrate: undefined. If you mean to repeat it, give it its own function`
    throw new LogError('INVALID', message)
  }

  override encodeChange(
    change: unknown,
  ): EncodedChange | LogError | Promise<EncodedChange | LogError> {
    const { schema } = this.#options
    if (schema === undefined) return this.#encodeChange(change)
    const refuse = (error: unknown) => this.error('INVALID', 'check a change (see schema)', error)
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

  *#encodeCustom(state: object, isChecked: boolean): Generator<void, Encoding> {
    const [encoded = Buffer.of()] = this.call('INVALID', ENCODE_STATE, () =>
      this.wholeFormat.encode(state),
    )
    this.checkSize(encoded.length)
    if (!isChecked) return { parts: [encoded], loss: null }
    // The format may reuse its buffer between the steps, and the copy may keep its bytes.
    const parts = [Buffer.from(encoded)]
    const copy = this.decode('INVALID', 'the new snapshot', Buffer.from(encoded))
    return { parts, loss: yield* findLoss(state, copy) }
  }

  /** If the program changes the state between the steps, it begins again, and does not yield. */
  *#encodeJson(state: object, mayChange: boolean): Generator<void, Encoding> {
    const writer = this.call('INVALID', ENCODE_STATE, () => new JsonStateWriter(state))
    let refusal: LogError | null = null
    try {
      while (this.call('INVALID', ENCODE_STATE, () => writer.step())) {
        this.checkSize(writer.sizeBytes)
        yield
      }
    } catch (error) {
      // An object that has moved looks like a shared one.
      refusal = error as LogError
    }
    if (mayChange && (yield* writer.hasChanged())) return allSteps(this.#encodeJson(state, false))
    if (refusal !== null) throw refusal
    const parts = writer.finish()
    this.checkSize(writer.sizeBytes)
    return { parts, loss: writer.loss }
  }

  #encodeChecked({ value, issues }: SchemaResult): EncodedChange | LogError {
    if (!issues) return this.#encodeChange(value)
    const reasons = [...issues].slice(0, ISSUES_SHOWN).map(({ message, path = [] }) => {
      const keys = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step))
      return keys.length === 0 ? message : `${keys.join('.')}: ${message}`
    })
    const message = `Cannot commit to ${this.path}: the change does not match the schema of version ${this.version}. ${reasons.join('; ')}`
    return new LogError('INVALID', message, { issues })
  }

  #encodeChange(change: unknown): EncodedChange | LogError {
    try {
      const encoded = this.code.changeFormat.encode(change)
      // The commit may have to wait, while the format reuses its buffer.
      const bytes =
        typeof encoded === 'string' ? Buffer.from(encoded) : Buffer.from(toBuffer(encoded))
      const isJson = this.#options.changeFormat === undefined
      return {
        version: this.version,
        record: this.recordOf(bytes),
        bytes,
        unparsed: isJson ? (encoded as string) : null,
        copy: isJson ? null : this.code.changeFormat.decode(bytes),
      }
    } catch (error) {
      return this.error('INVALID', ENCODE_CHANGE, error)
    }
  }
}

/** The program's functions, with their results checked, and the default formats filled in. */
function guardedCodeOf(options: AnyVersion): VersionCode {
  const { stateFormat } = options
  const changeFormat = options.changeFormat ?? jsonChanges()
  const hasOwnChangeFormat = options.changeFormat !== undefined
  return {
    version: options.version ?? 1,
    initial: () => requireObject(options.initial()),
    apply: (state, change, offset) => refusePromise('apply', options.apply(state, change, offset)),
    migrate: (state) =>
      options.migrate ? requireObject(refusePromise('migrate', options.migrate(state))) : state,
    // A custom format gets a copy: the bytes are a view on a large read buffer, which a state that
    // references them would keep alive.
    changeFormat: {
      encode: (change) => changeFormat.encode(change),
      decode: (bytes) => changeFormat.decode(hasOwnChangeFormat ? Buffer.from(bytes) : bytes),
    },
    stateFormat: {
      encode: (state) => [toBuffer(present(stateFormat, 'JSON is encoded in steps').encode(state))],
      decode: (bytes) =>
        requireObject(stateFormat ? stateFormat.decode(bytes) : decodeJsonState(bytes)),
    },
  }
}

function refusePromise<T>(name: string, result: T): T {
  if (result instanceof Promise) throw new TypeError(`${name} returned a promise`)
  return result
}

function requireObject(state: unknown): object {
  if (typeof state === 'object' && state !== null) return state
  throw new TypeError(`the state is ${String(state)}, need an object that apply can change`)
}
