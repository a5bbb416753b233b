/** Makes a message from its schema, so that a new API, version or field is fuzzed at once. */
import { fieldOf } from '#kafka/codec'
import type { Message, Shape, Type } from '#kafka/codec'

export type AnyMessage = Message<unknown, unknown>

/** One value in a draft. */
export interface Slot {
  /** As `Fetch.topics.partitions.fetchOffset`. An array's path ends with `[]`. */
  readonly path: string
  readonly type: Type
  readonly isNullable: boolean
  readonly value: unknown
  set(value: unknown): void
}

/** Returns the value for a path. Undefined: an array gets one element, and others their default. */
export type ValueAt = (path: string) => unknown

export class Draft {
  readonly value: Record<string, unknown>
  /** All its values, at any depth. */
  readonly slots: Slot[] = []
  readonly #version: number
  readonly #valueAt: ValueAt

  /** @param name begins each path */
  constructor(name: string, message: AnyMessage, version: number, valueAt: ValueAt) {
    this.#version = version
    this.#valueAt = valueAt
    this.value = this.#struct(name, message.shape)
  }

  #struct(path: string, shape: Shape, given: object = {}): Record<string, unknown> {
    const struct: Record<string, unknown> = { ...given }
    for (const [name, entry] of Object.entries(shape)) {
      const { type, options } = fieldOf(entry)
      const { since = 0, until = Infinity } = options
      if (this.#version < since || this.#version > until) continue
      this.#fill(struct, name, `${path}.${name}`, type, options.default)
    }
    return struct
  }

  /** Completes what `holder` has at `key`. */
  #fill(holder: object, key: string | number, base: string, type: Type, fallback?: unknown): void {
    const { element, fields, nullableSince = Infinity } = type
    const path = element === undefined ? base : `${base}[]`
    const isNullable = this.#version >= nullableSince
    let value: unknown = Reflect.get(holder, key)
    if (value === undefined && (fields === undefined || isNullable)) value = this.#valueAt(path)
    if (value === null && !isNullable) value = undefined
    if (value !== null && element !== undefined) {
      const items = [...((value ?? [undefined]) as unknown[])]
      for (const index of items.keys()) this.#fill(items, index, base, element)
      value = items
    } else if (value !== null && fields !== undefined) value = this.#struct(path, fields, value)
    else if (value === undefined) value = fallback ?? type.initial
    const set = (to: unknown): void => void Reflect.set(holder, key, to)
    set(value)
    this.slots.push({ path, type, isNullable, value, set })
  }
}
