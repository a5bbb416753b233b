/**
 * Reads the settings of a share group that its partitions' leaders apply, such as the lock
 * duration, the delivery limit and the dead-letter topic.
 */
import {
  DEAD_LETTER_TOPIC,
  DEAD_LETTERS_SINCE,
  groupSettings,
  SHARE_VERSION,
} from '#kafka/metadata'
import type { LeadingNode } from '../lookup.ts'

export interface ShareRules {
  readonly lockMs: number
  readonly deliveriesMax: number
  /** No new record is delivered while this many are unfinished. See `Runs.load`. */
  readonly locksMax: number
  readonly mayRenew: boolean
  readonly isReadCommitted: boolean
  /** Null if dead records are only archived. */
  readonly deadLetterTopic: string | null
  /** Dead letters carry the key, value and headers of their records. */
  readonly copiesRecords: boolean
}

export function rulesOf(node: LeadingNode, groupId: string): ShareRules {
  const image = node.image()
  const settings = groupSettings(image, node.brokerSettings(), groupId)
  const hasDeadLetters = image.features.level(SHARE_VERSION) >= DEAD_LETTERS_SINCE
  return {
    lockMs: settings.get('share.record.lock.duration.ms'),
    deliveriesMax: settings.get('share.delivery.count.limit'),
    locksMax: settings.get('share.partition.max.record.locks'),
    mayRenew: settings.get('share.renew.acknowledge.enable'),
    isReadCommitted: settings.get('share.isolation.level') === 'read_committed',
    deadLetterTopic: (hasDeadLetters && settings.get(DEAD_LETTER_TOPIC)) || null,
    copiesRecords: settings.get('errors.deadletterqueue.copy.record.enable'),
  }
}
