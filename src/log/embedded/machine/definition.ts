/** Wraps the user-supplied parts of a state machine: `initial`, `apply` and the serializers. */
import { LogError } from '../../errors.ts'
import type { LogErrorCode } from '../../errors.ts'
import type { Bytes } from '../encoding.ts'
import { RECORD_DELETING_OPTIONS } from './contracts.ts'
import type { MachineOptions, Serializer } from './contracts.ts'

const DEFAULT_SNAPSHOT_BYTES = 4 * 1024 * 1024

/**
 * Validates and calls the functions that define a state machine. Whatever they throw becomes the
 * cause of a LogError.
 */
export class MachineDefinition<State extends object, Change, Result> {
  readonly snapshotBytes: number
  readonly #path: string
  readonly #options: MachineOptions<State, Change, Result>
  readonly #changeFormat: Serializer<Change>
  readonly #stateFormat: Serializer<State>

  /** Throws LogError INVALID. */
  constructor(path: string, options: MachineOptions<State, Change, Result>) {
    const problem = validateOptions(options ?? {})
    if (problem !== null) throw new LogError('INVALID', `Cannot open a state machine: ${problem}`)
    this.snapshotBytes = options.snapshotBytes ?? DEFAULT_SNAPSHOT_BYTES
    this.#path = path
    this.#options = options
    this.#changeFormat = options.changeFormat ?? losslessJson('allow')
    this.#stateFormat = options.stateFormat ?? losslessJson('reject')
  }

  /**
   * Creates the initial state. Round-trips it through `stateFormat`, so that an unsuitable
   * serializer fails now and not at the first snapshot.
   */
  initial(): State {
    const state = this.#callUserCode('INVALID', 'create the initial state', () =>
      requireObject(this.#options.initial()),
    )
    const bytes = this.encodeState(state)
    return this.#callUserCode('INVALID', 'decode the initial state', () => this.#decodeState(bytes))
  }

  encodeState(state: State): Buffer {
    const encode = (): Buffer => toBuffer(this.#stateFormat.encode(state))
    return this.#callUserCode('INVALID', 'encode the state (see stateFormat)', encode)
  }

  decodeSnapshot(bytes: Uint8Array): State {
    return this.#callUserCode('FAILED', 'decode the snapshot', () =>
      this.#decodeState(toBuffer(bytes)),
    )
  }

  /**
   * Returns the encoded change, and a copy decoded from those bytes, exactly as a replay will see
   * it. So a change that cannot be decoded never enters the log, and the caller may continue to
   * modify its own object.
   */
  encodeChange(change: Change): { readonly bytes: Buffer; readonly copy: Change } {
    return this.#callUserCode('INVALID', 'encode a change (see changeFormat)', () => {
      const bytes = toBuffer(this.#changeFormat.encode(change))
      return { bytes, copy: this.#changeFormat.decode(Buffer.from(bytes)) }
    })
  }

  decodeChange(bytes: Buffer | null, offset: number): Change {
    // Copy the bytes: they are a view on a large read buffer, which a state that references them
    // would keep alive.
    const decode = (): Change => this.#changeFormat.decode(Buffer.from(bytes ?? []))
    return this.#callUserCode('FAILED', `decode the change at offset ${offset}`, decode)
  }

  apply(state: State, change: Change, offset: number): Result {
    return this.#callUserCode('FAILED', `apply the stored change at offset ${offset}`, () => {
      const result = this.#options.apply(state, change, offset)
      if (result instanceof Promise) throw new TypeError('apply returned a promise')
      return result
    })
  }

  #decodeState(bytes: Buffer): State {
    return requireObject(this.#stateFormat.decode(bytes))
  }

  #callUserCode<T>(code: LogErrorCode, action: string, work: () => T): T {
    try {
      return work()
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error)
      throw new LogError(code, `Cannot ${action} in ${this.#path}: ${reason}`, error)
    }
  }
}

/**
 * Validates the options that `openLog` does not check. Returns the problem, or null if there is
 * none.
 */
