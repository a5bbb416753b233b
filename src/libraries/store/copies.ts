/**
 * Detects a transaction that modifies a value it has read, but never writes it back with `set`.
 * Each value is the function's own copy. A change that is never set would be lost while the
 * transaction's other writes are stored, so it fails the transaction.
 */
import { invalid } from './errors.ts'

interface Copy {
  readonly table: string
  readonly key: string
  readonly value: object
  /** Its JSON when it was read, or when its row was last set from it. */
  text: string | undefined
  /** The row's JSON at that time. */
  rowText: string | undefined
}

export class Copies {
  readonly #byValue = new Map<unknown, Copy>()
  /** The last one that was read of each row. */
  readonly #byRow = new Map<string, Copy>()

  add(table: string, key: string, text: string, value: object): void {
    const copy = { table, key, value, text, rowText: text }
    this.#byValue.set(value, copy)
    this.#byRow.set(`${table} ${key}`, copy)
  }

  /**
   * Call it before a row is set. A new object, such as `{ ...account }`, counts as made from the row's
   * last copy. Throws LogError INVALID if a changed copy would overwrite a later write.
   */
  onSet(
    table: string,
    key: string,
    value: unknown,
    text: string,
    rowTextNow: () => string | undefined,
  ): void {
    const own = this.#byValue.get(value)
    if (own?.table === table && own.key === key) {
      if (own.text !== text && own.rowText !== (rowTextNow() ?? own.rowText))
        throw invalid(
          `set a row of '${table}'`,
          'this transaction has set it since it got this value, and that write would be lost. Set one row before you get the next',
        )
      own.text = own.rowText = text
      return
    }
    const last = this.#byRow.get(`${table} ${key}`)
    if (last === undefined) return
    last.text = textNow(last.value)
    last.rowText = text
  }

  /** Call it when the function has returned. Throws LogError INVALID. */
  checkAllSet(isDeleted: (table: string, key: string) => boolean): void {
    for (const { table, key, value, text } of this.#byValue.values()) {
      const now = textNow(value)
      if (now === text || isDeleted(table, key)) continue
      // JSON that was not made from a plain value, as by `JSON.rawJSON`, may be spelled differently.
      if (text !== undefined && now === JSON.stringify(JSON.parse(text))) continue
      throw invalid(
        'store the transaction',
        `it has changed a value of '${table}', and has not set its row afterwards. Set the row, or change a copy of the value`,
      )
    }
  }
}

/** Undefined if it has no JSON any more, as with a bigint or a cycle in it. */
function textNow(value: object): string | undefined {
  try {
    return JSON.stringify(value)
  } catch (error) {
    if (error instanceof TypeError) return undefined
    throw error
  }
}
