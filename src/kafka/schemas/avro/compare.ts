/**
 * Finds what keeps a reader's schema from reading a writer's data. The verdict is that of Apache
 * Avro's `SchemaCompatibility`, except that a number must keep its unit. Where that class only says
 * that no branch of a union fits, this code descends into the branch that the author probably
 * meant, and names the cause.
 */
import { Effort, InvalidSchema, NESTING_MAX } from '../format.ts'
import { absoluteAlias } from './names.ts'
import { branchesOf, isNamed } from './types.ts'
import type { AvroType, Branch, Field, Name, NamedType, RecordType } from './types.ts'
import { unitOf } from './units.ts'

interface Pair<Type> {
  readonly reader: Type
  readonly writer: Type
}

/** The reader has nothing for these branches of the writer. */
export interface TypeMismatch extends Pair<AvroType> {
  readonly kind: 'TYPE_MISMATCH' | 'MISSING_UNION_BRANCH'
  readonly unread: readonly Branch[]
}

/** The reader's field has no source among the writer's fields, or more than one. */
export interface FieldMismatch extends Pair<RecordType> {
  /** Apache Avro has no name for the second: it throws. */
  readonly kind: 'READER_FIELD_MISSING_DEFAULT_VALUE' | 'AMBIGUOUS_FIELD_ALIAS'
  readonly field: Field
  readonly sources: readonly Field[]
}

export type Mismatch =
  | TypeMismatch
  | FieldMismatch
  | (Pair<NamedType> & { readonly kind: 'NAME_MISMATCH' })
  | (Pair<number> & { readonly kind: 'FIXED_SIZE_MISMATCH' })
  | (Pair<string> & { readonly kind: 'LOGICAL_TYPE_MISMATCH' })
  | {
      readonly kind: 'MISSING_ENUM_SYMBOLS'
      readonly symbols: readonly string[]
      readonly firstOfReader: string | undefined
    }

/** One step into a named type, or a piece of a path such as `.email`, as each side calls it. */
interface Step extends Pair<Name | string> {
  readonly findings: Findings
}

/** Empty if the reader reads all. A named type's findings are one array, however often it is used. */
export type Findings = readonly (Mismatch | Step)[]

/** What a reader of each type takes beside its own. */
const PROMOTED_FROM: Partial<Record<Branch['kind'], readonly Branch['kind'][]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
}

/** Names lead deeper than the text is nested. */
const DEPTH_MAX = 4 * NESTING_MAX

export function findMismatches(reader: AvroType, writer: AvroType): Findings {
  return new Resolver().types(reader, writer, 0)
}

class Resolver {
  readonly #effort = new Effort()
  readonly #known = new Map<NamedType, Map<NamedType, Findings>>()

  types(reader: AvroType, writer: AvroType, depth: number): Findings {
    if (depth > DEPTH_MAX) {
      throw new InvalidSchema(`it is too complex: over ${DEPTH_MAX} types lie within each other`)
    }
    const [offered, written] = [branchesOf(reader), branchesOf(writer)]
    const candidatesOf = this.#index(offered)
    const spare = spareBranches(offered, written)
    const findings: Findings[] = []
    const unread: Branch[] = []
    for (const branch of written) {
      this.#effort.spend()
      let found = this.#anyOf(chosenOf(candidatesOf(branch), branch), branch, depth)
      const other = spare.at(-1)
      if (found === undefined && other !== undefined && isNamed(branch)) {
        const isOnlyChoice = reader.kind === branch.kind && writer.kind !== 'union'
        if (isOnlyChoice || this.#looksRenamed(other, branch)) {
          found = this.#anyOf(spare.splice(-1), branch, depth)
        }
      }
      if (found === undefined) unread.push(branch)
      else findings.push(found)
    }
    if (unread.length > 0) {
      const kind = reader.kind === 'union' ? 'MISSING_UNION_BRANCH' : 'TYPE_MISMATCH'
      findings.push([{ kind, reader, writer, unread }])
    }
    return findings.flat()
  }

