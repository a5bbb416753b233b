/** Counts the error codes in responses, wherever their schema has one. */
import { fieldOf } from '#kafka/codec'
import type { Shape } from '#kafka/codec'

const ERROR_CODE_FIELD_NAMES = ['errorCode', 'partitionErrorCode']

/** The fields of a response struct that hold error codes in one API version. */
interface ErrorFields {
  /** The name of the struct's own error code field, if it has one. */
  readonly code: string | null
  /** The struct's array fields whose elements contain error codes. */
  readonly arrays: ReadonlyArray<{ readonly name: string; readonly errorFields: ErrorFields }>
}

type Struct = Readonly<Record<string, unknown>>

/**
 * The error code counts of one API. As in Kafka, the code of each partition or other item in a
 * response is counted separately.
 */
export class ErrorCounts {
  readonly #shape: Shape
  readonly #errorFieldsByVersion: ErrorFields[] = []
  /** The count of error code 0, kept outside `#errors` because it is by far the most frequent. */
  #successes = 0
  #failures = 0
  readonly #errors = new Map<number, number>()

  constructor(responseShape: Shape) {
    this.#shape = responseShape
  }

  /**
   * Counts the error codes in a response before it is encoded, and returns true if any is not 0.
   * Allocates only for the first response of each API version.
   */
  add(response: unknown, version: number): boolean {
    const errorFields = (this.#errorFieldsByVersion[version] ??= findErrorFields(
      this.#shape,
      version,
    ))
    const failuresBefore = this.#failures
    this.#visit(response as Struct, errorFields)
    return this.#failures > failuresBefore
  }

  /** The codes that have occurred, with their counts. */
  entries(): Array<readonly [code: number, count: number]> {
    return this.#successes === 0 ? [...this.#errors] : [[0, this.#successes], ...this.#errors]
  }

  #visit(struct: Struct, errorFields: ErrorFields): void {
    if (errorFields.code !== null) {
      // In V8, a property access with a literal name is much faster than one with a computed name.
      const value =
        errorFields.code === 'errorCode' ? struct['errorCode'] : struct[errorFields.code]
      const code = (value as number | undefined) ?? 0
      if (code === 0) this.#successes += 1
      else {
        this.#failures += 1
        this.#errors.set(code, (this.#errors.get(code) ?? 0) + 1)
      }
    }
    for (const array of errorFields.arrays) {
      const elements = struct[array.name] as readonly Struct[] | null | undefined
      if (!elements) continue
      for (let i = 0; i < elements.length; i++)
        this.#visit(elements[i] as Struct, array.errorFields)
    }
  }
}

function findErrorFields(shape: Shape, version: number): ErrorFields {
  let code: string | null = null
  const arrays = []
  for (const [name, entry] of Object.entries(shape)) {
    const { type, options } = fieldOf(entry)
    if (version < (options.since ?? 0) || version > (options.until ?? Infinity)) continue
    if (ERROR_CODE_FIELD_NAMES.includes(name)) code = name
    if (type.element?.fields === undefined) continue
    const errorFields = findErrorFields(type.element.fields, version)
    if (errorFields.code !== null || errorFields.arrays.length > 0)
      arrays.push({ name, errorFields })
  }
  return { code, arrays }
}
