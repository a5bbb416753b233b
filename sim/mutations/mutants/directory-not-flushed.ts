import type { Mutant } from '../mutant.ts'
import { flushesBeforeAck, losesPower } from '../needs.ts'

export const directoryNotFlushed: Mutant = {
  name: 'directory-not-flushed',
  title: 'A new segment is flushed, its name in the directory is not',
  source: 'KAFKA-3968, ALICE (OSDI 2014)',
  profile: 'storage',
  needs: (run) => flushesBeforeAck(run, 0) && losesPower(run),
  complaint: /^lost:/,
  seeds: 40,
  patches: [
    {
      file: 'src/storage/log/flush/directory-sync.ts',
      find: 'await parent.writer.syncDirectory(this.#path)',
      replace: '',
    },
  ],
}
