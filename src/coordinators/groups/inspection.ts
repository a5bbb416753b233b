/** Decodes the records of consumer groups and share groups for people, as they are stored. */
import { readGroupKey, readSubjectKey } from './epochs/records.ts'
import type { GroupKind } from './kind.ts'
import { groupKinds } from './kinds.ts'
import { readValue } from './records.ts'

const LAYOUTS = new Map(groupKinds.flatMap((kind: GroupKind) => [...(kind.layouts ?? [])]))

interface InspectedRecord {
  readonly type: string
  readonly group: string
  readonly member?: string
  readonly regex?: string
  /** Null for a tombstone. */
  readonly value: unknown
}

/** Returns null for a record of another kind of group. Throws WireError. */
export function inspectGroupRecord(key: Buffer, stored: Buffer | null): InspectedRecord | null {
  const layout = LAYOUTS.get(key.readInt16BE(0))
  if (layout === undefined) return null
  const [type, schema, about] = layout
  const value = stored && readValue(schema, stored)
  if (about === undefined) return { type, group: readGroupKey(key), value }
  const { groupId, subject } = readSubjectKey(key)
  return { type, group: groupId, [about]: subject, value }
}
