/** Avro's names: how they are split, checked, shortened and bound to their types. */
import { InvalidSchema } from '../format.ts'
import { isPrimitive } from './types.ts'
import type { Field, Name, NamedType } from './types.ts'

const COMPLEX_KINDS = new Set(['record', 'enum', 'array', 'map', 'union', 'fixed'])

/** A name with a dot brings its own namespace. */
export function nameIn(space: string, text: string): Name {
  const dot = text.lastIndexOf('.')
  const [own, simple] = dot < 0 ? [space, text] : [text.slice(0, dot), text.slice(dot + 1)]
  return { simple, space: own, full: own === '' ? simple : `${own}.${simple}` }
}

/** How a name is written within a namespace. */
export function spellName({ simple, space, full }: Name, within: string): string {
  return space !== within || isPrimitive(simple) || COMPLEX_KINDS.has(simple) ? full : simple
}

/** How Java matches an alias. The dot keeps it out of its owner's namespace. */
export function absoluteAlias(alias: Name, owner: Name): string {
  return alias.space === '' && owner.space !== '' ? `.${alias.simple}` : alias.full
}

export function isIdentifier(text: string): boolean {
  return /^[A-Za-z_]\w*$/.test(text)
}

/** The named types of a schema and its dependencies. A type may be used before it is defined. */
export class TypeTable {
  readonly #defined = new Map<string, NamedType>()
  readonly #awaited = new Map<string, { readonly type: NamedType; readonly place: string }>()

  /** A type that is not defined yet is an empty record, until {@link define} fills it in. */
  use(name: Name, asWritten: string, place: string): NamedType {
    const known =
      this.#defined.get(name.full) ??
      this.#defined.get(asWritten) ??
      this.#awaited.get(name.full)?.type
    if (known !== undefined) return known
    const blank = { name, doc: undefined, aliases: [], properties: new Map() }
    const type: NamedType = { ...blank, kind: 'record', isError: false, fields: new Map() }
    this.#awaited.set(name.full, { type, place })
    return type
  }

  definitionOf(name: Name): NamedType | undefined {
    return this.#defined.get(name.full)
  }

  /** The fields of all records that are defined so far. */
  fields(): Field[] {
    return [...this.#defined.values()].flatMap((type) =>
      type.kind === 'record' ? [...type.fields.values()] : [],
    )
  }

  /** Returns the one object for this name, which earlier uses hold already. */
  define(type: NamedType): NamedType {
    const { full } = type.name
    const defined = Object.assign(this.#awaited.get(full)?.type ?? type, type)
    this.#awaited.delete(full)
    this.#defined.set(full, defined)
    return defined
  }

  checkAllDefined(): void {
    const [missing] = this.#awaited.values()
    if (missing === undefined) return
    throw new InvalidSchema(
      `${missing.place} has the unknown type "${missing.type.name.full}": allowed are Avro's primitive types, and those that the schema or one of its references defines`,
    )
  }
}
