/** Random Avro schemas, as drafts that a test can change before it spells them. Most are valid. */
import type { Prng } from '#foundation/base'

/** A string that begins with `#` is a number, in just that spelling. */
export type Draft = null | boolean | number | string | Draft[] | DraftObject
export interface DraftObject {
  [key: string]: Draft
}

export const PRIMITIVES = 'null boolean int long float double bytes string'.split(' ')
export const SPACES = ['', 'a', 'b', 'a.b_2']
export const SYMBOLS = ['A', 'B', 'C', 'd', '_e']

const INTS = '#0 #-0 #1 #-17 #2147483647 #-2147483648'.split(' ')
const LONGS = [...INTS, '#2147483648', '#9007199254740993', '#9223372036854775807']
const DOUBLES =
  `#0.0 #-0.0 #1.0 #1.50 #0.1 #1e3 #1E+7 #9999999.0 #0.001 #0.00099 #-2.5e-10 #4.9e-324
  #1.7976931348623157e308 #3.141592653589793238 #1e-999 #123456789.125 #0e0 #1e23 #2e23`.split(
    /\s+/,
  )
const TEXTS = ['', 'plain', 'a "b" \\ / c', '\n\t\r\b\f', '\0\u001f\u007f', 'é€😀\u2028', '\\u001f']
const KEYS = ['x', 'connect.name', '10', '2', '__proto__', 'Zebra', 'ä"', 'default', 'size']
const LOGICAL_TYPES = ['decimal', 'uuid', 'date', 'timestamp-millis', 'duration', 'unknown']

export function isDraftObject(draft: Draft | undefined): draft is DraftObject {
  return typeof draft === 'object' && draft !== null && !Array.isArray(draft)
}

export class Drafter {
  readonly #prng: Prng
  /** The full names so far, and the definitions of those that are finished. */
  readonly #named = new Map<string, DraftObject | undefined>()
  #count = 0

  constructor(prng: Prng) {
    this.#prng = prng
  }

  type(space: string, depth: number): Draft {
    return this.#prng.chance(0.25) ? this.#union(space, depth) : this.branch(space, depth)
  }

