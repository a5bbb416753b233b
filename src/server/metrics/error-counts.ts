/** Counts the error codes in responses, wherever their schema has one. */
import { fieldOf } from '../../wire/index.ts'
import type { Shape } from '../../wire/index.ts'

const CODE_FIELDS = ['errorCode', 'partitionErrorCode']

/** Where a struct has error codes in one version. */
interface ErrorFields {
  /** The field with its own code. */
  readonly code: string | null
  /** Its arrays whose elements have codes. */
  readonly arrays: ReadonlyArray<{ readonly name: string; readonly errorFields: ErrorFields }>
}

type Struct = Readonly<Record<string, unknown>>

/** The counts of one API. As in Kafka, each partition or other item of a response counts. */
export class ErrorCounts {
  readonly #shape: Shape
  readonly #errorFieldsByVersion: ErrorFields[] = []
  /** Apart from the map, because nearly all codes are 0. */
  #successes = 0
  #failures = 0
  readonly #errors = new Map<number, number>()

  constructor(responseShape: Shape) {
    this.#shape = responseShape
  }

  /**
   * Takes the draft of a response, and returns true if it has an error. Allocates only for the
   * first one of a version.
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
      // V8 finds a field much faster if the code spells out its name.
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
    if (CODE_FIELDS.includes(name)) code = name
    if (type.element?.fields === undefined) continue
    const errorFields = findErrorFields(type.element.fields, version)
    if (errorFields.code !== null || errorFields.arrays.length > 0)
      arrays.push({ name, errorFields })
  }
  return { code, arrays }
}
