import type { Mutant } from '../mutant.ts'

export const markerGoesBeforeItsData: Mutant = {
  name: 'marker-goes-before-its-data',
  title: 'A marker is removed while an earlier segment still has data of its transaction',
  source: 'KAFKA-8351',
  profile: 'compaction',
  complaint: /^compaction: the transaction/,
  seeds: 20,
  patches: [
    {
      file: 'src/storage/log/compaction/record-filter.ts',
      find: ' || this.#context.retainedTransactions.has(header.producerId)',
      replace: '',
    },
  ],
}
