/**
 * Turns JSON into Avro's binary encoding. It throws rather than round a number or drop a field.
 * Does no I/O.
 */
import { isJsonArray, isJsonObject, JsonNumber } from '#kafka/schemas'
import type { Json, JsonArray, JsonObject } from '#kafka/schemas'
import { isNamed, labelOf } from '#kafka/schemas/avro'
import type { AvroType, Branch, EnumType, RecordType } from '#kafka/schemas/avro'
import { parseDecimal } from '../values.ts'
import { AvroOutput } from './avro-binary.ts'
import { logicalOf } from './avro-logical.ts'
import type { Logical } from './avro-logical.ts'
import { cannotHold, floatOf, integerOf, MisfitError, textOf } from './input.ts'
import { oncePer } from './once-per.ts'

const indexesOf = oncePer(
  ({ symbols }: EnumType) => new Map<Json, number>(Array.from(symbols, (it, index) => [it, index])),
)
const withoutNull = oncePer((all: readonly Branch[]) => all.filter(({ kind }) => kind !== 'null'))

/** The function that it returns throws {@link MisfitError}. */
export function avroWriter(type: AvroType): (given: Json) => Uint8Array {
  const output = new AvroOutput()
  const writer = new Writer(output, false)
  const path = isNamed(type) ? type.name.full : 'the value'
  return (given) => {
    output.position = 0
    writer.write(type, given, path)
    return output.finish()
  }
}

class Writer {
  readonly #output: AvroOutput
  readonly #isDefault: boolean

  /** @param isDefault the JSON is a field's default, which knows no logical type and names no branch */
  constructor(output: AvroOutput, isDefault: boolean) {
    this.#output = output
    this.#isDefault = isDefault
  }

  write(type: AvroType, given: Json, path: string): void {
    if (!this.#writeIfFits(type, given, path)) throw cannotHold(path, given, adviceOn(type))
  }

  #writeIfFits(type: AvroType, given: Json, path: string): boolean {
    const output = this.#output
    switch (type.kind) {
      case 'null':
        return given === null
      case 'boolean':
        if (typeof given === 'boolean') output.byte(Number(given))
        return typeof given === 'boolean'
      case 'int':
      case 'long':
        return this.#integer(type, given)
      case 'float':
      case 'double':
        return this.#float(type.kind, given)
      case 'string':
        if (isText(given)) output.string(given)
        return isText(given)
      case 'bytes':
      case 'fixed':
        return this.#bytes(type, given, path)
      case 'enum': {
        const index = indexesOf(type).get(given)
        if (index !== undefined) output.integer(index)
        return index !== undefined
      }
      case 'array':
        if (isJsonArray(given)) this.#items(type.element, given, path)
        return isJsonArray(given)
      case 'map':
        if (isJsonObject(given)) this.#items(type.element, given, path)
        return isJsonObject(given)
      case 'record':
        if (isJsonObject(given)) this.#record(type, given, path)
        return isJsonObject(given)
      case 'union':
        return this.#isDefault
          ? this.#firstFitting(type.branches, given, path)
          : this.#union(type.branches, given, path)
    }
  }

  /** A date or a time can also be given as its integer, and a long as a string. */
  #integer(type: Branch, given: Json): boolean {
    const isNumber = given instanceof JsonNumber
    const meant = this.#isDefault || isNumber ? null : logicalOf(type)?.take(textOf(given) ?? '')
    const isPlain = isNumber || (type.kind === 'long' && !this.#isDefault)
    const value = typeof meant === 'bigint' ? meant : isPlain ? integerOf(given) : null
    const end = type.kind === 'int' ? 2 ** 31 : 2 ** 63
    if (value === null || value < -end || value >= end) return false
    this.#output.integer(value)
    return true
  }

