/**
 * A shape is the normalized form of a schema that the comparison works on. The drafts' spellings
 * and the `$ref`s are gone, and each shape has one kind of constraint: `{"type": "string", "enum":
 * […]}` is the `allOf` of two shapes, and a list of types is an `anyOf`. Confluent divides a schema
 * in this way, and its verdicts depend on it.
 */
import type { Json, JsonArray, JsonObject } from '../json-text.ts'

/** All `$ref`s to one target share its subschema, so subschemas can form circles. */
export interface Subschema {
  readonly shape: Shape
}

export type Shape =
  | { readonly kind: 'anything' | 'nothing' | 'null' | 'boolean' }
  /** An `if`, or a target that is not at hand. Any two of one name count as equal. */
  | { readonly kind: 'unchecked'; readonly name: string }
  | { readonly kind: 'enum' | 'const'; readonly values: JsonArray }
  | { readonly kind: 'not'; readonly refused: Subschema }
  | ScalarShape
  | ObjectShape
  | ArrayShape
  | Combination

interface ScalarShape {
  readonly kind: 'string' | 'number'
  readonly isInteger: boolean
  /** As written. Limits such as `maxLength` are read from here. */
  readonly keywords: JsonObject
}

/** What an object or an array says about the members that it does not list. */
export interface Rest {
  /** Null if the keyword is missing or `true`. */
  readonly additional: Subschema | null
  readonly unevaluated: Subschema | null
  /** How the schema's draft spells `additional`. */
  readonly keyword: string
}

export interface ObjectShape {
  readonly kind: 'object'
  readonly keywords: JsonObject
  readonly properties: ReadonlyMap<string, Subschema>
  readonly required: ReadonlySet<string>
  /** The properties that have a default. */
  readonly defaulted: ReadonlySet<string>
  readonly patterns: ReadonlyMap<string, Subschema>
  readonly rest: Rest
  /** What an object must fulfil if it has the property that is the key. */
  readonly dependentNames: ReadonlyMap<string, ReadonlySet<string>>
  readonly dependentSchemas: ReadonlyMap<string, Subschema>
}

export interface ArrayShape {
  readonly kind: 'array'
  readonly keywords: JsonObject
  /** The schema of every item, unless the array is a tuple. */
  readonly items: Subschema | null
  readonly tuple: readonly Subschema[]
  readonly rest: Rest
}

export interface Combination {
  readonly kind: 'allOf' | 'anyOf' | 'oneOf'
  readonly branches: readonly Branch[]
}

export interface Branch {
  /** The branch as written, or else the type or the keyword that it stands for. */
  readonly source: Json
  readonly schema: Subschema
}

export function isCombination(shape: Shape): shape is Combination {
  return 'branches' in shape
}
