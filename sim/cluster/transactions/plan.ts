/** What a seed decides about its transactions. */
import type { TopicPartition } from '#foundation/base'
import { World } from '#foundation/simulated'

export const TOPIC = 'accounts'
/** Groups commit their offsets for this partition. */
export const FIRST: TopicPartition = { topic: TOPIC, partition: 0 }
export const PARTITIONS: readonly TopicPartition[] = [FIRST, { topic: TOPIC, partition: 1 }]
export const TIMEOUT_CHECK_MS = 500

export interface TransactionPlan {
  readonly producers: number
  readonly timeoutMs: number
  /** `transaction.version` goes from 0 to 2 once this many transactions have begun. */
  readonly upgradeAfter: number
  readonly topicConfigs: Readonly<Record<string, string>>
  /** In some seeds these make the cleaner work on the topic and on both internal topics. */
  readonly nodeProperties: Readonly<Record<string, string>>
  /** At the end all nodes restart, and must rebuild the same state from their logs. */
  readonly checksReplay: boolean
  /**
   * The first fault cuts the group coordinator off until it is replaced. Random faults rarely do
   * that: most cuts are short, and the other nodes have their own troubles.
   */
  readonly deposesCoordinator: boolean
}

/**
 * Uses its own generator, so that the rest of a profile does not depend on it.
 *
 * @param share the fraction of seeds that get a plan
 */
export function drawTransactions(seed: number, share: number): TransactionPlan | null {
  const prng = new World({ seed }).prng('transaction plan')
  if (prng.float() >= share) return null
  const plan = {
    producers: prng.int(2, 3),
    timeoutMs: prng.pick([1_000, 4_000]),
    upgradeAfter: prng.pick([0, 0, 10, Infinity]),
    topicConfigs: prng.chance(0.5) ? { 'segment.ms': '3000' } : {},
    checksReplay: prng.chance(0.3),
    deposesCoordinator: seed % 4 === 2,
    nodeProperties: {},
  }
  if (prng.chance(0.7)) return plan
  return {
    ...plan,
    // All keys differ, so the cleaner may remove only aborted records and their markers.
    topicConfigs: { 'cleanup.policy': 'compact', 'internal.segment.bytes': '1000' },
    nodeProperties: {
      'log.roll.ms': '5000',
      'log.cleaner.backoff.ms': '1000',
      'log.cleaner.delete.retention.ms': '3000',
      'log.cleaner.dedupe.buffer.size': '2097152',
    },
  }
}
