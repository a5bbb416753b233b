/**
 * Types of the web console's POST requests and responses: read-only queries, reads of messages, and
 * changes to the cluster. Bytes are sent as base64.
 */
import type { Schema } from '#client/decoding'
import type { Clue, Filter, PathsSeen } from '#client/search'
import type { AccessChanges, AccessQuestions } from './access.ts'
import type { PlannedSkip, Skip } from './groups.ts'
import type {
  JobDescription,
  JobList,
  JobState,
  LetterChoice,
  ListedSchedule,
} from './job-queues.ts'
import type { Listed, ListQuery } from './lists.ts'
import type { LogCalls } from './logs.ts'
import type { RegistryBroker, SchemaCalls } from './schemas.ts'
import type { NewTopic, PurgeCut, TopicDefaults, TopicPlan, TopicSize } from './topics.ts'
import type { Acks, Findings, Survival, WalkSettings } from './views.ts'

/** Calls that only read, and reveal no message. */
export interface Questions extends AccessQuestions {
  topicDefaults: { query: object; value: TopicDefaults }
  /** What a change of a setting would delete. A null topic means all brokers. */
  planSetting: {
    query: { topic: string | null; key: string; value: string | null }
    value: { sentence: string }
  }
  planPurge: {
    query: { topic: string; partition: number | null; before: Position }
    value: TopicPlan & { cuts: PurgeCut[] }
  }
  planDeletion: { query: { topic: string }; value: TopicPlan & { size: TopicSize | null } }
  doctor: { query: object; value: Findings }
  planOffsets: {
    query: { group: string; topic: string; partition?: number | undefined; to: Position }
    value: OffsetMove[]
  }
  planImport: { query: { group: string; csv: string }; value: OffsetMove[] }
  exportOffsets: { query: { group: string }; value: { csv: string } }
  registryBrokers: { query: object; value: { rows: RegistryBroker[]; unknown: string[] } }
}

/** Calls that reveal messages. */
export interface MessageCalls extends SchemaCalls, LogCalls {
  planSkip: { query: { group: string; topic: string; partition: number }; value: PlannedSkip }
  ranges: {
    query: { topic: string; partition: number | null; from: Position }
    value: {
      topicId: string
      ranges: Range[]
      /** The partitions that have no range. */
      unreadable: Scan['failures']
      /** The partitions whose leader cannot confirm that the range ends at the newest record. */
      unconfirmed: number[]
    }
  }
  scan: { query: ScanQuery; value: Scan }
  record: { query: { topic: string; partition: number; offset: number }; value: Message }
  lines: { query: { topic: string; partition: number; offsets: number[] }; value: Lines }
  jobs: { query: ListQuery & { queue: string; state: JobState }; value: JobList }
  job: { query: { queue: string; id: string }; value: JobDescription }
  schedules: { query: ListQuery & { queue: string }; value: Listed<ListedSchedule> }
}

/** Calls that change the cluster. */
export interface Changes extends AccessChanges {
  createTopic: { query: NewTopic; value: Done }
  /** `partitions` is the new total. */
  addPartitions: { query: { topic: string; partitions: number } & Force; value: Done }
  purge: { query: { topic: string; topicId: string; cuts: PurgeCut[] } & Force; value: Done }
  deleteTopic: { query: { topic: string; topicId: string } & Force; value: Done }
  /** An empty list of topics means all brokers. A null value removes the override. */
  configure: { query: { topics: string[]; key: string; value: string | null } & Force; value: Done }
  flush: { query: { topic: string | null }; value: Done }
  moveOffsets: { query: { group: string; moves: OffsetMove[] } & Force; value: Done }
  skipRecord: { query: Skip & Force; value: Done }
  deleteGroup: { query: { group: string } & Force; value: Done }
  retryLetters: { query: LetterChoice; value: Done }
  deleteLetters: { query: LetterChoice; value: Done }
  cancelJob: { query: { queue: string; id: string; token?: number | undefined }; value: Done }
  runJob: { query: { queue: string; id: string; token?: number | undefined }; value: Done }
  cancelAllJobs: { query: { queue: string }; value: Done }
  pauseQueue: { query: { queue: string }; value: Done }
  resumeQueue: { query: { queue: string }; value: Done }
  runSchedule: { query: { queue: string; name: string }; value: Done }
  removeSchedule: { query: { queue: string; name: string }; value: Done }
  deleteQueue: { query: { queue: string }; value: Done }
  produce: { query: NewMessage & Force; value: Produced }
  walk: { query: WalkSettings; value: Done }
}

