/**
 * Recognizes the topics that belong to a replicated log or a job queue (their "owner"). Kafka's
 * topics have no labels, so a name only makes a topic a candidate. Clients and brokers confirm it
 * by the topic's settings.
 */
import { DELAYED_SUFFIX, queueTopicsByRole } from './job-queues.ts'

/** `*` stands for the owner's name. */
const TOPIC_NAMES = {
  queue: queueTopicsByRole('*'),
  log: { records: '*', meta: '*.meta' },
} as const

export type TopicRole = keyof typeof TOPIC_NAMES.queue | keyof typeof TOPIC_NAMES.log

export interface OwnerName {
  readonly kind: keyof typeof TOPIC_NAMES
  readonly name: string
}

export interface OwnedTopic {
  readonly topic: string
  readonly role: TopicRole
  /** A queue creates it at its first use. */
  readonly isOptional: boolean
}

/** What each topic of an owner needs, except a queue's history. Owners delete records themselves. */
export const NO_RETENTION = {
  'retention.ms': '-1',
  'retention.bytes': '-1',
  'cleanup.policy': 'delete',
} as const

/**
 * An IncrementalAlterConfigs that deletes this key may give an owner's topic other values. No resource
 * has the key, so the deletion changes nothing, also on a controller that does not know the key.
 */
export const OWNER_GUARD_KEY = 'highwater.owner.guard'

const OPTIONAL_ROLES: readonly string[] = ['state', 'state-meta', 'history']
const MIB = 1024 * 1024

/** Every version creates this topic first, with these partitions and settings, and deletes it last. */
export const OWNER_EVIDENCE = {
  queue: {
    suffix: DELAYED_SUFFIX,
    partitionCount: 20,
    settings: { 'retention.ms': '-1', 'segment.bytes': String(16 * MIB) },
  },
  log: {
    suffix: '.meta',
    partitionCount: 4,
    settings: {
      'retention.ms': '-1',
      'segment.bytes': String(64 * MIB),
      'max.message.bytes': String(MIB),
      'message.timestamp.after.max.ms': '9223372036854775807',
    },
  },
} as const

/** Marks `NAME.delayed` as a queue's. A topic has no labels, so this is Kafka's default and 2 ms. */
export const QUEUE_MARK = { name: 'segment.ms', value: '604800002' }

/** A queue comes first, because it also owns the log of its shared state. */
const KINDS = ['queue', 'log'] as const

/** All topics that an owner of this name can have. The first has the owner's name. */
export function possibleTopicsOf({ kind, name }: OwnerName): OwnedTopic[] {
  return Object.entries(TOPIC_NAMES[kind]).map(([role, pattern]) => ({
    topic: pattern.replace('*', () => name),
    role: role as TopicRole,
    isOptional: OPTIONAL_ROLES.includes(role),
  }))
}

/** The owners that could have a topic of this name. */
export function possibleOwnersOf(topic: string): OwnerName[] {
  if (!/^[\w.-]{1,249}$/.test(topic)) return []
  return KINDS.flatMap((kind) =>
    Object.values(TOPIC_NAMES[kind]).flatMap((pattern) => {
      const [prefix = '', suffix = ''] = pattern.split('*')
      const name = topic.slice(prefix.length, topic.length - suffix.length)
      return name !== '' && prefix + name + suffix === topic ? [{ kind, name }] : []
    }),
  )
}

export function evidenceTopicOf({ kind, name }: OwnerName): string {
  return name + OWNER_EVIDENCE[kind].suffix
}

export function ownerText({ kind, name }: OwnerName): string {
  return `${kind === 'log' ? 'replicated log' : 'job queue'} '${name}'`
}
