/**
 * Converts the subschemas that a JSON Schema's root reaches into the normalized form of `shape.ts`.
 * A keyword with a value of the wrong form counts as missing: the check against the draft refuses
 * those, except in a stored schema.
 */
import { InvalidSchema, NESTING_MAX } from '../format.ts'
import { isJsonArray, isJsonObject, JsonNumber } from '../json-text.ts'
import type { Json, JsonArray, JsonObject } from '../json-text.ts'
import { draftAt } from './drafts.ts'
import { excerpt, shortened } from './excerpt.ts'
import { keywordsByType, REF_KEYWORDS, isOnlyRef, TYPES } from './keywords.ts'
import type { Documents, Located, Site } from './references.ts'
import type { ArrayShape, Branch, ObjectShape, Rest, Shape, Subschema } from './shape.ts'

const ANYTHING: Shape = { kind: 'anything' }
const NO_ENTRIES: JsonObject = new Map()
/** As in Jackson, which reads schemas for Confluent. It bounds the cost of exact arithmetic. */
const NUMBER_LENGTH_MAX = 1000

/** Throws {@link InvalidSchema}. */
export function readShapes(documents: Documents, isStored: boolean): Subschema {
  return new ShapeReader(documents, isStored).readAll()
}

/** Works from a list and not by recursion, since `$ref`s can lead arbitrarily deep. */
class ShapeReader {
  readonly #documents: Documents
  readonly #isStored: boolean
  readonly #known = new Map<Json, Subschema>()
  readonly #unread: { schema: { shape: Shape }; json: JsonObject; site: Site }[] = []

  constructor(documents: Documents, isStored: boolean) {
    this.#documents = documents
    this.#isStored = isStored
  }

  readAll(): Subschema {
    const root = this.#subschema(this.#documents.root)
    for (const { schema, json, site } of this.#unread) schema.shape = this.#shape(json, site)
    return root
  }

  #subschema({ json, site }: Located, refsFollowed = 0): Subschema {
    if (typeof json === 'boolean') return { shape: json ? ANYTHING : { kind: 'nothing' } }
    if (!isJsonObject(json)) {
      return this.#unusable(site, `is ${excerpt(json)}, but a schema is an object, true or false`)
    }
    let schema = this.#known.get(json)
    if (schema !== undefined) return schema
    const ref = json.get('$ref')
    if (typeof ref === 'string' && isOnlyRef(json, site.resource.draft)) {
      schema = this.#target(ref, site, refsFollowed)
    } else {
      schema = { shape: ANYTHING }
      this.#unread.push({ schema, json, site })
    }
    this.#known.set(json, schema)
    return schema
  }

  #target(ref: string, site: Site, refsFollowed = 0): Subschema {
    if (refsFollowed === NESTING_MAX) {
      return this.#unusable(site, `is in a circle of $refs, or in a chain of over ${NESTING_MAX}`)
    }
    const target = this.#documents.resolve(ref, site)
    if (typeof target !== 'string') return this.#subschema(target, refsFollowed + 1)
    // Every validator has the meta-schemas built in.
    const isMetaSchema = draftAt(ref.split('#', 1)[0] ?? '') !== undefined
    if (isMetaSchema || this.#isStored) return { shape: { kind: 'unchecked', name: ref } }
    return this.#unusable(site, `has the $ref ${excerpt(ref)}, which ${target}`)
  }

  #unusable({ place }: Site, cause: string): Subschema {
    if (this.#isStored) return { shape: ANYTHING }
    throw new InvalidSchema(`${shortened(place)} ${cause}`)
  }

