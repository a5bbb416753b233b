/** What a seed decides about disks that lose what they had stored. `losses.ts` has the faults. */
import { World } from '#foundation/simulated'
import { LOG_DIR } from '../profile.ts'
import type { ClusterProfile } from '../profile.ts'

const SECOND_LOG_DIR = '/data2'

/**
 * Adds losses to a cluster of several nodes, and in half the seeds a second log dir. It has its own
 * generator, so the rest of the profile stays. Bit rot excludes it: the two could take every copy.
 */
export function withDiskLosses(profile: ClusterProfile): ClusterProfile {
  if (!canLoseDisks(profile)) return profile
  const prng = new World({ seed: profile.seed }).prng('disk losses')
  const logDirs = prng.chance(0.5) ? [LOG_DIR] : [LOG_DIR, SECOND_LOG_DIR]
  const nodes = profile.nodes.map((node) => ({
    ...node,
    properties: new Map(node.properties)
      .set('log.dirs', logDirs.join(','))
      // Dropped flushes leave holes, and only the scrub finds those that no client reads.
      .set('log.scrub.interval.ms', '2000'),
  }))
  return { ...profile, nodes, diskLosses: prng.int(1, 4) }
}

export function canLoseDisks({ nodes, rottingNode }: ClusterProfile): boolean {
  return nodes.length > 1 && rottingNode === null
}
