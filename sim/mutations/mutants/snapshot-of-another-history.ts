import type { Mutant } from '../mutant.ts'
import { hasMany } from '../needs.ts'

export const snapshotOfAnotherHistory: Mutant = {
  name: 'snapshot-of-another-history',
  title:
    'A crash while the end of the log is truncated leaves snapshots of what is gone: the log grows past them, and they are believed',
  source: 'found here; Raft on snapshots, etcd #18055',
  profile: 'embedded',
  needs: (run) => run.machine === null && hasMany(run, 'killInCall', 'powerCutInCall'),
  complaint: /^snapshot:/,
  seeds: 2000,
  patches: [
    {
      file: 'src/libraries/embedded-log/losses/inspect.ts',
      find: 'markedEnd, ...this.#snapshots)',
      replace: 'markedEnd)',
    },
    {
      file: 'src/libraries/embedded-log/open-log.ts',
      find: 'await snapshots.setAsideAbove(partition.logEnd)',
      replace: '[]',
    },
    {
      file: 'src/libraries/embedded-log/log.ts',
      find: '      await this.#snapshots.dropAbove(offset)\n',
      replace: '',
    },
    {
      file: 'src/libraries/embedded-log/log.ts',
      find: 'await this.#partition.truncateTo(offset, lastBatch)',
      replace:
        'await this.#partition.truncateTo(offset, lastBatch)\nawait this.#snapshots.dropAbove(offset)',
    },
  ],
}
