/** Lists, by draft, the JSON Schema keywords that constrain a value. All others are annotations. */
import type { JsonObject } from '../json-text.ts'
import type { Draft } from './drafts.ts'

type KeywordsByType = ReadonlyArray<readonly [type: string, keywords: readonly string[]]>

export const TYPES = 'array, boolean, integer, null, number, object, string'

/** The two dynamic ones are read as a plain `$ref`. */
export const REF_KEYWORDS = ['$ref', '$dynamicRef', '$recursiveRef']

const STRING = ['maxLength', 'minLength', 'pattern']
const NUMBER = ['maximum', 'minimum', 'exclusiveMaximum', 'exclusiveMinimum', 'multipleOf']
const ARRAY = ['items', 'maxItems', 'minItems', 'uniqueItems', 'contains']
const OBJECT = [
  'properties',
  'required',
  'additionalProperties',
  'patternProperties',
  'propertyNames',
  'maxProperties',
  'minProperties',
]

const CLASSIC: KeywordsByType = [
  ['string', [...STRING, 'format']],
  ['number', NUMBER],
  ['array', [...ARRAY, 'additionalItems']],
  ['object', [...OBJECT, 'dependencies']],
]

const MODERN: KeywordsByType = [
  ['string', STRING],
  ['number', NUMBER],
  ['array', [...ARRAY, 'prefixItems', 'unevaluatedItems']],
  ['object', [...OBJECT, 'dependentRequired', 'dependentSchemas', 'unevaluatedProperties']],
]

const MODERN_DEMANDS = new Set([
  ...MODERN.flatMap(([, keywords]) => keywords),
  ...REF_KEYWORDS,
  ...'type enum const not allOf anyOf oneOf if'.split(' '),
])

export function keywordsByType(draft: Draft): KeywordsByType {
  return draft.isModern ? MODERN : CLASSIC
}

/** Whether a subschema with a `$ref` demands nothing else. The older drafts ignore all beside it. */
export function isOnlyRef(json: JsonObject, draft: Draft): boolean {
  return (
    !draft.isModern || [...json.keys()].every((key) => key === '$ref' || !MODERN_DEMANDS.has(key))
  )
}