/** A change that would break a log or a queue is refused with `canForce`, unless it has this. */
interface Force {
  force?: boolean | undefined
}

export interface Done {
  /** What changed, in one sentence. The node also logs it as an event. */
  done: string
}

/** A place in each partition. */
export type Position =
  | { kind: 'start' }
  | { kind: 'end' }
  | { kind: 'offset'; offset: number }
  | { kind: 'time'; timestampMs: number }

export interface OffsetMove {
  topic: string
  partition: number
  /** Null: the group has committed nothing here. */
  current: number | null
  offset: number
  /** The offset that was typed or imported, if it lies outside the log. */
  asked?: number | undefined
}

/** Offsets of one partition that are still to be read. `to` is exclusive. */
export interface Range {
  partition: number
  from: number
  to: number
}

/** What a scan has left of a range. */
export interface Rest extends Range {
  /** The timestamp of the last record that was looked at. Absent before the first. */
  reachedMs?: number | undefined
}

export interface ScanQuery {
  topic: string
  ranges: Rest[]
  direction: 'forward' | 'backward'
  /** Text that the page must show in the key, the value or a header. */
  search: string
  /** The other conditions. */
  filter?: Omit<Filter, 'text'> | undefined
  /** What the page has learnt from schemas, by their id. The empty id is the user's own schema. */
  clues?: Record<string, Clue[]> | undefined
  /** How the page shows values: `text`, `hex`, `AVRO` or `PROTOBUF`. Otherwise it chooses by itself. */
  format?: string | undefined
  /** Whether the page decodes the frames of a schema registry. */
  hasRegistry?: boolean | undefined
  /** The ranges share it equally, and each gets at least one. A large message counts as several, and a small candidate as a fraction. */
  limit: number
}

export interface Scan {
  messages: Message[]
  /** How many records were looked at. Offsets do not tell: markers and compaction leave gaps. */
  scanned: number
  /** How many of them may match, but cannot be decoded by the page either. */
  undecoded: number
  paths: PathsSeen
  /** Pass these to the next scan to continue. */
  rest: Rest[]
  /** The partitions that could not be read. They stay in `rest`. */
  failures: Array<{ partition: number; problem: string }>
}

/** Whole records as `highwater consume --format json` prints them. */
export interface Lines {
  text: string
  /** How many of the offsets this answer covers. Ask again for the others. */
  taken: number
  /** Those without a line: they are gone, or their transaction is not committed. */
  skipped: number
}

/** The first bytes of a key or value, and its whole size. */
export interface Bytes {
  base64: string
  size: number
  /** What a record of a coordinator's topic means, as JSON. A preview has only its beginning. */
  decoded?: string
}

export interface Message {
  partition: number
  offset: number
  timestampMs: number
  key: Bytes | null
  value: Bytes | null
  headers: Array<{ key: string; value: Bytes | null }>
  /** A preview may list fewer. */
  headerCount: number
  /** Null: it was not sent in a transaction. */
  transaction: Transaction | null
  /** It needs a schema, so only the page can tell whether it matches the search. It is whole. */
  isCandidate?: true
}

/** `pending`: this transaction or an earlier one was still open when the record was read. */
export type Transaction = 'committed' | 'aborted' | 'pending'

export interface NewMessage {
  topic: string
  /** Null: chosen by the key. */
  partition: number | null
  acks: Acks
  key: string | null
  value: string | null
  headers: Array<{ key: string; value: string | null }>
}

export interface Produced extends Done {
  partition: number
  /** Null with acks=0. */
  offset: number | null
  survival: readonly Survival[]
}

export type { Schema }
