import type { TopicPartition } from '#foundation/base'
import type { Clock } from '#foundation/io'
import type { ClusterClient } from '#client'
import type { OpenConnection, TopicOptions } from './api/cluster.ts'
import type { Lifetime } from './lifetime.ts'

/** The client id of the library's own requests. */
export const CLIENT_ID = 'highwater-testing'

/** What a wait is about. */
export interface Subject {
  readonly kind: 'topic' | 'group'
  readonly name: string
}

/** What differs between a cluster in this process and an existing Kafka. */
export interface Backend {
  readonly addresses: readonly string[]
  readonly dir: string | null
  readonly lifetime: Lifetime
  /** The default limit of a wait, and the clock that measures it. */
  readonly timeoutMs: number
  readonly waitClock: Clock
  /** Also creates the initial topics. */
  start(topics: ReadonlyMap<string, TopicOptions>): Promise<void>
  /** A new client, which the caller must close. Without a timeout it gives up soon, for polling. */
  client(timeoutMs?: number): ClusterClient
  /** Lines for an error message: what has happened lately, and what clients did with `subject`. */
  story(subject: Subject | null): string[]
  /** Only a local cluster sees whether a member has fetched from a partition. */
  isYetToFetch?(memberId: string, partition: TopicPartition): boolean
  /** Throws if the library must not write to the topic. */
  checkWritable?(topic: string, client: ClusterClient): Promise<void>
  createTopics(topics: ReadonlyMap<string, TopicOptions>): Promise<void>
  /** Resolves when every running broker has the values. */
  configureGroup(id: string, config: ReadonlyMap<string, string>): Promise<void>
  close(): Promise<OpenConnection[]>
}
