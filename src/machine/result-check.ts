/** Warns once if a result of `apply` has changed before its caller got it. */
import { manualPage } from '../base/index.ts'
import type { MachineDefinition } from './definition.ts'
import { isObject } from './encoding/copy-result.ts'
import type { LogEvent } from './log/options.ts'

/** How many of a result's values are compared, the outer ones first. */
const VALUES_MAX = 50
/** All results are checked until so many keys were listed. After that, only a sample is. */
const FIRST_KEYS = 5_000
const KEYS_PER_RESULT = 1 / 16

export class ResultCheck {
  readonly #definition: MachineDefinition
  readonly #report: (event: LogEvent) => void
  #keysLeft = FIRST_KEYS
  #isOn: boolean

  constructor(definition: MachineDefinition, report: (event: LogEvent) => void) {
    this.#definition = definition
    this.#report = report
    this.#isOn = definition.copyResults !== false
  }

  /** Call it right after `apply`, and the function that it may return right before the caller goes on. */
  watch(result: unknown): (() => void) | null {
    if (!this.#isOn || !isObject(result) || (this.#keysLeft += KEYS_PER_RESULT) <= 0) return null
    const before = this.#valuesOf(result)
    return () => {
      const after = this.#isOn ? this.#valuesOf(result) : before
      if (before.some((value, index) => !Object.is(value, after[index]))) this.#warn()
    }
  }

  /** Lists the result's first values, breadth first. It calls no getter of the program. */
  #valuesOf(result: object): unknown[] {
    const values: unknown[] = [result]
    try {
      // The loop also visits the values that it adds.
      for (const value of values) {
        const room = VALUES_MAX - values.length
        if (room <= 0 || !isObject(value) || ArrayBuffer.isView(value)) continue
        const keys = Array.isArray(value)
          ? ['length', ...value.slice(0, room).keys()]
          : Object.keys(value)
        this.#keysLeft -= keys.length + 1
        values.push(value instanceof Map || value instanceof Set ? value.size : keys.length)
        for (const key of keys.slice(0, room))
          values.push(Reflect.getOwnPropertyDescriptor(value, key)?.value)
      }
    } catch {
      // A proxy has thrown, which must not fail the commit.
    }
    return values
  }

  #warn(): void {
    this.#isOn = false
    const { path, copyResults } = this.#definition
    const step = copyResults
      ? 'Return plain data, because copyResults copies no instance of a class'
      : 'Pass copyResults: true'
    const message = `A result of ${path} has changed before its caller got it: apply has returned a part of the state, which shows later changes too. ${step}. See ${manualPage('docs/guides/results.md')}`
    this.#report({ level: 'warn', event: 'log.result.changed', message })
  }
}