  #float(kind: 'float' | 'double', given: Json): boolean {
    // Java rounds a default that is too large to infinity.
    const isRounded = this.#isDefault && given instanceof JsonNumber
    const value = isRounded ? given.value : floatOf(given, kind)
    if (value !== null) this.#output.float(value, kind)
    return value !== null
  }

  #bytes(type: Branch, given: Json, path: string): boolean {
    const logical = this.#isDefault ? null : logicalOf(type)
    const text = textOf(given)
    const bytes = logical && text !== null ? logical.take(text) : latin1Bytes(given)
    const other = logical && decimalInBytes(type, logical, given)
    if (other !== null) {
      const advice = `Avro's own JSON means ${other} by it. Write decimals as numbers, without quotes`
      throw cannotHold(path, given, advice)
    }
    if (!(bytes instanceof Uint8Array)) return false
    if (type.kind !== 'fixed') this.#output.bytes(bytes)
    else if (bytes.length === type.size) this.#output.fixed(bytes)
    else return false
    return true
  }

  /** One block, and the empty one that ends them. The key of an array's item is its index. */
  #items(type: AvroType, given: JsonArray | JsonObject, path: string): void {
    const count = isJsonArray(given) ? given.length : given.size
    if (count > 0) this.#output.integer(count)
    given.forEach((item: Json, key: number | string) => {
      if (typeof key === 'string') {
        if (!key.isWellFormed()) throw cannotHold(`a key of ${path}`, key)
        this.#output.string(key)
      }
      this.write(type, item, `${path}.${key}`)
    })
    this.#output.integer(0)
  }

  #record({ fields }: RecordType, given: JsonObject, path: string): void {
    for (const name of this.#isDefault ? [] : given.keys()) {
      if (!fields.has(name)) throw new MisfitError(`${path} cannot hold a field "${name}"`)
    }
    for (const field of fields.values()) {
      const value = given.get(field.name)
      const inner = `${path}.${field.name}`
      if (value !== undefined) this.write(field.type, value, inner)
      else if (field.default === undefined)
        throw new MisfitError(`${inner} is missing, and has no default`)
      else
        new Writer(this.#output, true).write(field.type, field.default, `the default of ${inner}`)
    }
  }

  /** An optional value need not name its branch, because its union has only one besides null. */
  #union(branches: readonly Branch[], given: Json, path: string): boolean {
    const [[label, inner] = ['', null]] = isJsonObject(given) && given.size === 1 ? given : []
    const others = withoutNull(branches)
    const isOptional = others.length === 1
    const named = (isOptional ? others : branches).find((it) => labelOf(it) === label)
    const implied =
      given === null
        ? branches.find(({ kind }) => kind === 'null')
        : isOptional
          ? others[0]
          : undefined
    const branch = named ?? implied
    if (branch === undefined) return false
    this.#output.integer(branches.indexOf(branch))
    if (named) this.write(branch, inner, `${path}.${label}`)
    else this.write(branch, given, path)
    return true
  }

  /** Since Avro 1.12, the default of a union belongs to the first branch that it fits. */
  #firstFitting(branches: readonly Branch[], given: Json, path: string): boolean {
    const output = this.#output
    const start = output.position
    return branches.some((branch, index) => {
      output.position = start
      output.integer(index)
      try {
        return this.#writeIfFits(branch, given, path)
      } catch (error) {
        if (error instanceof MisfitError) return false
        throw error
      }
    })
  }
}

/** The decimal of this type that a string is in Avro's own JSON, with a character for each byte. */
function decimalInBytes(type: Branch, logical: Logical, given: Json): string | null {
  const bytes = latin1Bytes(given)
  if (!bytes?.length || (type.kind === 'fixed' && bytes.length !== type.size)) return null
  const text = logical.show(bytes) ?? ''
  return parseDecimal(text) !== null && logical.take(text) !== null ? text : null
}

/** False also for half of a surrogate pair, which UTF-8 would replace by U+FFFD. */
function isText(given: Json): given is string {
  return typeof given === 'string' && given.isWellFormed()
}

/** Null unless it is a string with one character for each byte. */
function latin1Bytes(given: Json): Uint8Array | null {
  if (typeof given !== 'string' || /[\u0100-\uffff]/.test(given)) return null
  return Uint8Array.from(given, (it) => it.charCodeAt(0))
}

function adviceOn(type: AvroType): string {
  if (type.kind === 'enum') return `wanted one of ${[...type.symbols].join(', ')}`
  if (type.kind !== 'union') return ''
  const forms = type.branches.map((it) => (it.kind === 'null' ? 'null' : `{"${labelOf(it)}":...}`))
  return `wanted ${forms.join(' or ')}`
}