  /** Finds the reader's branches whose kind and name fit, without trying each of a large union. */
  #index(offered: readonly Branch[]): (written: Branch) => Iterable<Branch> {
    const keyed = offered.flatMap((branch) => keysReadBy(branch).map((key) => ({ key, branch })))
    this.#effort.spend(keyed.length)
    const groups = Map.groupBy(keyed, ({ key }) => key)
    return function* (written) {
      for (const key of keysOf(written))
        for (const { branch } of groups.get(key) ?? []) yield branch
    }
  }

  /** If none of them reads it, the findings of the first. Undefined if there is no candidate. */
  #anyOf(candidates: Iterable<Branch>, writer: Branch, depth: number): Findings | undefined {
    let first: Findings | undefined
    for (const reader of candidates) {
      this.#effort.spend()
      const findings = this.#branches(reader, writer, depth)
      if (findings.length === 0) return findings
      first ??= findings
    }
    return first
  }

  #branches(reader: Branch, writer: Branch, depth: number): Findings {
    if ('element' in reader && 'element' in writer) {
      const mark = reader.kind === 'array' ? '[]' : '{}'
      return within(mark, mark, this.types(reader.element, writer.element, depth + 1))
    }
    if (!isNamed(reader) || !isNamed(writer)) return units(reader, writer)
    const known = this.#known.get(reader) ?? new Map<NamedType, Findings>()
    this.#known.set(reader, known)
    let findings = known.get(writer)
    if (findings === undefined) {
      // A pair that meets itself again counts as compatible there.
      known.set(writer, [])
      findings = [...this.#names(reader, writer), ...this.#bodies(reader, writer, depth)]
      known.set(writer, findings)
    }
    return within(reader.name, writer.name, findings)
  }

  /** Namespaces count only in aliases. */
  #names(reader: NamedType, writer: NamedType): Findings {
    this.#effort.spend(reader.aliases.length)
    const isKnown =
      reader.name.simple === writer.name.simple ||
      reader.aliases.some((alias) => absoluteAlias(alias, reader.name) === writer.name.full)
    return isKnown ? [] : [{ kind: 'NAME_MISMATCH', reader, writer }]
  }

  #bodies(reader: NamedType, writer: NamedType, depth: number): Findings {
    if (reader.kind === 'record' && writer.kind === 'record') {
      return [...reader.fields.values()].flatMap((it) => this.#field(it, reader, writer, depth))
    }
    if (reader.kind === 'enum' && writer.kind === 'enum' && reader.default === undefined) {
      this.#effort.spend(writer.symbols.size)
      const symbols = [...writer.symbols].filter((symbol) => !reader.symbols.has(symbol))
      const [firstOfReader] = reader.symbols
      if (symbols.length > 0) return [{ kind: 'MISSING_ENUM_SYMBOLS', symbols, firstOfReader }]
    }
    if (reader.kind === 'fixed' && writer.kind === 'fixed' && reader.size !== writer.size) {
      return [{ kind: 'FIXED_SIZE_MISMATCH', reader: reader.size, writer: writer.size }]
    }
    return units(reader, writer)
  }

  #field(field: Field, reader: RecordType, writer: RecordType, depth: number): Findings {
    this.#effort.spend(1 + field.aliases.length)
    const sources = [field.name, ...field.aliases].flatMap((name) => writer.fields.get(name) ?? [])
    const [source] = sources
    if (source === undefined && field.default !== undefined) return []
    const step = `.${field.name}`
    if (source !== undefined && sources.length === 1) {
      return within(step, `.${source.name}`, this.types(field.type, source.type, depth + 1))
    }
    const kind = source ? 'AMBIGUOUS_FIELD_ALIAS' : 'READER_FIELD_MISSING_DEFAULT_VALUE'
    return within(step, step, [{ kind, reader, writer, field, sources }])
  }

  /** Whether at least half of the writer's fields or symbols are still there. */
  #looksRenamed(reader: NamedType, writer: NamedType): boolean {
    if (reader.kind !== writer.kind) return false
    const [kept, members] = [membersOf(reader), [...membersOf(writer).keys()]]
    this.#effort.spend(members.length)
    return 2 * members.filter((member) => kept.has(member)).length >= members.length
  }
}

/** Of the branches that can read a primitive type, a reader takes its own kind, or else the first. */
function chosenOf(candidates: Iterable<Branch>, writer: Branch): Iterable<Branch> {
  if (isNamed(writer)) return candidates
  const all = [...candidates]
  const own = all.find(({ kind }) => kind === writer.kind)
  return own === undefined ? all.slice(0, 1) : [own]
}

/** Avro converts nothing, so the reader would take the stored number for one of its own unit. */
function units(readerType: Branch, writerType: Branch): Findings {
  const [reader, writer] = [unitOf(readerType), unitOf(writerType)]
  if (reader === null || writer === null || reader === writer) return []
  return [{ kind: 'LOGICAL_TYPE_MISMATCH', reader, writer }]
}

function within(reader: Name | string, writer: Name | string, findings: Findings): Findings {
  return findings.length === 0 ? findings : [{ reader, writer, findings }]
}

/** Where to look for a reader of this branch, the closest match first. */
function keysOf(branch: Branch): string[] {
  if (!isNamed(branch)) return [branch.kind]
  return [
    `${branch.kind} ${branch.name.full}`,
    `${branch.kind} in any namespace ${branch.name.simple}`,
  ]
}

function keysReadBy(branch: Branch): string[] {
  const others = isNamed(branch)
    ? branch.aliases.map((alias) => `${branch.kind} ${absoluteAlias(alias, branch.name)}`)
    : (PROMOTED_FROM[branch.kind] ?? [])
  return [...keysOf(branch), ...others]
}

/** The reader's named branches that the writer does not know, last first. One may be a renamed type. */
function spareBranches(offered: readonly Branch[], written: readonly Branch[]): NamedType[] {
  const names = new Set(written.filter(isNamed).map(({ kind, name }) => `${kind} ${name.simple}`))
  const named = offered.filter(isNamed)
  return named.filter(({ kind, name }) => !names.has(`${kind} ${name.simple}`)).toReversed()
}

function membersOf(type: NamedType): ReadonlySet<string> | ReadonlyMap<string, Field> {
  if (type.kind === 'fixed') return new Set([String(type.size)])
  return type.kind === 'enum' ? type.symbols : type.fields
}