  #child(json: Json, outer: Site): Subschema {
    return this.#subschema(this.#documents.locate(json, outer))
  }

  #optional(json: Json | undefined, outer: Site): Subschema | null {
    return json === undefined ? null : this.#child(json, outer)
  }

  #named(entries: Iterable<[string, Json]>, outer: Site): Map<string, Subschema> {
    return new Map(Array.from(entries, ([name, json]) => [name, this.#child(json, outer)]))
  }

  #shape(json: JsonObject, site: Site): Shape {
    for (const [keyword, value] of json) {
      if (value instanceof JsonNumber && value.text.length > NUMBER_LENGTH_MAX) {
        const cause = `has a ${shortened(keyword)} of over ${NUMBER_LENGTH_MAX} digits`
        return this.#unusable(site, cause).shape
      }
    }
    const branches = [...this.#generalParts(json, site), ...this.#typedParts(json, site)]
    const [first, second] = branches
    if (first === undefined) return ANYTHING
    // The target of a `$ref` may not have been read yet, so its shape cannot be taken over.
    const isAlone = second === undefined && first.source !== '$ref'
    return isAlone ? first.schema.shape : { kind: 'allOf', branches }
  }

  /** The demands that hold for values of every type. */
  *#generalParts(json: JsonObject, site: Site): Generator<Branch> {
    const { draft } = site.resource
    for (const [keyword, value] of json) {
      if (keyword === 'enum') yield part(keyword, { kind: keyword, values: listOf(value) })
      else if (keyword === 'const' && draft.name !== '4') {
        yield part(keyword, { kind: keyword, values: [value] })
      } else if (keyword === 'not') {
        yield part(keyword, { kind: keyword, refused: this.#child(value, site) })
      } else if (keyword === 'allOf' || keyword === 'anyOf' || keyword === 'oneOf') {
        const branches = listOf(value).map((source) => ({
          source,
          schema: this.#child(source, site),
        }))
        yield part(keyword, { kind: keyword, branches })
      } else if (REF_KEYWORDS.includes(keyword) && draft.isModern && typeof value === 'string') {
        yield { source: '$ref', schema: this.#target(value, site) }
      }
    }
    if (json.has('if') && draft.name !== '4' && draft.name !== '6') {
      // These are not compared, but their `$ref`s must resolve.
      for (const keyword of ['if', 'then', 'else']) this.#optional(json.get(keyword), site)
      yield part('if', { kind: 'unchecked', name: 'if' })
    }
  }

  /** The demands of `type`, and those of keywords such as `maxLength` whose type it does not name. */
  *#typedParts(json: JsonObject, site: Site): Generator<Branch> {
    const type = json.get('type')
    const types = new Set(typeof type === 'string' ? [type] : listOf(type))
    const branches = Array.from(types, (name) => part(name, this.#typed(name, json, site)))
    if (isJsonArray(type)) yield part('type', { kind: 'anyOf', branches })
    else yield* branches.map(({ schema }) => ({ source: 'type', schema }))
    if (types.has('integer')) types.add('number')
    for (const [name, keywords] of keywordsByType(site.resource.draft)) {
      const keyword = types.has(name) ? undefined : keywords.find((one) => json.has(one))
      if (keyword !== undefined) yield part(keyword, this.#typed(name, json, site))
    }
  }

  #typed(type: Json, keywords: JsonObject, site: Site): Shape {
    if (type === 'object') return this.#object(keywords, site)
    if (type === 'array') return this.#array(keywords, site)
    if (type === 'null' || type === 'boolean') return { kind: type }
    if (type === 'string' || type === 'number') return { kind: type, isInteger: false, keywords }
    if (type === 'integer') return { kind: 'number', isInteger: true, keywords }
    return this.#unusable(site, `has the type ${excerpt(type)}, but allowed are ${TYPES}`).shape
  }

  #object(keywords: JsonObject, site: Site): ObjectShape {
    const entries = (keyword: string): [string, Json][] => [...mapOf(keywords.get(keyword))]
    const dependent = site.resource.draft.isModern
      ? [...entries('dependentRequired'), ...entries('dependentSchemas')]
      : entries('dependencies')
    const lists = dependent.filter(([, value]) => listOf(value).length > 0)
    const schemas = dependent.filter(([, value]) => !isJsonArray(value))
    const defaulted = entries('properties').filter(([, json]) => this.#hasDefault(json, site))
    this.#optional(keywords.get('propertyNames'), site)
    return {
      kind: 'object',
      keywords,
      properties: this.#named(entries('properties'), site),
      required: namesOf(keywords.get('required')),
      defaulted: new Set(defaulted.map(([name]) => name)),
      patterns: this.#named(entries('patternProperties'), site),
      rest: this.#rest(keywords, 'additionalProperties', 'unevaluatedProperties', site),
      dependentNames: new Map(lists.map(([name, names]) => [name, namesOf(names)])),
      dependentSchemas: this.#named(schemas, site),
    }
  }

  #hasDefault(property: Json, outer: Site): boolean {
    const ref = mapOf(property).get('$ref')
    const { site } = this.#documents.locate(property, outer)
    const target = typeof ref === 'string' ? this.#documents.resolve(ref, site) : ''
    return (
      mapOf(property).has('default') ||
      (typeof target !== 'string' && mapOf(target.json).has('default'))
    )
  }

  #array(written: JsonObject, site: Site): ArrayShape {
    const { isModern } = site.resource.draft
    const items = written.get('items')
    const prefix = isModern ? written.get('prefixItems') : undefined
    const tuple = listOf(isJsonArray(items) ? items : prefix)
    const isRest = isModern && !isJsonArray(items) && (tuple.length > 0 || !isJsonObject(items))
    const restKeyword = isRest ? 'items' : 'additionalItems'
    const hasContains = this.#optional(written.get('contains'), site) !== null
    const implied: [string, Json][] =
      hasContains && isModern ? [['minContains', new JsonNumber('1')]] : []
    return {
      kind: 'array',
      keywords: new Map([...implied, ...written]),
      items: isRest || isJsonArray(items) ? null : this.#optional(items, site),
      tuple: tuple.map((json) => this.#child(json, site)),
      rest: this.#rest(written, restKeyword, 'unevaluatedItems', site),
    }
  }

  #rest(keywords: JsonObject, keyword: string, unevaluated: string, site: Site): Rest {
    const additional = keywords.get(keyword)
    const { isModern } = site.resource.draft
    return {
      keyword,
      additional: additional === true ? null : this.#optional(additional, site),
      unevaluated: isModern ? this.#optional(keywords.get(unevaluated), site) : null,
    }
  }
}

function part(source: Json, shape: Shape): Branch {
  return { source, schema: { shape } }
}

function listOf(json: Json | undefined): JsonArray {
  return isJsonArray(json) ? json : []
}

function mapOf(json: Json | undefined): JsonObject {
  return isJsonObject(json) ? json : NO_ENTRIES
}

function namesOf(json: Json | undefined): Set<string> {
  return new Set(listOf(json).filter((name) => typeof name === 'string'))
}
