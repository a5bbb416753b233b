/**
 * Tells the author of a new schema where it is incompatible, why, and which change would make it
 * compatible.
 */
import type { Direction, Incompatibility } from '../format.ts'
import { printJson } from '../json-text.ts'
import type { FieldMismatch, Findings, Mismatch, TypeMismatch } from './compare.ts'
import { exampleOf } from './defaults.ts'
import { outlineOf } from './print.ts'
import { branchesOf, isNamed, labelOf } from './types.ts'
import type { AvroType, Branch, Field, NamedType } from './types.ts'

const PROBLEMS_MAX = 20
const LISTED_MAX = 10
const OUTLINE_LENGTH_MAX = 300
/** If more fields of a record have come and gone, nobody can tell which were renamed. */
const RENAMED_MAX = 100
const NUMBERS = ['int', 'long', 'float', 'double']

type Words = Pick<Incompatibility, 'problem' | 'advice'>

/** A type that is used in several places is reported in the first. Paths have the new schema's names. */
export function explain(all: Findings, direction: Direction): Incompatibility[] {
  const isBackward = direction === 'backward'
  const problems: Incompatibility[] = []
  const seen = new Set<Findings>()
  const visit = (findings: Findings, path: string, around: readonly string[]): void => {
    if (seen.has(findings)) return
    seen.add(findings)
    for (const finding of findings) {
      if (problems.length === PROBLEMS_MAX) return
      if ('findings' in finding) {
        const next = isBackward ? finding.reader : finding.writer
        if (typeof next === 'string') visit(finding.findings, path + next, around)
        else visit(finding.findings, path || next.simple, [...around, next.full])
      } else {
        const words = wordsFor(finding, isBackward, around)
        problems.push({ kind: finding.kind, path: path || 'the schema', ...words })
      }
    }
  }
  visit(all, '', [])
  return problems
}

/** @param around the full names of the new schema's types that lead to the place */
function wordsFor(mismatch: Mismatch, isBackward: boolean, around: readonly string[]): Words {
  switch (mismatch.kind) {
    case 'TYPE_MISMATCH':
    case 'MISSING_UNION_BRANCH':
      return isBackward ? narrowedType(mismatch) : widenedType(mismatch)
    case 'READER_FIELD_MISSING_DEFAULT_VALUE':
      return isBackward ? addedField(mismatch, around) : removedField(mismatch)
    case 'AMBIGUOUS_FIELD_ALIAS':
      return ambiguousField(mismatch, isBackward)
    case 'NAME_MISMATCH':
      return renamedType(mismatch.reader, mismatch.writer, isBackward)
    case 'MISSING_ENUM_SYMBOLS':
      return isBackward
        ? removedSymbols(mismatch.symbols, mismatch.firstOfReader)
        : addedSymbols(mismatch.symbols)
    case 'FIXED_SIZE_MISMATCH': {
      const { reader, writer } = mismatch
      const [old, next] = isBackward ? [writer, reader] : [reader, writer]
      return {
        problem: `The size has changed from ${old} to ${next} bytes, and a fixed can only be read with the size that it was written with.`,
        advice: `Keep "size": ${old}.`,
      }
    }
    case 'LOGICAL_TYPE_MISMATCH': {
      const { reader, writer } = mismatch
      const [old, next] = isBackward ? [writer, reader] : [reader, writer]
      return {
        problem: `The logical type has changed from ${old} to ${next}. Avro does not convert the stored numbers, so readers would get wrong values.`,
        advice: `Keep ${old}, and put other values into a new field with a default.`,
      }
    }
  }
}

function narrowedType({ reader, writer, unread }: TypeMismatch): Words {
  const kept = branchesOf(reader)
  const oldLabels = new Set(branchesOf(writer).map(labelOf))
  const both = [...kept, ...unread]
  // A record and an enum with one name cannot share a union.
  // JavaScript's libraries want each value of a union of two numbers to name its branch.
  const isUnionOfUse =
    both.filter(({ kind }) => NUMBERS.includes(kind)).length < 2 &&
    kept.some((branch) => !oldLabels.has(labelOf(branch))) &&
    new Set(both.map(labelOf)).size === both.length
  const union = `, or allow both with ${outline({ kind: 'union', branches: both })}`
  return {
    problem: `The type has changed from ${outline(writer)} to ${outline(reader)}, so the new schema cannot read old data that holds ${anyOf(unread)}.`,
    advice: `Keep the type ${outline(writer)}${isUnionOfUse ? union : ''}.`,
  }
}

function widenedType({ reader, writer, unread }: TypeMismatch): Words {
  return {
    problem: `The type has changed from ${outline(reader)} to ${outline(writer)}, so the old schema cannot read new data that holds ${anyOf(unread)}.`,
    advice: `Keep the type ${outline(reader)}, and put other values into a new field with a default.`,
  }
}

