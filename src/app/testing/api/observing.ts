/** The public types of topics, groups and requests. */

/** Kafka's configuration keys and their values. */
export type Config = Readonly<Record<string, string | number | boolean>>

export interface WaitOptions {
  /** Default: the cluster's `timeoutMs`. */
  readonly timeoutMs?: number
}

/** Strings are written as UTF-8, bytes and null as they are, and everything else as JSON. */
export interface SeedRecord {
  readonly key?: unknown
  readonly value: unknown
  readonly headers?: Readonly<Record<string, unknown>>
  /** Default: by the key, as Java's producer does. Records without a key take turns. */
  readonly partition?: number
  /** Default: the cluster's time. */
  readonly timestampMs?: number
}

export interface ReadOptions extends WaitOptions {
  /** Default: all partitions. */
  readonly partition?: number
  /** Default `read_committed`, which leaves out open and aborted transactions. */
  readonly isolation?: 'read_committed' | 'read_uncommitted'
}

/** What the option `as` makes of a value. */
export interface ValueFormats {
  text: string | null
  json: unknown
  buffer: Buffer | null
}

export type ValueFormat = keyof ValueFormats

export interface FormatOptions<As extends ValueFormat> extends ReadOptions {
  /** Default `text`. With `buffer`, keys and headers are buffers too. */
  readonly as?: As
}

export interface TopicRecord<As extends ValueFormat = 'text'> {
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  readonly key: (As extends 'buffer' ? Buffer : string) | null
  readonly value: ValueFormats[As]
  /** If a name occurs several times, this has its last value. */
  readonly headers: Record<string, (As extends 'buffer' ? Buffer : string) | null>
}

export interface Topic {
  readonly name: string
  /** Writes records with `acks=all`. A string or bytes stand for a record with that value. */
  seed(records: readonly (string | Uint8Array | SeedRecord)[], options?: WaitOptions): Promise<void>
  /** What a consumer can read now, ordered by partition and offset. No group is involved. */
  records<As extends ValueFormat = 'text'>(options?: FormatOptions<As>): Promise<TopicRecord<As>[]>
  /** The values of {@link records}. */
  values<As extends ValueFormat = 'text'>(options?: FormatOptions<As>): Promise<ValueFormats[As][]>
  /** Waits until the topic exists and has at least `count` records. */
  has(count: number, options?: ReadOptions): Promise<void>
  /** Waits until the topic has a record, old or new, for which `matches` is true, and returns it. */
  waitFor<As extends ValueFormat = 'text'>(
    matches: (record: TopicRecord<As>) => unknown,
    options?: FormatOptions<As>,
  ): Promise<TopicRecord<As>>
}

export interface GroupMember {
  readonly memberId: string
  readonly clientId: string
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[]
}

export interface CommittedOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

export interface StableOptions extends WaitOptions {
  /** The exact number of members. Default: at least one. */
  readonly members?: number
}

/** A classic group, a consumer group of the new protocol, or a share group. */
export interface Group {
  readonly id: string
  /** Waits until the members have their partitions and have begun to fetch. */
  stable(options?: StableOptions): Promise<GroupMember[]>
  /**
   * Waits until the group has committed all records of the topics that it reads. In a share group,
   * each must be accepted or dead.
   */
  caughtUp(options?: WaitOptions): Promise<void>
  /** The committed offsets, ordered by topic and partition. Of a share group, its start offsets. */
  offsets(options?: WaitOptions): Promise<CommittedOffset[]>
  /**
   * Changes the group's settings, such as `share.auto.offset.reset`. The group need not exist yet.
   * `reset()` removes them. Throws NEEDS_OWN_CLUSTER on an existing Kafka.
   */
  configure(config: Config): Promise<void>
}

export interface RequestFilter {
  /** Kafka's name of the API, such as `Produce`. */
  readonly api?: string
  readonly clientId?: string
  readonly broker?: number
  readonly topic?: string
  readonly group?: string
}

export interface ClientRequest {
  readonly api: string
  readonly version: number
  readonly clientId: string | null
  readonly broker: number
  /** The cluster's time when the request arrived. */
  readonly timestampMs: number
  /** The topics and groups that the request names. */
  readonly topics: readonly string[]
  readonly groups: readonly string[]
  /** The fields, named as in `highwater/protocol`. Record batches are replaced by null. */
  readonly body: Readonly<Record<string, unknown>>
  /** The names of the errors in the response; null if the client has got no response. */
  readonly errors: readonly string[] | null
}
