/**
 * Resolves each `$ref` of a JSON Schema, in the schema and in its dependencies. An address is only
 * a name here: nothing is ever fetched.
 */
import { Effort, InvalidSchema, NESTING_MAX } from '../format.ts'
import type { Dependency } from '../format.ts'
import { isJsonArray, isJsonObject, readJson } from '../json-text.ts'
import type { Json, JsonObject } from '../json-text.ts'
import { draftOf } from './drafts.ts'
import type { Draft } from './drafts.ts'
import { shortened } from './excerpt.ts'

/** A document, or a part of one that has its own `$id`. A `$ref` is relative to it. */
interface Resource {
  readonly uri: string
  readonly json: Json
  readonly draft: Draft
  readonly anchors: Map<string, Json>
  /** The resources of its document, by address. */
  readonly neighbours: Map<string, Resource>
  /** Null for a whole document. */
  readonly document: Resource | null
}

/** Where a subschema stands. */
export interface Site {
  readonly resource: Resource
  /** For messages, such as `address.json#/properties/city`. */
  readonly place: string
}

export interface Located {
  readonly json: Json
  readonly site: Site
}

/** Stands in for a missing `$id`, so that relative addresses have something to be relative to. */
const DEFAULT_URI = 'schema://registry/'
/** Their values are data, in which `$id` means nothing. */
const DATA_KEYWORDS = new Set(['const', 'default', 'enum', 'examples'])
/** Their keys are names that the author chose, and not keywords. */
const NAMING_KEYWORDS = new Set([
  '$defs',
  'definitions',
  'dependencies',
  'dependentSchemas',
  'patternProperties',
  'properties',
])
const CHARACTERS_PER_STEP = 16

export class Documents {
  readonly root: Located
  readonly #effort = new Effort()
  readonly #sites = new Map<Json, Site>()
  /** The dependencies: by name, by the address that the name stands for, and by each `$id`. */
  readonly #imported = new Map<string, Resource>()

  constructor(json: Json, dependencies: readonly Dependency[]) {
    const root = this.#addDocument(json, '', DEFAULT_URI, draftOf(json))
    this.root = { json, site: { resource: root, place: '#' } }
    for (const { name, text } of dependencies) {
      const imported = readDependency(name, text)
      const uri = this.#absolute(name, root.uri)
      const document = this.#addDocument(imported, name, uri, draftOf(imported, root.draft))
      for (const [id, resource] of document.neighbours) {
        if (!this.#imported.has(id)) this.#imported.set(id, resource)
      }
      this.#imported.set(uri, document).set(name, document)
    }
  }

  /** Places a subschema that was found within the one at `outer`. */
  locate(json: Json, outer: Site): Located {
    return { json, site: this.#sites.get(json) ?? outer }
  }

  /** Returns the target, or words that complete "the $ref …" and say why there is none. */
  resolve(ref: string, from: Site): Located | string {
    const [address, fragment] = splitAtFragment(ref)
    const resource = address === '' ? from.resource : this.#resourceAt(address, from.resource)
    if (resource === undefined) {
      return 'names another schema, and the registry fetches none: register that schema, and name it in "references"'
    }
    // Generators give every subschema an `$id`, and still mean the whole document by "#/…".
    const json = find(resource, fragment) ?? find(resource.document ?? resource, fragment)
    if (json === undefined) {
      return `points to nothing: ${address === '' ? 'this' : 'that'} schema has no such part`
    }
    return this.locate(json, { resource, place: ref })
  }

  #resourceAt(address: string, from: Resource): Resource | undefined {
    const uri = this.#absolute(address, from.uri)
    return from.neighbours.get(uri) ?? this.#imported.get(uri) ?? this.#imported.get(address)
  }

  #addDocument(json: Json, name: string, uri: string, draft: Draft): Resource {
    const [id] = splitAtFragment(isJsonObject(json) ? idOf(json, draft) : '')
    const document: Resource = {
      uri: id === '' ? uri : this.#absolute(id, uri),
      json,
      draft,
      anchors: new Map(),
      neighbours: new Map(),
      document: null,
    }
    document.neighbours.set(document.uri, document)
    this.#index(json, document, `${name}#`, 1)
    return document
  }

