/**
 * The types of a parsed Avro schema, and small helpers on them. Each name is one object, so a
 * recursive schema has cycles.
 */
import type { Json, JsonObject } from '../json-text.ts'

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const
type PrimitiveKind = (typeof PRIMITIVES)[number]

export interface Name {
  readonly simple: string
  /** Empty if there is none. */
  readonly space: string
  readonly full: string
}

interface Annotated {
  /** The keys that Avro does not define, and those of logical types. */
  readonly properties: JsonObject
}

export interface Definition extends Annotated {
  readonly name: Name
  readonly doc: string | undefined
  readonly aliases: readonly Name[]
}

export interface Field extends Annotated {
  readonly name: string
  readonly type: AvroType
  readonly doc: string | undefined
  readonly default: Json | undefined
  readonly order: string
  readonly aliases: readonly string[]
}

export interface RecordType extends Definition {
  readonly kind: 'record'
  readonly isError: boolean
  readonly fields: ReadonlyMap<string, Field>
}

export interface EnumType extends Definition {
  readonly kind: 'enum'
  readonly symbols: ReadonlySet<string>
  readonly default: string | undefined
}

export interface FixedType extends Definition {
  readonly kind: 'fixed'
  readonly size: number
}

export type NamedType = RecordType | EnumType | FixedType

/** Any type that a union may hold. */
export type Branch =
  | NamedType
  | (Annotated & { readonly kind: PrimitiveKind })
  | (Annotated & { readonly kind: 'array' | 'map'; readonly element: AvroType })

export type AvroType = Branch | { readonly kind: 'union'; readonly branches: readonly Branch[] }

export interface AvroSchema {
  readonly root: AvroType
  /** The full names of the outermost types of its dependencies. */
  readonly referenced: ReadonlySet<string>
  /** The fields that its dependencies define, at any depth. */
  readonly referencedFields: ReadonlySet<Field>
}

export function isPrimitive(name: string): name is PrimitiveKind {
  return PRIMITIVES.some((primitive) => primitive === name)
}

export function isNamed(type: AvroType): type is NamedType {
  return 'name' in type
}

/** Any other type counts as a union with one branch. */
export function branchesOf(type: AvroType): readonly Branch[] {
  return type.kind === 'union' ? type.branches : [type]
}

/** No two branches of a union have the same label. */
export function labelOf(branch: Branch): string {
  return isNamed(branch) ? branch.name.full : branch.kind
}
