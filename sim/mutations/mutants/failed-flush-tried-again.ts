import type { Mutant } from '../mutant.ts'
import { flushesBeforeAck, losesPower } from '../needs.ts'

export const failedFlushTriedAgain: Mutant = {
  name: 'failed-flush-tried-again',
  title: 'A failed fdatasync is tried again, and the second one is believed',
  source: 'fsyncgate (PostgreSQL 2018, ATC 2020)',
  profile: 'storage',
  needs: (run) =>
    flushesBeforeAck(run, 0) && losesPower(run) && run.faultKinds.includes('syncError'),
  complaint: /^lost:|Cannot mark \d+ bytes as durable/,
  seeds: 200,
  patches: [
    {
      file: 'src/storage/log/flush/log-flush.ts',
      find: 'segment.syncAppends()',
      replace: 'segment.syncAppends().catch(() => segment.log.sync())',
    },
  ],
}
