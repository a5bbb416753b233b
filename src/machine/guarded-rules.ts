/**
 * The rules of a program: {@link Rules}, and the guards against mistakes in the program's functions.
 * They check what those functions return, copy the bytes that a format might reuse or keep, decode
 * each change and snapshot before it is stored, and validate changes against the schema.
 */
import { present } from '../base/index.ts'
import { LogError } from '../log/index.ts'
import type { VersionCode } from './built-in.ts'
import type { MachineVersion, SchemaResult } from './contracts.ts'
import { findLoss } from './encoding/find-loss.ts'
import { decodeJsonState, JSON_BYTES_MAX, JsonStateWriter } from './encoding/json-state.ts'
import { jsonChanges } from './encoding/json-values.ts'
import { fieldsOf } from './fingerprint.ts'
import { allSteps, ENCODE_CHANGE, ENCODE_STATE, Rules, STATE_BYTES_MAX, toBuffer } from './rules.ts'
import type { EncodedChange, EncodedState } from './rules.ts'

const ISSUES_SHOWN = 5

export type AnyVersion = MachineVersion<object, unknown, unknown>

export class GuardedRules extends Rules {
  override readonly fields: readonly string[]
  override readonly initialLoss: string | null
  override readonly stateBytesMax: number
  override readonly mayDecodeCopies: boolean
  override readonly hasOwnDecode: boolean
  override readonly sharesMigrate: boolean
  override readonly dropsSchema: boolean
  readonly #options: AnyVersion
  readonly #initial: Buffer
  #decodedInitial: object | null = null

  /** Throws LogError INVALID. An unsuitable `stateFormat` fails now, and not at the first snapshot. */
  constructor(path: string, options: AnyVersion, namesVersion: boolean) {
    super(path, guardedCodeOf(options))
    this.hasOwnDecode = !hasBuiltInDecode(options)
    this.mayDecodeCopies = namesVersion || !this.hasOwnDecode
    this.sharesMigrate =
      options.migrate !== undefined && options.migrate === options.previous?.migrate
    this.dropsSchema = !('schema' in options) && options.previous?.schema !== undefined
    this.#options = options
    this.stateBytesMax = options.stateFormat === undefined ? JSON_BYTES_MAX : STATE_BYTES_MAX
    const initial = this.call('INVALID', 'create the initial state', () => this.code.initial())
    this.#initial = this.encodeState(initial)
    const copy = this.initial()
    this.initialLoss = allSteps(findLoss(initial, copy))
    this.fields = fieldsOf(copy)
    if (!this.mayDecodeCopies) this.#decodedInitial = copy
  }

  override initial(): object {
    const decoded = this.#decodedInitial
    this.#decodedInitial = null
    return decoded ?? this.decode('INVALID', 'the initial state', Buffer.from(this.#initial))
  }

  /** A snapshot is compared with the state. For that, the bytes of a custom format are decoded. */
  override *encodeInSteps(state: object, isSnapshot: boolean): Generator<void, EncodedState> {
    if (this.#options.stateFormat === undefined) return yield* this.#encodeJson(state, isSnapshot)
    const [encoded = Buffer.of()] = this.call('INVALID', ENCODE_STATE, () =>
      this.wholeFormat.encode(state),
    )
    this.checkSize(encoded.length)
    if (!isSnapshot || !this.mayDecodeCopies) return { parts: [encoded], loss: null }
    // The format may reuse its buffer between the steps, and the copy may keep its bytes.
    const parts = [Buffer.from(encoded)]
    const copy = this.decode('INVALID', 'the new snapshot', Buffer.from(encoded))
    return { parts, loss: yield* findLoss(state, copy) }
  }

  /**
   * Without what a snapshot leaves out, such as a cache. The default format leaves out nothing. Null
   * if that is unknown. A state that cannot be encoded is reported when a snapshot is due.
   */
  override storedPartOf(state: object): object | null {
    if (this.#options.stateFormat === undefined) return state
    try {
      return this.mayDecodeCopies ? this.restoredCopy(state) : null
    } catch (error) {
      if (error instanceof LogError) return null
      throw error
    }
  }

  /**
   * `{ ...v2, version: 3 }` copies the `migrate` of version 2, which would convert values a second time.
   * Released programs may share one on purpose, for example to recompute a total. So the upgrade is
   * refused only if one more run of that function would change a value again.
   */
  override tryMigrate(state: object): object {
    const migrated = this.migrate(state)
    const changed = this.sharesMigrate ? this.#changedBySecondRun(migrated) : null
    if (changed === null) return migrated
    const message = `Cannot upgrade ${this.path}: version ${this.version} has the same migrate as version ${this.#options.previous?.version}, which would change ${changed} again. Give version ${this.version} migrate: undefined. If you mean to repeat it, give it its own function`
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

  /** If the program changes the state between the steps, it begins again, and does not yield. */
  *#encodeJson(state: object, mayChange: boolean): Generator<void, EncodedState> {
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

  #changedBySecondRun(migrated: object): string | null {
    try {
      return allSteps(findLoss(migrated, this.migrate(this.copyState(migrated))))
    } catch (error) {
      // It tells the versions apart, as by a number in the state, and knows no further step.
      if (error instanceof LogError) return null
      throw error
    }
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
