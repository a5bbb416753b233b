/** Reads a schema's text, and refuses what `Schema.Parser` of Apache Avro 1.12 refuses. */
import { Effort, InvalidSchema, NESTING_MAX } from '../format.ts'
import type { Dependency, Strictness } from '../format.ts'
import { isJsonArray, isJsonObject, printJson, readJson } from '../json-text.ts'
import type { Json, JsonObject } from '../json-text.ts'
import { demandOnDefault, isFloatingPoint } from './defaults.ts'
import { isIdentifier, nameIn, TypeTable } from './names.ts'
import { isIntegerOf, readDouble } from './numbers.ts'
import { essenceOf } from './print.ts'
import { isNamed, isPrimitive, labelOf } from './types.ts'
import type { AvroSchema, AvroType, Branch, Definition, Field, Name, NamedType } from './types.ts'

const TYPE_KEYS = 'type name namespace doc aliases fields symbols size items values'.split(' ')
const ENUM_KEYS = [...TYPE_KEYS, 'default']
const FIELD_KEYS = ['name', 'type', 'doc', 'default', 'order', 'aliases']
const ORDERS = ['ascending', 'descending', 'ignore']
const NAME_RULE = 'made of A-Z, a-z, 0-9 and _, with no digit first'
/** The largest array of a Java machine. */
const FIXED_SIZE_MAX = 2 ** 31 - 9
const NO_PROPERTIES: JsonObject = new Map()

/** Where in the schema a type is written. */
interface Scope {
  /** For messages, such as `Order.customer`. */
  readonly place: string
  readonly space: string
  /** The full names of the records around it. */
  readonly records: readonly string[]
  readonly depth: number
}

const OUTERMOST: Scope = { place: 'the schema', space: '', records: [], depth: 0 }

export function parseAvro(
  text: string,
  dependencies: readonly Dependency[],
  strictness: Strictness,
): AvroSchema {
  const [table, effort] = [new TypeTable(), new Effort()]
  const referenced = new Set<string>()
  for (const dependency of dependencies) {
    try {
      const type = new Parser(table, effort, strictness === 'new' ? 'stored' : strictness).parse(
        dependency.text,
      )
      if (isNamed(type)) referenced.add(type.name.full)
    } catch (error) {
      if (!(error instanceof InvalidSchema)) throw error
      throw new InvalidSchema(`in its reference "${dependency.name}", ${error.message}`)
    }
  }
  const referencedFields = new Set(table.fields())
  return { root: new Parser(table, effort, strictness).parse(text), referenced, referencedFields }
}

/** Reads one text. It checks names and defaults only in a new one. */
class Parser {
  readonly #table: TypeTable
  readonly #effort: Effort
  readonly #strictness: Strictness
  readonly #withDefaults: [Field, Scope][] = []

  constructor(table: TypeTable, effort: Effort, strictness: Strictness) {
    this.#table = table
    this.#effort = effort
    this.#strictness = strictness
  }

  parse(text: string): AvroType {
    const root = this.#type(readJson(text, { allowsComments: true }), OUTERMOST)
    this.#table.checkAllDefined()
    // Once more, because a type may have been defined after the field.
    for (const [field, scope] of this.#withDefaults) this.#checkDefault(field, scope)
    return root
  }

  #type(json: Json | undefined, outer: Scope): AvroType {
    if (outer.depth >= NESTING_MAX) {
      throw new InvalidSchema(`its types are nested too deeply: allowed are ${NESTING_MAX} levels`)
    }
    const scope = { ...outer, depth: outer.depth + 1 }
    if (typeof json === 'string') return this.#byName(json, scope)
    if (isJsonArray(json)) return this.#union(json, scope)
    if (!isJsonObject(json)) throw refusal(scope, 'type', json, 'a name, an object or a union')
    const kind = textAt(json, 'type', scope)
    const properties = propertiesOf(json, TYPE_KEYS)
    if (isPrimitive(kind)) return { kind, properties }
    if (kind === 'array' || kind === 'map') {
      const key = kind === 'array' ? 'items' : 'values'
      if (!json.has(key)) throw refusal(scope, key, undefined, 'a type')
      return { kind, element: this.#type(json.get(key), scope), properties }
    }
    // Apache Avro refuses `{"type": "Name"}` since 1.12.2. Older clients send it, and it is printed as the bare name.
    if (!['record', 'error', 'enum', 'fixed'].includes(kind)) return this.#byName(kind, scope)
    return this.#define(kind, json, scope)
  }

  #byName(text: string, scope: Scope): Branch {
    if (isPrimitive(text)) return { kind: text, properties: NO_PROPERTIES }
    return this.#table.use(this.#name(scope.space, text), text, scope.place)
  }

