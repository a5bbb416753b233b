import type { Mutant } from '../mutant.ts'
import { flushesBeforeAck, losesPower } from '../needs.ts'

export const journalReusedTooEarly: Mutant = {
  name: 'journal-reused-too-early',
  title: 'A journal is written anew before what it holds is flushed where it belongs',
  source: 'ARIES (1992): a log may be cut only behind the oldest dirty page',
  profile: 'storage',
  needs: (run) => flushesBeforeAck(run, 128 * 1024) && losesPower(run),
  complaint: /^(lost|group offset):/,
  seeds: 60,
  patches: [
    {
      file: 'src/storage/log/journal/journaled-segments.ts',
      find: 'return segment.isRemoved || segment.durability.syncedBytes >= positionEnd',
      replace: 'return segment.isRemoved || segment.sizeBytes >= positionEnd',
    },
  ],
}
