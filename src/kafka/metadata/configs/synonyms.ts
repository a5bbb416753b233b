/**
 * Maps topic keys to the broker keys that supply their defaults, and converts between their units.
 */
import type { BrokerConfigName } from './broker/broker-configs.ts'
import type { TopicConfigName } from './topic/topic-configs.ts'

/** A broker key that gives a topic key its value where the topic has none. */
export interface BrokerSynonym {
  readonly key: BrokerConfigName
  /** Converts the broker key's unit to the topic key's. */
  readonly factor: number
}

const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000

function synonym(key: BrokerConfigName, factor = 1): BrokerSynonym {
  return { key, factor }
}

/**
 * For each topic key its broker keys; the first that is set counts (ServerTopicConfigSynonyms in
 * Apache Kafka).
 */
const topicSynonyms: Readonly<Partial<Record<TopicConfigName, readonly BrokerSynonym[]>>> = {
  'segment.bytes': [synonym('log.segment.bytes')],
  'segment.ms': [synonym('log.roll.ms'), synonym('log.roll.hours', HOUR_MS)],
  'segment.jitter.ms': [synonym('log.roll.jitter.ms'), synonym('log.roll.jitter.hours', HOUR_MS)],
  'segment.index.bytes': [synonym('log.index.size.max.bytes')],
  'index.interval.bytes': [synonym('log.index.interval.bytes')],
  preallocate: [synonym('log.preallocate')],
  'file.delete.delay.ms': [synonym('log.segment.delete.delay.ms')],
  'flush.messages': [synonym('log.flush.interval.messages')],
  'flush.ms': [synonym('log.flush.interval.ms'), synonym('log.flush.scheduler.interval.ms')],
  'flush.before.ack': [synonym('log.flush.before.ack')],
  'cleanup.policy': [synonym('log.cleanup.policy')],
  'retention.ms': [
    synonym('log.retention.ms'),
    synonym('log.retention.minutes', MINUTE_MS),
    synonym('log.retention.hours', HOUR_MS),
  ],
  'retention.bytes': [synonym('log.retention.bytes')],
  'local.retention.ms': [synonym('log.local.retention.ms')],
  'local.retention.bytes': [synonym('log.local.retention.bytes')],
  'remote.copy.lag.ms': [synonym('log.remote.copy.lag.ms')],
  'remote.copy.lag.bytes': [synonym('log.remote.copy.lag.bytes')],
  'delete.retention.ms': [synonym('log.cleaner.delete.retention.ms')],
  'min.compaction.lag.ms': [synonym('log.cleaner.min.compaction.lag.ms')],
  'max.compaction.lag.ms': [synonym('log.cleaner.max.compaction.lag.ms')],
  'min.cleanable.dirty.ratio': [synonym('log.cleaner.min.cleanable.ratio')],
  'max.message.bytes': [synonym('message.max.bytes')],
  'max.decompressed.message.bytes': [synonym('max.decompressed.message.bytes')],
  'compression.type': [synonym('compression.type')],
  'compression.gzip.level': [synonym('compression.gzip.level')],
  'compression.lz4.level': [synonym('compression.lz4.level')],
  'compression.zstd.level': [synonym('compression.zstd.level')],
  'message.timestamp.type': [synonym('log.message.timestamp.type')],
  'message.timestamp.before.max.ms': [synonym('log.message.timestamp.before.max.ms')],
  'message.timestamp.after.max.ms': [synonym('log.message.timestamp.after.max.ms')],
  'min.insync.replicas': [synonym('min.insync.replicas')],
  'unclean.leader.election.enable': [synonym('unclean.leader.election.enable')],
}

export function synonymsOfTopicKey(name: TopicConfigName): readonly BrokerSynonym[] {
  return topicSynonyms[name] ?? []
}

/** The topic key that takes its default from this broker key, if there is one. */
export function topicKeyOfSynonym(name: string): { key: string; factor: number } | undefined {
  for (const [key, synonyms] of Object.entries(topicSynonyms)) {
    const found = synonyms.find((it) => it.key === name)
    if (found !== undefined) return { key, factor: found.factor }
  }
  return undefined
}

const chains = new Map<BrokerConfigName, readonly BrokerConfigName[]>()
for (const synonyms of Object.values(topicSynonyms)) {
  const keys = synonyms.map(({ key }) => key)
  for (const key of keys) chains.set(key, keys)
}

/** A broker key and its fallbacks, in order of precedence: `log.roll.ms`, `log.roll.hours`. */
export function synonymsOfBrokerKey(name: BrokerConfigName): readonly BrokerConfigName[] {
  const chain = chains.get(name)
  return chain === undefined ? [name] : chain.slice(chain.indexOf(name))
}

/** Converts a broker value to the topic key's unit. Any negative retention becomes -1 (forever). */
export function convertSynonym({ key, factor }: BrokerSynonym, text: string): string {
  if (factor === 1 && key !== 'log.retention.ms') return text
  const value = Number(text)
  return value < 0 ? '-1' : String(value * factor)
}
