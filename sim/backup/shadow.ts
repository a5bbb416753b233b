/** All that the clients of the original cluster have done, and when. Times are those of a true wall clock. */
import type { TopicPartition, Uuid } from '#foundation/base'
import { logNameOf } from '../../src/operations/backup/names.ts'

/** The pipelines read this topic, one partition each, and write every record to both partitions of {@link OUTPUTS}. */
export const INPUTS = 'inputs'
export const OUTPUTS = 'outputs'
export const PIPELINES = [0, 1]
/** Its records expire, and the group {@link READERS} commits offsets for it. */
export const EVENTS = 'events'
export const READERS = 'readers'
/** Compacted, with tombstones. */
export const TABLE = 'table'
/** It is deleted and made again. */
export const SCRATCH = 'scratch'
/** Its topic `.meta` makes it a replicated log. Each of its batches follows one of {@link EVENTS}. */
export const STORE = 'shop'

/** A request, with all its retries. */
export interface Act {
  readonly sentMs: number
  /** Infinity until it is acknowledged. */
  ackedMs: number
  /** It was sent more than once, so it may take effect again after its acknowledgement. */
  isRepeated: boolean
}

export interface Write {
  readonly act: Act
  readonly key: string
  /** Null for a tombstone. No other write has the same value. */
  readonly value: string | null
}

export interface Commit {
  readonly act: Act
  readonly offset: number
}

/** A topic, a setting or an ACL, which is made once and removed at most once. */
export interface Fact {
  readonly made: Act
  removed: Act | null
}

export class LogShadow implements TopicPartition {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  /** As in the archive. */
  readonly name: string
  /** Its producer has no id, so a retry may write a record again. */
  readonly mayRepeat: boolean
  /** By offset, in ascending order. */
  readonly acked = new Map<number, Write>()
  /** By value. */
  readonly sent = new Map<string | null, Write>()

  constructor(topic: string, topicId: Uuid, partition: number) {
    this.topic = topic
    this.topicId = topicId
    this.partition = partition
    this.name = logNameOf(this)
    this.mayRepeat = topic === EVENTS || topic === SCRATCH
  }
}

export class BackupShadow {
  /** The partitions that producers without transactions write, also those of deleted topics. */
  readonly logs: LogShadow[] = []
  /** By the names of {@link factNames}. */
  readonly facts = new Map<string, Fact>()
  readonly producerIds = new Set<number>()
  /** For each end that {@link STORE} has had, the end of the events to which it refers. */
  readonly references = new Map<number, number>()
  readonly #commits = new Map<string, Commit[]>()

  commitsOf(groupId: string): Commit[] {
    const commits = this.#commits.get(groupId) ?? []
    this.#commits.set(groupId, commits)
    return commits
  }
}

export const factNames = {
  topic: (name: string, id: Uuid) => `the topic ${name} (${id})`,
  setting: (key: string, value: string) => `the setting ${key}=${value}`,
  acl: (principal: string) => `the ACL for ${principal}`,
}
