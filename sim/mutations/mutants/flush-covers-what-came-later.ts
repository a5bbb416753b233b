import type { Mutant } from '../mutant.ts'
import { flushesBeforeAck, losesPower } from '../needs.ts'

export const flushCoversWhatCameLater: Mutant = {
  name: 'flush-covers-what-came-later',
  title:
    'A flush is taken for one of all that the log holds when it ends, not of what it held when it began',
  source: 'comments in Kafka on roll and flush',
  profile: 'storage',
  needs: (run) =>
    flushesBeforeAck(run, 0) && losesPower(run) && run.clients >= 4 && run.thinkMs <= 20,
  complaint: /^lost:/,
  seeds: 60,
  patches: [
    {
      file: 'src/storage/log/flush/log-flush.ts',
      find: 'offsets.advanceDurableEnd(target)',
      replace: 'offsets.advanceDurableEnd(offsets.flushTarget())',
    },
  ],
}
