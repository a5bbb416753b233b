/**
 * Parses the arguments of one of Kafka's scripts. Each call removes the arguments that it
 * recognizes, so the arguments that remain at the end are unsupported. No option can be ignored by
 * accident.
 */
import { UsageError } from '../failure.ts'

export class Arguments {
  readonly #left: string[]

  constructor(words: readonly string[]) {
    this.#left = [...words]
  }

  /** Takes a switch or a subcommand. */
  has(name: string): boolean {
    const index = this.#left.indexOf(name)
    if (index >= 0) this.#left.splice(index, 1)
    return index >= 0
  }

  /** Takes every `NAME VALUE` and `NAME=VALUE` of an option with these names. */
  values(...names: readonly string[]): string[] {
    const values: string[] = []
    for (;;) {
      const index = this.#left.findIndex((word) => names.includes(nameOf(word)))
      if (index < 0) return values
      const [word = ''] = this.#left.splice(index, 1)
      const name = nameOf(word)
      const value = word === name ? this.#left.splice(index, 1)[0] : word.slice(name.length + 1)
      if (value === undefined || (word === name && value.startsWith('--')))
        throw new UsageError(`${name} needs a value`)
      values.push(value)
    }
  }

  value(...names: readonly string[]): string | undefined {
    const [value, second] = this.values(...names)
    if (second !== undefined) throw new UsageError(`${names[0]} is given twice`)
    return value
  }

  required(name: string): string {
    return this.value(name) ?? missing(name)
  }

  integer(name: string): number | undefined {
    const text = this.value(name)
    if (text === undefined) return undefined
    if (!/^-?\d{1,15}$/.test(text)) throw new UsageError(`${name} must be a whole number`)
    return Number(text)
  }

  /** Takes the first argument that is no option. The options must have been taken before. */
  operand(meaning: string): string {
    const [word] = this.#left
    if (word?.startsWith('-')) unsupported(nameOf(word))
    return this.#left.shift() ?? missing(meaning)
  }

  rest(): string[] {
    return this.#left.splice(0)
  }

  /** Throws UsageError if something is left. It quotes no value, which may be a password. */
  finish(): void {
    const option = this.#left.find((word) => word.startsWith('-'))
    if (option !== undefined) unsupported(nameOf(option))
    if (this.#left.length > 0) throw new UsageError('an argument belongs to no option')
  }
}

function nameOf(word: string): string {
  return word.replace(/=.*/s, '')
}

export function missing(what: string): never {
  throw new UsageError(`${what} is missing`)
}

export function unsupported(what: string): never {
  throw new UsageError(`${what} is not supported`)
}

/** Splits `key=value` at its first equal sign. */
export function pairOf(option: string, text: string): [key: string, value: string] {
  const equals = text.indexOf('=')
  if (equals < 1) throw new UsageError(`${option} must have the form key=value`)
  return [text.slice(0, equals).trim(), text.slice(equals + 1)]
}
