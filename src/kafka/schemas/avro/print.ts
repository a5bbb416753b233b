/** Writes a schema as `Schema.toString` of Apache Avro 1.12 does. */
import { InvalidSchema, NESTING_MAX } from '../format.ts'
import { JsonNumber, printJson } from '../json-text.ts'
import type { Json, JsonObject } from '../json-text.ts'
import { spellName } from './names.ts'
import { spellAsJava } from './numbers.ts'
import { isNamed } from './types.ts'
import type { AvroType, Branch, Field, NamedType } from './types.ts'

/** Changes each type and each field just before it is written. */
export interface Rewrite {
  type(type: Branch): Branch
  field(field: Field): Field
}

const UNCHANGED: Rewrite = { type: (type) => type, field: (field) => field }

/**
 * A named type is defined where it first occurs.
 *
 * @param known the full names of the types that need no definition
 */
export function toJson(root: AvroType, known: Iterable<string>, rewrite = UNCHANGED): Json {
  const defined = new Set(known)
  return write(root, rewrite, ({ name }) => {
    const isFirst = !defined.has(name.full)
    defined.add(name.full)
    return isFirst
  })
}

export function printAvro(json: Json): string {
  return printJson(json, { spellNumber: spellAsJava })
}

/** A type for a message: with names in place of definitions, and without properties. */
export function outlineOf(root: AvroType): string {
  const bare = { ...UNCHANGED, type: (type: Branch) => ({ ...type, properties: new Map() }) }
  return printJson(write(root, bare, () => false))
}

/** What must be equal if a name is defined twice. Docs, aliases and an enum's default may differ. */
export function essenceOf(root: NamedType): string {
  const plain = { doc: undefined, aliases: [] }
  const essential: Rewrite = {
    type: (type) => ({ ...type, ...plain, default: undefined, isError: false }),
    field: (field) => ({ ...field, ...plain }),
  }
  const json = write(root, essential, (_, depth) => depth === 0)
  return printJson(json, { sortsKeys: true, spellNumber: spellAsJava })
}

type Entry = readonly [key: string, value: Json | undefined]

function write(
  root: AvroType,
  rewrite: Rewrite,
  shouldDefine: (type: NamedType, depth: number) => boolean,
): Json {
  const typeJson = (original: AvroType, space: string, depth: number): Json => {
    // Definitions move to their first use, so the text can be deeper than the one that was parsed.
    if (depth >= NESTING_MAX) {
      throw new InvalidSchema(`its types are nested too deeply: allowed are ${NESTING_MAX} levels`)
    }
    if (original.kind === 'union') {
      return original.branches.map((branch) => typeJson(branch, space, depth + 1))
    }
    if (isNamed(original) && !shouldDefine(original, depth)) return spellName(original.name, space)
    const type = rewrite.type(original)
    if (isNamed(type)) return definitionJson(type, space, depth)
    const entries: Entry[] = [['type', type.kind]]
    if ('element' in type) {
      const key = type.kind === 'array' ? 'items' : 'values'
      entries.push([key, typeJson(type.element, space, depth + 1)])
    } else if (type.properties.size === 0) return type.kind
    return objectOf([...entries, ...type.properties])
  }

  const definitionJson = (type: NamedType, within: string, depth: number): Json => {
    const { simple, space } = type.name
    return objectOf([
      ['type', type.kind === 'record' && type.isError ? 'error' : type.kind],
      ['name', simple],
      ['namespace', space === within ? undefined : space],
      ['doc', type.doc],
      ...bodyOf(type, depth),
      ...type.properties,
      ['aliases', unlessEmpty([...new Set(type.aliases.map((alias) => spellName(alias, space)))])],
    ])
  }

  const bodyOf = (type: NamedType, depth: number): Entry[] => {
    if (type.kind === 'fixed') return [['size', new JsonNumber(String(type.size))]]
    if (type.kind === 'enum') {
      return [
        ['symbols', [...type.symbols]],
        ['default', type.default],
      ]
    }
    const fields = [...type.fields.values()].map((field) => rewrite.field(field))
    return [['fields', fields.map((field) => fieldJson(field, type.name.space, depth + 1))]]
  }

  const fieldJson = (field: Field, space: string, depth: number): Json =>
    objectOf([
      ['name', field.name],
      ['type', typeJson(field.type, space, depth)],
      ['doc', field.doc],
      ['default', field.default],
      ['order', field.order === 'ascending' ? undefined : field.order],
      ['aliases', unlessEmpty(field.aliases)],
      ...field.properties,
    ])

  return typeJson(root, '', 0)
}

function objectOf(entries: readonly Entry[]): JsonObject {
  const object = new Map<string, Json>()
  for (const [key, value] of entries) if (value !== undefined) object.set(key, value)
  return object
}

function unlessEmpty(list: readonly string[]): Json | undefined {
  return list.length === 0 ? undefined : list
}