function addedField(mismatch: FieldMismatch, around: readonly string[]): Words {
  const { type } = mismatch.field
  const example = exampleOf(type, around)
  const others = branchesOf(type).filter(({ kind }) => kind !== 'null')
  const branches: Branch[] = [{ kind: 'null', properties: new Map() }, ...others]
  const remedy =
    example === undefined
      ? `make the field optional, with "type": ${outline({ kind: 'union', branches })}, "default": null`
      : `give the field a default, such as "default": ${printJson(example)}`
  const former = counterpartOf(mismatch)
  const aliases = former && printJson([...mismatch.field.aliases, former.name])
  return {
    problem:
      'The field is new and has no default, so the new schema cannot read old data, which lacks it.',
    advice: former
      ? `If it is "${former.name}" with a new name, give it "aliases": ${aliases}. Otherwise ${remedy}.`
      : `${remedy.charAt(0).toUpperCase()}${remedy.slice(1)}.`,
  }
}

function removedField(mismatch: FieldMismatch): Words {
  const { name, type } = mismatch.field
  const successor = counterpartOf(mismatch)
  return {
    problem:
      'The field is gone, and the old schema has no default for it, so it cannot read new data.',
    advice: successor
      ? `If "${successor.name}" is its new name, keep "name": "${name}", because an alias does not help the old schema. Otherwise keep both fields.`
      : `Keep the field, with "name": "${name}", "type": ${outline(type)}. It can go once the versions that it is compared with have a default for it.`,
  }
}

/** The writer's field that is probably the same under another name: of the same type, and not read. */
function counterpartOf({ reader, writer, field }: FieldMismatch): Field | undefined {
  const readers = [...reader.fields.values()]
  const read = new Set(readers.flatMap(namesOf))
  const unread = [...writer.fields.values()].filter(({ name }) => !read.has(name))
  const unwritten = readers.filter((it) => !namesOf(it).some((name) => writer.fields.has(name)))
  if (unread.length + unwritten.length > RENAMED_MAX) return undefined
  const type = outlineOf(field.type)
  const isAlike = (other: Field): boolean => outlineOf(other.type) === type
  // Several renamed fields of one type have most likely kept their order.
  return unread.filter(isAlike)[unwritten.filter(isAlike).indexOf(field)]
}

function namesOf({ name, aliases }: Field): string[] {
  return [name, ...aliases]
}

function ambiguousField({ field, sources }: FieldMismatch, isBackward: boolean): Words {
  const [reader, data] = isBackward ? ['new', 'old'] : ['old', 'new']
  const names = sources.map(({ name }) => name)
  const [first, ...others] = names
  const problem = `By its name and its aliases, the ${reader} schema's field matches ${listed(names)} in ${data} data, and Avro cannot choose.`
  if (isBackward) return { problem, advice: `Remove ${listed(others)} from its aliases.` }
  if (!field.aliases.includes(field.name)) {
    return { problem, advice: `Keep "${first}", and rename or remove ${listed(others)}.` }
  }
  return {
    problem,
    advice: `Delete the old version, in which "${field.name}" is an alias of itself.`,
  }
}

function renamedType(reader: NamedType, writer: NamedType, isBackward: boolean): Words {
  const [old, next] = isBackward ? [writer.name, reader.name] : [reader.name, writer.name]
  // Apache Avro matches no alias without a namespace if its owner has one.
  const helpsAlias = isBackward && (old.space !== '' || next.space === '')
  const aliases = printJson([...reader.aliases.map(({ full }) => full), old.full])
  return {
    problem: `The ${reader.kind} "${old.full}" has become "${next.full}", and Avro reads a type only by its name or by an alias in the reader's schema.`,
    advice: `Keep "name": "${old.simple}"${helpsAlias ? `, or give the ${reader.kind} "aliases": ${aliases}` : ''}.`,
  }
}

function removedSymbols(symbols: readonly string[], remaining: string | undefined): Words {
  const fallback = `, or give the enum itself a default to read instead, such as "default": "${remaining}"`
  return {
    problem: `The enum has lost ${listed(symbols)}, which old data may hold.`,
    advice: `Keep ${listed(symbols)}${remaining === undefined ? '' : fallback}.`,
  }
}

function addedSymbols(symbols: readonly string[]): Words {
  return {
    problem: `The enum has gained ${listed(symbols)}, which the old schema cannot read, because its enum has no default.`,
    advice: `Leave out ${listed(symbols)}. Symbols can be added once the enum has a "default" in the versions that it is compared with.`,
  }
}

function outline(type: AvroType): string {
  const text = outlineOf(type)
  return text.length > OUTLINE_LENGTH_MAX ? `${text.slice(0, OUTLINE_LENGTH_MAX)}...` : text
}

function anyOf(branches: readonly Branch[]): string {
  const words = branches.map((it) =>
    isNamed(it) ? `the ${it.kind} "${it.name.full}"` : `"${it.kind}"`,
  )
  return joined(words, 'or')
}

function listed(names: readonly string[]): string {
  return joined(
    names.map((name) => `"${name}"`),
    'and',
  )
}

function joined(all: readonly string[], conjunction: string): string {
  const words =
    all.length > LISTED_MAX ? [...all.slice(0, LISTED_MAX), `${all.length - LISTED_MAX} more`] : all
  const last = words.at(-1) ?? ''
  return words.length === 1 ? last : `${words.slice(0, -1).join(', ')} ${conjunction} ${last}`
}
