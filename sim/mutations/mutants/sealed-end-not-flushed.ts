import type { Mutant } from '../mutant.ts'
import { flushesBeforeAck, losesPower } from '../needs.ts'

export const sealedEndNotFlushed: Mutant = {
  name: 'sealed-end-not-flushed',
  title: 'A roll trims the old segment without a flush, and a power cut brings its excess back',
  source: 'found here',
  profile: 'storage',
  needs: (run) => run.preallocates && flushesBeforeAck(run, 0) && losesPower(run),
  complaint: /^lost:/,
  seeds: 300,
  patches: [
    {
      file: 'src/storage/log/segments/segment.ts',
      find: 'if (this.onDisk && !this.durability.isLengthSynced) return this.sync()',
      replace: '',
    },
    {
      file: 'src/storage/log/recovery/recovery.ts',
      find: 'if (isComplete)',
      replace: 'if (false)',
    },
  ],
}
