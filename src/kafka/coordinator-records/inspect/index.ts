/**
 * Decodes the stored records of consumer, share and streams groups for display. This folder is a
 * separate entry point, so that a node does not load it with the coordinator.
 */
import { layouts as consumer } from '../consumer-groups/index.ts'
import { readGroupKey, readSubjectKey, readValue } from '../index.ts'
import { layouts as share } from '../share-groups/index.ts'
import { layouts as streams } from '../streams-groups/index.ts'

const LAYOUTS = new Map([...consumer, ...share, ...streams])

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