function validateOptions(options: object): string | null {
  const optionsByName: Readonly<Record<string, unknown>> = { ...options }
  for (const name of ['initial', 'apply']) {
    const value = optionsByName[name]
    if (typeof value !== 'function') return `${name} is ${typeof value}, need a function`
    if (value.constructor.name === 'AsyncFunction')
      return `${name} is async, need a synchronous function`
  }
  for (const name of ['changeFormat', 'stateFormat']) {
    const format = optionsByName[name] as Partial<Serializer<unknown>> | null | undefined
    const isSerializer = typeof format?.encode === 'function' && typeof format.decode === 'function'
    if (format !== undefined && !isSerializer)
      return `${name} needs the functions encode and decode`
  }
  const { snapshotBytes = DEFAULT_SNAPSHOT_BYTES } = optionsByName
  if (typeof snapshotBytes !== 'number' || !(snapshotBytes >= 1)) {
    return `snapshotBytes is ${String(snapshotBytes)}, need a number of at least 1`
  }
  const forbiddenOption = RECORD_DELETING_OPTIONS.find((name) => optionsByName[name] !== undefined)
  if (forbiddenOption === undefined) return null
  return `${forbiddenOption} would remove changes that a replay needs. Snapshots are automatic: see snapshotBytes`
}

function requireObject<State>(state: State): State {
  if (typeof state === 'object' && state !== null) return state
  throw new TypeError(`the state is ${String(state)}, need an object that apply can change`)
}

/** Encodes a string as UTF-8, or wraps a Uint8Array without copying it. */
function toBuffer(bytes: Bytes): Buffer {
  if (typeof bytes === 'string') return Buffer.from(bytes)
  if (bytes instanceof Uint8Array) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  throw new TypeError(`encode returned ${typeof bytes}, need a string or a Uint8Array`)
}

/**
 * The default serializer for changes and snapshots: JSON that throws TypeError for a value that
 * would not survive a round trip. `JSON.stringify` alone turns a Map into `{}`, and nobody would
 * notice before the next startup. A property that is undefined counts as absent.
 *
 * @param onSharedObject how to treat an object that is referenced twice, which JSON decodes as two
 *   separate objects. `allow` allows that, and is safe for a change, because `apply` only ever sees
 *   the decoded copy. A state needs `reject`: a later change would be visible through both
 *   references before a restart, but through only one after it.
 */
function losslessJson<Value>(onSharedObject: 'allow' | 'reject'): Serializer<Value> {
  return {
    encode(value) {
      // Stringify first: it throws on cycles, on which `findNonJsonValue` could recurse forever.
      const text = JSON.stringify(value)
      const nonJson = findNonJsonValue(value, onSharedObject === 'reject' ? new Set() : null)
      if (nonJson === null) return text
      const location = nonJson.path.length === 0 ? '' : ` at ${nonJson.path.join('.')}`
      throw new TypeError(`JSON cannot hold the ${nonJson.kind}${location}`)
    },
    decode: (bytes) => JSON.parse(bytes.toString()) as Value,
  }
}

interface NonJsonValue {
  readonly kind: string
  readonly path: readonly (string | number)[]
}

function findNonJsonValue(value: unknown, seen: Set<object> | null): NonJsonValue | null {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return null
  if (typeof value === 'number') {
    return Number.isFinite(value) ? null : { kind: `number ${value}`, path: [] }
  }
  if (typeof value !== 'object') return { kind: `${typeof value} value`, path: [] }
  const isArray = Array.isArray(value)
  if (!isArray && !isPlainObject(value)) {
    return { kind: value.constructor?.name ?? 'object without a prototype', path: [] }
  }
  if (seen?.has(value)) return { kind: 'second reference to an object', path: [] }
  seen?.add(value)
  for (const [key, child] of isArray ? value.entries() : Object.entries(value)) {
    const nonJson = child === undefined && !isArray ? null : findNonJsonValue(child, seen)
    if (nonJson !== null) return { ...nonJson, path: [key, ...nonJson.path] }
  }
  return null
}

/**
 * Does not compare with `Object.prototype`, because test runners load code in several realms (vm
 * contexts), each with its own.
 */
function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype !== null && Object.getPrototypeOf(prototype) === null
}
