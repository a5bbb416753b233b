import type { Exhibit } from '../exhibit.ts'

export const failedFlushTriedAgain: Exhibit = {
  name: 'failed-flush-tried-again',
  title: 'A failed fdatasync is tried again, and the second one is believed',
  source: 'fsyncgate (PostgreSQL 2018, ATC 2020)',
  profile: 'storage',
  seeds: 200,
  patches: [
    {
      file: 'src/log/flush/log-flush.ts',
      find: 'one.syncAppends()',
      replace: 'one.syncAppends().catch(() => one.log.sync())',
    },
  ],
}
