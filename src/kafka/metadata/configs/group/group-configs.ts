/**
 * Declares the configuration keys that can be set on a single group
 * (org.apache.kafka.coordinator.group.GroupConfig).
 */
import { brokerConfigs } from '../broker/broker-configs.ts'
import type { BrokerConfigName, BrokerConfigValue } from '../broker/broker-configs.ts'
import { bool, choice, int, text } from '../definition.ts'
import type { ConfigDefinition, ValueOf } from '../definition.ts'

// The values of `share.auto.offset.reset`: where a share group begins in a partition that is new to it.

export type OffsetReset =
  | { readonly to: 'earliest' | 'latest' }
  /** At the first record that is at most this old. */
  | { readonly to: 'by_duration'; readonly durationMs: number }

/** An ISO 8601 duration of days, hours, minutes and seconds, as `java.time.Duration.parse` reads it. */
const DURATION =
  /^\+?P(?!$)(?:(\d{1,9})D)?(?:T(?!$)(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,12}(?:[.,]\d{0,9})?)S)?)?$/i
const BY_DURATION = 'by_duration:'
const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000]

/** Returns null if the text is no such value. */
export function parseOffsetReset(text: string): OffsetReset | null {
  if (text === 'earliest' || text === 'latest') return { to: text }
  const match = text.startsWith(BY_DURATION) ? DURATION.exec(text.slice(BY_DURATION.length)) : null
  if (match === null) return null
  const amounts = UNITS_MS.map((ms, at) => ms * Number(match[at + 1]?.replace(',', '.') ?? 0))
  return { to: 'by_duration', durationMs: Math.round(amounts.reduce((sum, ms) => sum + ms)) }
}

type NumberKey = {
  [K in BrokerConfigName]: BrokerConfigValue<K> extends number ? K : never
}[BrokerConfigName]

/** The broker keys that give a group's key its default and its bounds. */
export interface BrokerKeys {
  readonly fallback: BrokerConfigName
  readonly min?: NumberKey
  readonly max?: NumberKey
}

export type GroupConfigDefinition<T = unknown> = ConfigDefinition<T> & {
  readonly broker?: BrokerKeys
}

function bounded(
  broker: BrokerKeys & { readonly fallback: NumberKey },
  doc: string,
): GroupConfigDefinition<number> {
  return { ...int(brokerConfigs[broker.fallback].defaultValue, { min: 0, doc }), broker }
}

/** A key that takes the same values as the broker's key, within the bounds that it has. */
function inherited<K extends BrokerConfigName>(
  broker: BrokerKeys & { readonly fallback: K },
  documentation: string,
): GroupConfigDefinition<BrokerConfigValue<K>> {
  const definition = brokerConfigs[broker.fallback] as ConfigDefinition
  return { ...definition, documentation, broker } as GroupConfigDefinition<BrokerConfigValue<K>>
}

export const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'

