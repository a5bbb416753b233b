/**
 * Generates the code that reads and writes one struct in one version.
 *
 * The loops in composites.ts serve all structs, so V8 must look up every field's name and codec
 * anew. In generated code each field has a place of its own, which V8 optimizes like code written
 * by hand. The source text contains only the field names of our schemas, never input.
 */
import type { Reader } from './reader.ts'
import type { Codec } from './types.ts'
import type { Writer } from './writer.ts'

/** A struct's field in one version. */
export interface BoundField {
  readonly name: string
  readonly codec: Codec
  readonly fallback: unknown
  /** It is part of this version, and not among the tagged fields. */
  readonly isPlain: boolean
}

/** The section after the plain fields of a flexible struct. */
export interface TagSection {
  readonly fields: readonly BoundField[]
  read(reader: Reader, value: Record<string, unknown>): void
  write(writer: Writer, draft: Record<string, unknown>): void
}

type Compiled = Pick<Codec, 'read' | 'write'>

/** Returns null where the runtime forbids generated code. */
export function compileStruct(
  fields: readonly BoundField[],
  tags: TagSection | null,
): Compiled | null {
  const source = `'use strict'
    ${fields.map((_, i) => `const { codec: codec${i}, fallback: fallback${i} } = fields[${i}]`).join('\n')}
    return {
      read(reader) { ${readSource(fields, tags)} },
      write(writer, draft) { ${writeSource(fields, tags)} },
    }`
  try {
    // oxlint-disable-next-line no-implied-eval
    const bind = new Function('fields', 'tags', source) as (...parts: unknown[]) => Compiled
    return bind(fields, tags)
  } catch (error) {
    if (error instanceof EvalError) return null
    throw error
  }
}

function readSource(fields: readonly BoundField[], tags: TagSection | null): string {
  const entries = fields.map(
    ({ name, isPlain }, i) =>
      `${JSON.stringify(name)}: ${isPlain ? `codec${i}.read(reader)` : `fallback${i}`}`,
  )
  const lines = [`const value = { ${entries.join(', ')} }`]
  if (tags !== null) lines.push('tags.read(reader, value)')
  return [...lines, 'return value'].join('\n')
}

function writeSource(fields: readonly BoundField[], tags: TagSection | null): string {
  const inDraft = ({ name }: BoundField): string => `draft[${JSON.stringify(name)}]`
  const lines = fields.flatMap((field, i) => {
    const item = inDraft(field)
    return field.isPlain
      ? [`codec${i}.write(writer, ${item} === undefined ? fallback${i} : ${item})`]
      : []
  })
  if (tags !== null) {
    const hasAny = tags.fields.map((field) => `${inDraft(field)} !== undefined`).join(' || ')
    lines.push(`if (${hasAny || 'false'}) tags.write(writer, draft)`, 'else writer.uvarint(0)')
  }
  return lines.join('\n')
}
