/**
 * Finds settings that make one broker delete data that the other brokers would keep. As in Apache
 * Kafka, each broker acts on its own values while it leads a partition or coordinates a group.
 * Pure.
 */
import { convertSynonym, synonymsOfTopicKey } from '#kafka/metadata'
import type { Setting } from '#client/admin'
import type { BrokerFacts, ClusterFacts } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

const AGE_SYNONYMS = synonymsOfTopicKey('retention.ms')

/** Each entry has the keys of one setting. The first key that has a value counts. */
const DELETING_SETTINGS: ReadonlyArray<readonly string[]> = [
  AGE_SYNONYMS.map(({ key }) => key),
  ['log.retention.bytes'],
  ['log.cleanup.policy'],
  ['log.cleaner.delete.retention.ms'],
  ['log.cleaner.min.compaction.lag.ms'],
  ['retention.suspended'],
  ['offsets.retention.minutes'],
  ['producer.id.expiration.ms'],
  ['transactional.id.expiration.ms'],
  ['group.share.delivery.count.limit'],
]

export const DELETING_KEYS: readonly string[] = DELETING_SETTINGS.flat()

export function checkRetention({ brokers }: ClusterFacts): Finding[] {
  return findingOf(
    DELETING_SETTINGS.flatMap((keys) => differenceIn(brokers, keys)),
    {
      check: 'retention-differs',
      severity: 'warning',
      problem:
        'One broker deletes or gives up what the others keep, as soon as it leads a partition or coordinates a group',
      advice:
        "Give all brokers the same value: in their files, or with 'highwater config set broker default <key>=<value>' if the key can change while they run",
    },
  )
}

function differenceIn(brokers: readonly BrokerFacts[], keys: readonly string[]): string[] {
  const found = brokers.flatMap(({ id, settings }) => {
    const [setting] = keys.flatMap((key) => settings?.get(key) ?? [])
    // Apache Kafka's brokers lack the keys that are specific to Highwater.
    return setting === undefined ? [] : [{ id, ...setting }]
  })
  if (new Set(found.map(normalValueOf)).size < 2) return []
  return [found.map(({ id, key, value }) => `${key}=${value} on broker ${id}`).join(', ')]
}

/** The same text for all spellings of a value: an age in milliseconds, and a list in order. */
function normalValueOf({ key, value }: Setting): string {
  const synonym = AGE_SYNONYMS.find((it) => it.key === key)
  if (synonym !== undefined) return convertSynonym(synonym, value)
  return value
    .toLowerCase()
    .split(/\s*,\s*/)
    .sort()
    .join()
}
