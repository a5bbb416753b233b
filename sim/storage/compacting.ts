import { World } from '#foundation/simulated'

/**
 * For one seed in four: node settings that make all topics compacted, and the cleaner busy. The
 * offsets topic is compacted in any case; here it also rolls often. Empty for the other seeds.
 */
export function compactionProperties(seed: number): [string, string][] {
  const prng = new World({ seed }).prng('compaction')
  if (!prng.chance(0.25)) return []
  return [
    ['log.cleanup.policy', 'compact,delete'],
    ['log.roll.ms', String(prng.pick([200, 1_000]))],
    ['log.cleaner.backoff.ms', String(prng.pick([150, 600]))],
    ['log.cleaner.threads', String(prng.pick([1, 2]))],
    ['log.cleaner.dedupe.buffer.size', '2097152'],
    ['log.cleaner.min.cleanable.ratio', String(prng.pick([0.1, 0.5]))],
  ]
}