  #union(list: readonly Json[], scope: Scope): AvroType {
    const branches = list.map((json) => {
      const branch = this.#type(json, scope)
      if (branch.kind !== 'union') return branch
      throw new InvalidSchema(`${scope.place} has a union within a union: join them into one`)
    })
    checkDistinct(branches.map(labelOf), 'branch', scope)
    return { kind: 'union', branches }
  }

  #define(kind: string, json: JsonObject, outer: Scope): NamedType {
    const space = optionalText(json, 'namespace') ?? outer.space
    // avsc allows a type without a name, and calls it by its kind in a union.
    const isAnonymous = this.#strictness === 'records' && !json.has('name')
    const name = isAnonymous
      ? { simple: kind, space, full: kind }
      : this.#name(space, textAt(json, 'name', outer))
    const place = outer.records.length === 0 ? name.simple : outer.place
    const scope = { ...outer, place, space: name.space }
    if (isPrimitive(name.full)) {
      throw refusal(outer, 'name', name.full, 'a name that no primitive type has')
    }
    this.#checkName(name.simple, 'name', outer)
    if (
      name.space !== '' &&
      this.#strictness === 'new' &&
      !name.space.split('.').every(isIdentifier)
    ) {
      throw refusal(scope, 'namespace', name.space, `names with dots between them, ${NAME_RULE}`)
    }
    const aliases = this.#aliases(json, scope).map((alias) => this.#name(name.space, alias))
    for (const alias of aliases) this.#checkName(alias.simple, 'alias', scope)
    const definition = {
      name,
      doc: optionalText(json, 'doc'),
      aliases: [...new Map(aliases.map((alias) => [alias.full, alias])).values()],
      properties: propertiesOf(json, kind === 'enum' ? ENUM_KEYS : TYPE_KEYS),
    }
    const type =
      kind === 'fixed'
        ? fixedOf(definition, json, scope)
        : kind === 'enum'
          ? this.#enum(definition, json, scope)
          : this.#record(definition, json, scope)
    if (isAnonymous) return type
    const first = this.#table.definitionOf(name)
    if (first === undefined) return this.#table.define(type)
    if (essenceOf(first) === essenceOf(type)) return first
    throw new InvalidSchema(
      `${place} defines the type "${name.full}" again, and differently: give it another name, or refer to the first by its name`,
    )
  }

  #enum(definition: Definition, json: JsonObject, scope: Scope): NamedType {
    const symbols = textsAt(json, 'symbols', scope)
    for (const symbol of symbols) this.#checkName(symbol, 'symbol', scope)
    checkDistinct(symbols, 'symbol', scope)
    const fallback = optionalText(json, 'default')
    if (this.#strictness !== 'records' && fallback !== undefined && !symbols.includes(fallback)) {
      throw refusal(scope, 'default', fallback, 'one of the symbols of the enum')
    }
    return { ...definition, kind: 'enum', symbols: new Set(symbols), default: fallback }
  }

  #record(definition: Definition, json: JsonObject, outer: Scope): NamedType {
    const list = json.get('fields')
    if (!isJsonArray(list)) throw refusal(outer, 'fields', list, 'an array of fields')
    const scope = { ...outer, records: [...outer.records, definition.name.full] }
    const all = list.map((field) => this.#field(field, scope))
    const names = all.map(({ name }) => name)
    checkDistinct(names, 'field', scope)
    const fields = new Map(all.map((field) => [field.name, field]))
    return { ...definition, kind: 'record', isError: json.get('type') === 'error', fields }
  }

  #field(json: Json, record: Scope): Field {
    if (!isJsonObject(json)) throw refusal(record, 'field', json, 'an object with name and type')
    const name = json.get('name')
    if (typeof name !== 'string') throw refusal(record, 'name of a field', name, 'a string')
    this.#checkName(name, 'field', record)
    const scope = { ...record, place: `${record.place}.${name}` }
    const type = this.#type(json.get('type'), scope)
    const order = json.has('order') ? textAt(json, 'order', scope).toLowerCase() : 'ascending'
    if (!ORDERS.includes(order)) throw refusal(scope, 'order', order, `one of ${ORDERS.join(', ')}`)
    const field = {
      name,
      type,
      doc: optionalText(json, 'doc'),
      default: this.#default(json, type, scope),
      order,
      aliases: this.#aliases(json, scope),
      properties: propertiesOf(json, FIELD_KEYS),
    }
    if (field.default !== undefined && this.#strictness === 'new') {
      this.#checkDefault(field, scope)
      this.#withDefaults.push([field, scope])
    }
    return field
  }

  #default(field: JsonObject, type: AvroType, scope: Scope): Json | undefined {
    const value = field.get('default')
    if (typeof value !== 'string' || !isFloatingPoint(type)) return value
    const number = readDouble(value)
    if (number !== undefined || this.#strictness === 'records') return number ?? value
    throw refusal(scope, 'default', value, 'a number')
  }

  #aliases(json: JsonObject, scope: Scope): string[] {
    if (this.#strictness === 'records' || !json.has('aliases')) return []
    return [...new Set(textsAt(json, 'aliases', scope))]
  }

  /** A long namespace costs again in each name within it. */
  #name(space: string, text: string): Name {
    this.#effort.spend(space.length >> 4)
    return nameIn(space, text)
  }

  #checkName(text: string, what: string, scope: Scope): void {
    if (this.#strictness !== 'new' || isIdentifier(text)) return
    throw refusal(scope, what, text, `a name ${NAME_RULE}`)
  }

  #checkDefault(field: Field, scope: Scope): void {
    const demand = demandOnDefault(field, scope.records, this.#effort)
    if (demand !== undefined) throw refusal(scope, 'default', field.default, demand)
  }
}

