/**
 * Reads group offsets from a CSV file or stdin, and formats them as CSV for export. The format is
 * that of `kafka-consumer-groups`; `#client/groups` parses and writes its lines.
 */
import { readFile } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import { decodeText } from '#foundation/base/text-files'
import { formatOffsetsCsv, parseOffsetsCsv } from '#client/groups'
import type { OffsetLine } from '#client/groups'
import { noteMissing } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'

/** @param path `-` for stdin */
export async function readOffsetsFile(path: string): Promise<OffsetLine[]> {
  const bytes = await (path === '-' ? buffer(process.stdin) : readFile(path))
  let text: string
  try {
    text = decodeText(bytes)
  } catch (error) {
    throw new UsageError(`Cannot import ${path}: ${(error as Error).message}`)
  }
  return parseOffsetsCsv(text)
}

/** Leaves out, and notes, a group whose name would be printed with escapes: it would not come back. */
export function csvOf(
  lines: ReadonlyArray<OffsetLine & { readonly group: string }>,
  namesGroups: boolean,
): string {
  if (!namesGroups) return formatOffsetsCsv(lines.map((it) => ({ ...it, group: null })))
  const odd = new Set(
    lines.map(({ group }) => group).filter((it) => it === '' || it !== oneLine(it)),
  )
  for (const group of odd)
    noteMissing(new Error(`Cannot write the name of group '${group}': export this group alone`))
  return formatOffsetsCsv(lines.filter(({ group }) => !odd.has(group)))
}
