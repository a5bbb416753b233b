import type { Mutant } from '../mutant.ts'

export const uncommittedBatchesHideTheLast: Mutant = {
  name: 'uncommitted-batches-hide-the-last',
  title:
    "A producer's last committed batch loses its header behind batches that are then truncated",
  source: 'Highwater',
  profile: 'compaction',
  complaint: /^compaction: the sequence of producer/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/compaction/last-batches.ts',
      find: 'if (batches.length > 0) this.#lastDirtyOffsets.set(producerId, 0)',
      replace: '',
    },
  ],
}
