/**
 * Types of the console's requests and responses for a schema registry's subjects and versions. A
 * null figure means "unknown".
 */
import type { Schema } from '#client/decoding'
import type { Listed, ListQuery } from './lists.ts'

/** A schema tells what messages hold, so these calls need the same access. */
export interface SchemaCalls {
  /** What the page decodes by. A text is a GUID. */
  schema: { query: { id: number | string }; value: Schema }
  subjects: { query: ListQuery & { topic?: string | undefined }; value: Listed<SubjectRow> }
  subject: { query: { subject: string }; value: Subject }
  subjectVersion: { query: VersionName; value: SubjectVersion }
  /** The versions that have this schema. */
  versionsWithId: { query: { id: number }; value: readonly VersionName[] }
  /** The versions that refer to this one. */
  referrers: { query: VersionName; value: Referrers }
}

export interface VersionName {
  subject: string
  version: number
}

export interface SubjectRow {
  subject: string
  /** How many are not deleted. */
  versions: number | null
  latest: { version: number; id: number; type: Schema['type'] } | null
  /** The compatibility level that applies. */
  level: string | null
}

export interface Subject {
  /** The oldest first. Messages may still name the id of a deleted one. */
  versions: ReadonlyArray<{ version: number; isDeleted: boolean }>
  level: string | null
}

export interface SubjectVersion extends VersionName {
  id: number
  type: Schema['type']
  text: string
  /** `name` is what the text calls it. */
  references: ReadonlyArray<VersionName & { name: string }>
}

export interface Referrers {
  rows: readonly VersionName[]
  /** How many schemas are left out, because they are too many or the user may not see them. */
  leftOut: number
}

/** A broker whose console has a registry. */
export interface RegistryBroker {
  nodeId: number
  /** Its Kafka host. */
  host: string
  /** Empty if it has no console. */
  httpListener: string
}
