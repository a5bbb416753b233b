import type { Mutant } from '../mutant.ts'

export const sharedBytesOutliveACut: Mutant = {
  name: 'shared-bytes-outlive-a-cut',
  title:
    'Bytes that readers share outlive a truncation, and are served in place of the new records',
  source: 'the design of shared reads',
  profile: 'compaction',
  needs: ({ config, faults }) => config.segmentBytes > 1_000 && faults >= 6,
  // The old bytes also lead the next read to a position where no batch begins any more.
  complaint: /^changed:|^read:|^Cannot follow/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/read/cached-range.ts',
      find: 'log.offsets.truncationCount === this.#truncationCount',
      replace: 'true',
    },
    {
      // A cut also gives the segment a new list of damage.
      file: 'src/storage/log/read/cached-range.ts',
      find: 'segment.damage === this.#corruptRanges',
      replace: 'segment.damage.length === this.#corruptRanges.length',
    },
  ],
}