export const groupConfigs = {
  'consumer.session.timeout.ms': bounded(
    {
      fallback: 'group.consumer.session.timeout.ms',
      min: 'group.consumer.min.session.timeout.ms',
      max: 'group.consumer.max.session.timeout.ms',
    },
    'Time without a heartbeat after which a member is removed from the consumer group.',
  ),
  'consumer.heartbeat.interval.ms': bounded(
    {
      fallback: 'group.consumer.heartbeat.interval.ms',
      min: 'group.consumer.min.heartbeat.interval.ms',
      max: 'group.consumer.max.heartbeat.interval.ms',
    },
    'Heartbeat interval given to the members of the consumer group.',
  ),
  'consumer.assignment.interval.ms': bounded(
    {
      fallback: 'group.consumer.assignment.interval.ms',
      min: 'group.consumer.min.assignment.interval.ms',
      max: 'group.consumer.max.assignment.interval.ms',
    },
    'Shortest time between two assignments of the consumer group.',
  ),
  'share.session.timeout.ms': bounded(
    {
      fallback: 'group.share.session.timeout.ms',
      min: 'group.share.min.session.timeout.ms',
      max: 'group.share.max.session.timeout.ms',
    },
    'Time without a heartbeat after which a member is removed from the share group.',
  ),
  'share.heartbeat.interval.ms': bounded(
    {
      fallback: 'group.share.heartbeat.interval.ms',
      min: 'group.share.min.heartbeat.interval.ms',
      max: 'group.share.max.heartbeat.interval.ms',
    },
    'Heartbeat interval given to the members of the share group.',
  ),
  'share.assignment.interval.ms': bounded(
    {
      fallback: 'group.share.assignment.interval.ms',
      min: 'group.share.min.assignment.interval.ms',
      max: 'group.share.max.assignment.interval.ms',
    },
    'Shortest time between two assignments of the share group.',
  ),
  'share.record.lock.duration.ms': bounded(
    {
      fallback: 'group.share.record.lock.duration.ms',
      min: 'group.share.min.record.lock.duration.ms',
      max: 'group.share.max.record.lock.duration.ms',
    },
    'How long a member may hold a record before another can get it.',
  ),
  'share.delivery.count.limit': bounded(
    {
      fallback: 'group.share.delivery.count.limit',
      min: 'group.share.min.delivery.count.limit',
      max: 'group.share.max.delivery.count.limit',
    },
    'How often the group is given a record before it gives the record up.',
  ),
  'share.partition.max.record.locks': bounded(
    {
      fallback: 'group.share.partition.max.record.locks',
      min: 'group.share.min.partition.max.record.locks',
      max: 'group.share.max.partition.max.record.locks',
    },
    'How many records of one partition the group may have in flight.',
  ),
  'share.auto.offset.reset': {
    ...text('latest', {
      wanted: 'earliest, latest, or by_duration: and a time such as PT1H or P7D',
      doc: 'Where the group begins in a partition that it has not read yet.',
    }),
    allows: (value: string) => parseOffsetReset(value) !== null,
  },
  'share.isolation.level': choice('read_uncommitted', ['read_committed', 'read_uncommitted'], {
    doc: 'With read_committed the group gets no records of open or aborted transactions.',
  }),
  'share.renew.acknowledge.enable': bool(true, {
    doc: 'Lets a member renew the lock on a record.',
  }),
  [DEAD_LETTER_TOPIC]: text('', {
    pattern: /^(?!__)[\w.-]{0,249}$/,
    wanted: 'the name of a topic that does not begin with __',
    doc: 'The topic that gets a dead letter for each record that the share group gives up. Empty: none.',
  }),
  'errors.deadletterqueue.copy.record.enable': bool(false, {
    doc: "Gives a dead letter the record's key, value and headers, and not only headers that say where it is.",
  }),
  'streams.session.timeout.ms': bounded(
    {
      fallback: 'group.streams.session.timeout.ms',
      min: 'group.streams.min.session.timeout.ms',
      max: 'group.streams.max.session.timeout.ms',
    },
    'Time without a heartbeat after which a member is removed from the streams group.',
  ),
  'streams.heartbeat.interval.ms': bounded(
    {
      fallback: 'group.streams.heartbeat.interval.ms',
      min: 'group.streams.min.heartbeat.interval.ms',
      max: 'group.streams.max.heartbeat.interval.ms',
    },
    'Heartbeat interval given to the members of the streams group.',
  ),
  'streams.assignment.interval.ms': bounded(
    {
      fallback: 'group.streams.assignment.interval.ms',
      min: 'group.streams.min.assignment.interval.ms',
      max: 'group.streams.max.assignment.interval.ms',
    },
    'Shortest time between two assignments of the streams group.',
  ),
  'streams.initial.rebalance.delay.ms': inherited(
    { fallback: 'group.streams.initial.rebalance.delay.ms' },
    'How long the streams group, when it is empty, waits for more members before it assigns tasks.',
  ),
  'streams.num.standby.replicas': inherited(
    { fallback: 'group.streams.num.standby.replicas', max: 'group.streams.max.standby.replicas' },
    'How many other instances keep a copy of the state of each task. The application cannot set that.',
  ),
  'streams.assignor.name': text(null, {
    oneOf: ['sticky'],
    doc: 'The way of assigning tasks to the members of the streams group. Without a value it is sticky too.',
  }),
  'streams.rack.aware.assignment.tags': inherited(
    { fallback: 'group.streams.rack.aware.assignment.tags' },
    'Client tags that each member should have. One that lacks a tag is told so. The assignor does not place tasks by them.',
  ),
  'streams.task.offset.interval.ms': inherited(
    {
      fallback: 'group.streams.task.offset.interval.ms',
      min: 'group.streams.min.task.offset.interval.ms',
    },
    'How often the members are asked to report the offsets of their stores.',
  ),
  'streams.acceptable.recovery.lag': inherited(
    { fallback: 'group.streams.acceptable.recovery.lag' },
    'The members are told that a store has caught up if it lacks at most this many records.',
  ),
}

export type GroupConfigName = keyof typeof groupConfigs
export type GroupConfigValue<K extends GroupConfigName> = ValueOf<(typeof groupConfigs)[K]>

export const groupConfigNames = Object.keys(groupConfigs) as readonly GroupConfigName[]

/** The declaration of a group's key; undefined: there is no such key. */
export function groupConfig(name: string): GroupConfigDefinition | undefined {
  if (!Object.hasOwn(groupConfigs, name)) return undefined
  return groupConfigs[name as GroupConfigName] as GroupConfigDefinition
}
