/** What the page and its decoder worker say to each other. */
import type { Schema, SchemaId } from '#client/decoding'
import type { Clue, Filter, PathsSeen, Verdict } from '#client/search'
import type { Message } from '../state/contract.ts'

export type Job =
  | ({ schema: Schema } & ({ bytes: Uint8Array; isFramed: boolean } | { json: string }))
  | SearchJob

/** Many records in one job, of which only the verdicts come back. */
export interface SearchJob {
  readonly candidates: readonly Message[]
  readonly filter: Filter
  /** As in `Decoding`. */
  readonly format: string
  /** Those that could be fetched. The empty id is the user's own schema for values. */
  readonly schemas: ReadonlyMap<SchemaId, Schema>
}

export interface Judged {
  readonly verdicts: readonly Verdict[]
  readonly paths: PathsSeen
  /** What the schemas of these candidates tell the back end, by their id. */
  readonly clues: Record<string, Clue[]>
}

export type Result = string | Uint8Array | Judged

export type Reply = { result: Result } | { error: string }
