import type { Mutant } from '../mutant.ts'

export const everyProducerBatchKept: Mutant = {
  name: 'every-producer-batch-kept',
  title:
    'Every emptied batch of a producer is kept, not only its last one, so the log grows for ever',
  source: 'KAFKA-8335',
  profile: 'compaction',
  complaint: /^not compacted: \d+ empty batches/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/compaction/last-batches.ts',
      find: 'return this.#lastOffsets.has(lastOffsetOf(header))',
      replace: 'return header.producerId >= 0',
    },
  ],
}
