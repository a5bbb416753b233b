/**
 * Seeds whose commits are so large that the journal learns how fast its disk is
 * (src/storage/log/disk/fsync-size.ts), and syncs segments before its ring is half full.
 */
import { World } from '#foundation/simulated'
import type { Profile } from './profile.ts'

/** The journal starts with a quarter of this, and syncs segments early only once it has grown. */
const LARGE_JOURNAL_BYTES = 8 * 1024 * 1024
/** A disk that is fast, one that is slow, and one that the journal takes for each in turn. */
const SYNC_MS = [
  [0.1, 1],
  [6, 20],
  [0.1, 10],
] as const

/** Changes every eighth seed. These have fewer operations and faults, because each costs more. */
export function withLargeCommits(profile: Profile): Profile {
  const { seed, properties, operations, faults, disk } = profile
  if (seed % 8 !== 6) return profile
  return {
    ...profile,
    hasLargeCommits: true,
    flush: { kind: 'beforeAck', explicit: true },
    properties: new Map([
      ...properties,
      ['log.flush.before.ack', 'true'],
      ['log.flush.journal.bytes', String(LARGE_JOURNAL_BYTES)],
    ]),
    disk: { ...disk, syncMs: new World({ seed }).prng('large commits').pick(SYNC_MS) },
    operations: Math.min(operations, 200),
    faults: Math.min(faults, 6),
    faultGapMs: [300, 2_000],
  }
}