  /** Looks under unknown keywords too, since a `$ref` may point anywhere. */
  #index(json: Json, outer: Resource, place: string, depth: number): void {
    if (isJsonArray(json)) {
      for (const [index, item] of json.entries()) {
        this.#index(item, outer, `${place}/${index}`, depth)
      }
    }
    if (!isJsonObject(json)) return
    if (depth > NESTING_MAX) {
      throw new InvalidSchema(
        `${shortened(place)} is nested too deeply: allowed are ${NESTING_MAX} levels of subschemas`,
      )
    }
    const resource = this.#enter(json, outer)
    this.#sites.set(json, { resource, place })
    for (const [keyword, value] of json) {
      if (NAMING_KEYWORDS.has(keyword) && isJsonObject(value)) {
        for (const [name, item] of value) {
          this.#index(item, resource, `${place}/${keyword}/${name}`, depth + 1)
        }
      } else if (!DATA_KEYWORDS.has(keyword)) {
        this.#index(value, resource, `${place}/${keyword}`, depth + 1)
      }
    }
  }

  /** Notes the names that a subschema gives itself. Returns the resource that it belongs to. */
  #enter(json: JsonObject, outer: Resource): Resource {
    const [id, fragment] = splitAtFragment(idOf(json, outer.draft))
    const uri = id === '' || json === outer.json ? outer.uri : this.#absolute(id, outer.uri)
    let resource = outer
    if (uri !== outer.uri) {
      resource = { ...outer, uri, json, anchors: new Map(), document: outer.document ?? outer }
      if (!outer.neighbours.has(uri)) outer.neighbours.set(uri, resource)
    }
    for (const anchor of [fragment, json.get('$anchor'), json.get('$dynamicAnchor')]) {
      if (typeof anchor === 'string' && anchor !== '') resource.anchors.set(anchor, json)
    }
    return resource
  }

  /** An address that cannot be relative to the base, as with a URN, stands for itself. */
  #absolute(address: string, base: string): string {
    this.#effort.spend(Math.ceil((address.length + base.length) / CHARACTERS_PER_STEP))
    return splitAtFragment(URL.parse(address, base)?.href ?? address)[0]
  }
}

function readDependency(name: string, text: string): Json {
  try {
    return readJson(text)
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    throw new InvalidSchema(`its reference ${shortened(name)} is unusable, since ${error.message}`)
  }
}

function idOf(json: JsonObject, draft: Draft): string {
  const id = json.get(draft.name === '4' ? 'id' : '$id')
  return typeof id === 'string' ? id : ''
}

function splitAtFragment(uri: string): [address: string, fragment: string] {
  const position = uri.indexOf('#')
  return position < 0 ? [uri, ''] : [uri.slice(0, position), uri.slice(position + 1)]
}

/** `fragment` is an anchor, or a JSON Pointer (RFC 6901). */
function find(resource: Resource, fragment: string): Json | undefined {
  if (fragment !== '' && !fragment.startsWith('/')) return resource.anchors.get(fragment)
  const keys = percentDecoded(fragment)
    .split('/')
    .slice(1)
    .map((key) => key.replaceAll('~1', '/').replaceAll('~0', '~'))
  const json = follow(resource.json, keys)
  if (json !== undefined || keys[0] !== '$defs') return json
  // Confluent lets the new name stand for the old one.
  return follow(resource.json, keys.with(0, 'definitions'))
}

function follow(start: Json, keys: readonly string[]): Json | undefined {
  return keys.reduce<Json | undefined>((json, key) => {
    if (isJsonObject(json)) return json.get(key)
    return isJsonArray(json) && /^\d+$/.test(key) ? json[Number(key)] : undefined
  }, start)
}

/** A `%` that begins no escape stands for itself. */
function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch (error) {
    if (error instanceof URIError) return text
    throw error
  }
}
