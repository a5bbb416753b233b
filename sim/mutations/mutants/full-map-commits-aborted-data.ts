import type { Mutant } from '../mutant.ts'

export const fullMapCommitsAbortedData: Mutant = {
  name: 'full-map-commits-aborted-data',
  title:
    'After the key map filled up in mid-segment, the next round takes aborted data for committed',
  source: 'KAFKA-13727',
  profile: 'compaction',
  needs: (run) => run.cleaner.dedupeBufferBytes < 1_000 && run.keys > 9,
  complaint: /^compaction: key/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/compaction/round.ts',
      find: 'if (txn !== null) this.#abortedTransactions.add(txn)',
      replace:
        'if (txn !== null && this.#log.segments.some((one) => one.baseOffset === this.#log.compaction.firstDirtyOffset)) this.#abortedTransactions.add(txn)',
    },
  ],
}
