import { isJsonArray, JsonNumber } from '../../json-text.ts'
import type { Json } from '../../json-text.ts'
import { decimalOf } from './decimal.ts'

/**
 * Gives equal numbers to JSON values that are equal, whatever the order of their keys and the
 * spelling of their numbers. It reads each value once, however often that is asked for.
 */
export class ValueIds {
  readonly #byValue = new Map<Json, number>()
  readonly #byContent = new Map<string, number>()

  of(value: Json): number {
    let id = this.#byValue.get(value)
    if (id === undefined) {
      const content = this.#content(value)
      id = this.#byContent.get(content) ?? this.#byContent.size
      this.#byContent.set(content, id)
      this.#byValue.set(value, id)
    }
    return id
  }

  #content(value: Json): string {
    if (value === null || typeof value !== 'object') return JSON.stringify(value)
    if (value instanceof JsonNumber) {
      const { sign, digits, exponent } = decimalOf(value)
      return `${sign} ${digits} ${exponent.toString(16)}`
    }
    if (isJsonArray(value)) return `[${value.map((item) => this.of(item)).join()}`
    const members = Array.from(value, ([key, item]) => `${this.of(key)}:${this.of(item)}`)
    return `{${members.sort().join()}`
  }
}