function fixedOf(definition: Definition, json: JsonObject, scope: Scope): NamedType {
  const size = json.get('size')
  if (!isIntegerOf(32, size) || size.value < 0 || size.value > FIXED_SIZE_MAX) {
    throw refusal(scope, 'size', size, `an integer from 0 to ${FIXED_SIZE_MAX}`)
  }
  return { ...definition, kind: 'fixed', size: size.value }
}

function propertiesOf(json: JsonObject, ownKeys: readonly string[]): JsonObject {
  const entries = [...json].filter(([key]) => !ownKeys.includes(key))
  return entries.length === 0 ? NO_PROPERTIES : new Map(entries)
}

/** Java overlooks a value that is no string. */
function optionalText(json: JsonObject, key: string): string | undefined {
  const value = json.get(key)
  return typeof value === 'string' ? value : undefined
}

function textAt(json: JsonObject, key: string, scope: Scope): string {
  const value = json.get(key)
  if (typeof value !== 'string') throw refusal(scope, key, value, 'a string')
  return value
}

function textsAt(json: JsonObject, key: string, scope: Scope): readonly string[] {
  const value = json.get(key)
  if (isJsonArray(value) && value.every((item) => typeof item === 'string')) return value
  throw refusal(scope, key, value, 'an array of strings')
}

function checkDistinct(names: readonly string[], what: string, { place }: Scope): void {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) throw new InvalidSchema(`${place} has the ${what} "${name}" twice`)
    seen.add(name)
  }
}

function refusal(scope: Scope, what: string, found: Json | undefined, allowed: string): Error {
  const has = found === undefined ? `no ${what}` : `the ${what} ${printJson(found).slice(0, 100)}`
  return new InvalidSchema(`${scope.place} has ${has}: expected is ${allowed}`)
}