  branch(space: string, depth: number): Draft {
    const prng = this.#prng
    const choice = prng.int(0, depth > 0 ? 11 : 7)
    if (choice === 4 && this.#named.size > 0) return this.#reference(space)
    if (choice === 5 || choice === 6) return this.named('enum', space, depth)
    if (choice === 7) return this.named('fixed', space, depth)
    if (choice === 8) return this.#annotated({ type: 'array', items: this.type(space, depth - 1) })
    if (choice === 9) return this.#annotated({ type: 'map', values: this.type(space, depth - 1) })
    if (choice >= 10) return this.named('record', space, depth)
    const type = prng.pick(PRIMITIVES)
    return prng.chance(0.25) ? this.#annotated({ type }) : type
  }

  named(kind: string, outerSpace: string, depth: number): DraftObject {
    const prng = this.#prng
    const space = prng.chance(0.3) ? prng.pick(SPACES) : outerSpace
    const simple = prng.chance(0.03) ? prng.pick(['Twin', 'map', 'int']) : `T${this.#count++}`
    const full = space === '' ? simple : `${space}.${simple}`
    const draft: DraftObject = { type: kind, name: simple }
    if (space !== '' && prng.chance(0.2)) draft['name'] = full
    else if (space !== outerSpace || prng.chance(0.2)) draft['namespace'] = space
    this.#named.set(full, undefined)
    if (kind === 'fixed') draft['size'] = prng.pick([0, 1, 12, 16])
    if (kind === 'enum') draft['symbols'] = SYMBOLS.filter((_, i) => i === 0 || prng.chance(0.6))
    if (kind === 'enum' && prng.chance(0.3)) draft['default'] = 'A'
    if (kind === 'record') {
      if (prng.chance(0.03)) draft['type'] = 'error'
      draft['fields'] = Array.from({ length: prng.int(1, 4) }, () => this.field(space, depth - 1))
    }
    if (prng.chance(0.15)) draft['aliases'] = this.#some(['Z', 'a.Y', '.X', 'b.T1', 'T2', 'Z'])
    this.#named.set(full, draft)
    return this.#annotated(draft)
  }

  field(space: string, depth: number): DraftObject {
    const prng = this.#prng
    const type = this.type(space, depth)
    const field: DraftObject = { name: `f${this.#count++}`, type }
    const value = prng.chance(0.45) ? this.#value(type) : undefined
    if (value !== undefined) field['default'] = value
    if (value !== undefined && (type === 'float' || type === 'double') && prng.chance(0.3)) {
      field['default'] = prng.pick(['NaN', '-Infinity', '1.5', ' +2e3f', '.5', '#1e999'])
    }
    if (prng.chance(0.1)) field['order'] = prng.pick(['ascending', 'DESCENDING', 'ignore'])
    if (prng.chance(0.1)) field['aliases'] = this.#some(['z', 'y', 'no name', 'z'])
    return this.#annotated(field)
  }

  anyValue(depth = 2): Draft {
    const prng = this.#prng
    const choice = prng.int(0, depth > 0 ? 5 : 3)
    if (choice === 4) return this.#some(KEYS).map(() => this.anyValue(depth - 1))
    if (choice === 5) return this.#object(() => this.anyValue(depth - 1))
    return prng.pick<Draft>([[null, true, false], LONGS, DOUBLES, TEXTS][choice] ?? [])
  }

  #union(space: string, depth: number): Draft {
    const drafts = Array.from({ length: this.#prng.int(1, 3) }, () => this.branch(space, depth))
    if (this.#prng.chance(0.6)) drafts.unshift('null')
    const labelOf = (it: Draft): Draft | undefined =>
      isDraftObject(it) ? (it['name'] ?? it['type']) : it
    return [...new Map(drafts.map((draft) => [labelOf(draft), draft])).values()]
  }

  /** Also of a record that is not finished, which makes it recursive. */
  #reference(space: string): Draft {
    const full = this.#prng.pick([...this.#named.keys()])
    const isShort =
      full.slice(0, full.lastIndexOf('.') + 1) === `${space}.` && this.#prng.chance(0.5)
    return isShort ? full.slice(space.length + 1) : full
  }

  #value(type: Draft, depth = 5): Draft | undefined {
    const prng = this.#prng
    if (depth === 0) return undefined
    if (Array.isArray(type)) return this.#value(prng.pick(type), depth)
    const draft = isDraftObject(type) ? type : (this.#named.get(String(type)) ?? { type })
    const inner = (key: string): Draft => this.#value(draft[key] ?? null, depth - 1) ?? null
    switch (draft['type']) {
      case 'null':
        return null
      case 'boolean':
        return prng.chance(0.5)
      case 'int':
        return prng.pick(INTS)
      case 'long':
        return prng.pick(LONGS)
      case 'float':
      case 'double':
        return prng.pick([...LONGS, ...DOUBLES, '#123456789012345678901234567890'])
      case 'string':
      case 'bytes':
      case 'fixed':
        return prng.pick(TEXTS)
      case 'enum':
        return prng.pick(SYMBOLS)
      case 'array':
        return prng.chance(0.5) ? [] : [inner('items')]
      case 'map':
        return prng.chance(0.5) ? {} : this.#object(() => inner('values'))
      case 'record':
        return this.#recordValue(draft['fields'] as DraftObject[], depth - 1)
      default:
        return undefined
    }
  }

  #recordValue(fields: readonly DraftObject[], depth: number): Draft | undefined {
    const given = fields.filter((field) => !('default' in field) || this.#prng.chance(0.5))
    const entries = given.map((field) => [field['name'], this.#value(field['type'] ?? null, depth)])
    if (entries.some(([, value]) => value === undefined)) return undefined
    return Object.fromEntries(entries) as DraftObject
  }

  /** With a doc, a logical type or properties. */
  #annotated(draft: DraftObject): DraftObject {
    const prng = this.#prng
    if (prng.chance(0.2)) draft['doc'] = prng.chance(0.9) ? prng.pick(TEXTS) : this.anyValue()
    if (prng.chance(0.15)) draft['logicalType'] = prng.pick(LOGICAL_TYPES)
    if (draft['logicalType'] === 'decimal') {
      Object.assign(draft, { precision: prng.int(0, 9), scale: prng.int(0, 3) })
    }
    if (!prng.chance(0.15)) return draft
    const properties = this.#object(() => this.anyValue())
    // In a field, this key would be no property.
    if (!('fields' in draft)) delete properties['default']
    return { ...properties, ...draft }
  }

  #object(value: () => Draft): DraftObject {
    return Object.fromEntries(this.#some(KEYS).map((key) => [key, value()]))
  }

  #some(all: readonly string[]): string[] {
    return Array.from({ length: this.#prng.int(0, 3) }, () => this.#prng.pick(all))
  }
}

/** With keys in any order, white space, comments, escapes, and now and then a key twice. */
export function spell(draft: Draft, prng: Prng): string {
  const gap = (): string =>
    prng.chance(0.9) ? '' : prng.pick([' ', '\r\n\t', '/* a */', '// b\n'])
  const inner = (item: Draft): string => gap() + spell(item, prng) + gap()
  if (Array.isArray(draft)) return `[${draft.map(inner).join(',')}]`
  if (isDraftObject(draft)) {
    const entries = Object.entries(draft)
    entries.push(...entries.splice(0, prng.int(0, entries.length)))
    const last = entries.at(-1)
    if (last !== undefined && prng.chance(0.02)) entries.unshift([last[0], 'overwritten'])
    return `{${entries.map(([key, value]) => `${inner(key)}:${inner(value)}`).join(',')}}`
  }
  if (typeof draft === 'string' && draft.startsWith('#')) return draft.slice(1)
  const text = JSON.stringify(draft)
  return prng.chance(0.5) ? text : text.replace('é', '\\u00e9').replace('/', '\\/')
}
