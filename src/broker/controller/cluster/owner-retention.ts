/**
 * Rejects a change of settings that would let retention or compaction delete the records of a
 * replicated log, a job queue or an internal topic. The controller makes this check, and so does the
 * broker that forwards the request: its controller may be Apache Kafka's, or have other defaults.
 */
import {
  evidenceTopicOf,
  NO_RETENTION,
  OWNER_EVIDENCE,
  OWNER_GUARD_KEY,
  ownerText,
  possibleOwnersOf,
  possibleTopicsOf,
  QUEUE_MARK,
} from '#foundation/base'
import type { OwnerName } from '#foundation/base'
import { configResourceTypes, INTERNAL_TOPICS, resolveTopicConfig } from '#kafka/metadata'
import type { BrokerSettings, ConfigResource, MetadataImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { ApiError } from '../decision.ts'
import { withChanges } from './config-edits.ts'
import type { ConfigChanges } from './config-edits.ts'

type Key = keyof typeof NO_RETENTION

const KEYS = Object.keys(NO_RETENTION) as Key[]
const NONE: ReadonlyMap<string, string> = new Map()
const REMOVAL_ADVICE =
  'AlterConfigs removes each setting that it does not name: repeat them all, or use IncrementalAlterConfigs'

/** @param broker this node's settings, which stand for those of the other brokers */
export function ownerRetentionError(
  image: MetadataImage,
  { type, name }: ConfigResource,
  changes: ConfigChanges,
  broker: BrokerSettings,
): ApiError | null {
  if (changes.get(OWNER_GUARD_KEY) === null) return null
  const harm =
    type === configResourceTypes.TOPIC
      ? (harmToInternalTopic(image, name, changes) ?? harmToTopic(image, name, changes, broker))
      : type === configResourceTypes.BROKER
        ? harmOfDefaults(image, name, changes, broker)
        : null
  if (harm === null) return null
  const message = `${harm}. The option --force of 'highwater config' overrides this`
  return { code: errorCodes.POLICY_VIOLATION, message }
}

/** Only a removal counts. A value that the request names is the operator's choice, as in Apache Kafka. */
function harmToInternalTopic(
  image: MetadataImage,
  topic: string,
  changes: ConfigChanges,
): string | null {
  const internal = INTERNAL_TOPICS.find(({ name }) => name === topic)
  if (internal === undefined) return null
  const current = image.configs.ofTopic(topic)
  // Retention does not apply to a topic that is only compacted.
  const keys = current.get('cleanup.policy') === 'compact' ? ['cleanup.policy'] : KEYS
  const removed = keys.filter((key) => current.has(key) && changes.get(key) === null)
  if (removed.length === 0) return null
  const settings = removed.map((key) => `${key}=${current.get(key)}`).join(', ')
  return `Topic '${topic}' stores the state of ${internal.feature}, which could be deleted without ${settings}. ${REMOVAL_ADVICE}`
}

/** A removal counts even if the default is right, because each broker's file may have another. */
function harmToTopic(
  image: MetadataImage,
  topic: string,
  changes: ConfigChanges,
  broker: BrokerSettings,
): string | null {
  const current = image.configs.ofTopic(topic)
  const harmful = KEYS.filter((key) => {
    const value = changes.get(key)
    if (value === undefined || value === (current.get(key) ?? null)) return false
    return value?.trim() !== NO_RETENTION[key]
  })
  const owner = harmful.length === 0 ? undefined : ownerOf(image, topic, broker)
  if (owner === undefined) return null
  const advice = harmful.some((key) => changes.get(key) === null) ? `. ${REMOVAL_ADVICE}` : ''
  return `Topic '${topic}' belongs to ${ownerText(owner)}, whose records could be deleted without ${needed(harmful)}${advice}`
}

/** A topic lacks its own value if somebody else has declared it, or if a policy has refused that value. */
function harmOfDefaults(
  image: MetadataImage,
  brokerName: string,
  changes: ConfigChanges,
  broker: BrokerSettings,
): string | null {
  const current = image.configs.of(configResourceTypes.BROKER, brokerName)
  const settingsWith = (values: ReadonlyMap<string, string>): BrokerSettings =>
    brokerName === ''
      ? broker.withDynamic(NONE, values)
      : broker.withDynamic(values, image.configs.ofDefaultBroker())
  const [before, after] = [settingsWith(current), settingsWith(withChanges(current, changes))]
  const harmful = KEYS.filter((key) => {
    const value = valueOf(key, NONE, after)
    return value !== NO_RETENTION[key] && value !== valueOf(key, NONE, before)
  })
  if (harmful.length === 0) return null
  for (const { name: topic } of image.topics) {
    const inherited = harmful.filter((key) => !image.configs.ofTopic(topic).has(key))
    const owner = inherited.length === 0 ? undefined : ownerOf(image, topic, before)
    if (owner !== undefined)
      return `Topic '${topic}' inherits this default, and belongs to ${ownerText(owner)}, whose records could be deleted. First set ${needed(inherited)} on all its topics`
  }
  return null
}

function needed(keys: readonly Key[]): string {
  return keys.map((key) => `${key}=${NO_RETENTION[key]}`).join(', ')
}

function valueOf(key: Key, own: ReadonlyMap<string, string>, broker: BrokerSettings): string {
  return String(resolveTopicConfig(key, own, broker))
}

/** Undefined for a queue's history too, which retention deletes. */
function ownerOf(
  image: MetadataImage,
  topic: string,
  broker: BrokerSettings,
): OwnerName | undefined {
  if (image.topics.byName(topic) === undefined) return undefined
  return possibleOwnersOf(topic).find(
    (owner) =>
      possibleTopicsOf(owner).some((it) => it.topic === topic && it.role !== 'history') &&
      exists(image, owner, broker),
  )
}

/**
 * Either the settings that an owner gives its first topic prove it, or its topics have the partitions
 * and the unlimited retention without which it does not open. The latter finds topics that were
 * declared by hand, or have lost settings. A controller cannot read a log's header, as a client does.
 */
function exists(image: MetadataImage, owner: OwnerName, broker: BrokerSettings): boolean {
  const countOf = (topic: string): number => image.topics.byName(topic)?.partitions.length ?? 0
  const { partitionCount, settings } = OWNER_EVIDENCE[owner.kind]
  const evidence = evidenceTopicOf(owner)
  if (countOf(evidence) < partitionCount) return false
  const own = image.configs.ofTopic(evidence)
  const matchCount = Object.entries(settings).filter(([key, it]) => own.get(key) === it).length
  const keepsRecords = valueOf('retention.ms', own, broker) === NO_RETENTION['retention.ms']
  if (owner.kind === 'queue') {
    if (matchCount === 2 || own.get(QUEUE_MARK.name) === QUEUE_MARK.value) return true
    const isWhole = possibleTopicsOf(owner).every((it) => it.isOptional || countOf(it.topic) > 0)
    return isWhole && (keepsRecords || matchCount > 0)
  }
  const isExact = countOf(evidence) === partitionCount && countOf(owner.name) === 1
  const flushes = own.get('flush.before.ack') === 'true'
  return matchCount >= 3 || (keepsRecords && (isExact || flushes))
}
