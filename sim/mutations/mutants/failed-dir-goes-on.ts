import type { Mutant } from '../mutant.ts'
import { flushesBeforeAck, losesPower } from '../needs.ts'

export const failedDirGoesOn: Mutant = {
  name: 'failed-dir-goes-on',
  title: 'A log dir whose fsync failed goes on taking records',
  source: 'KAFKA-10778',
  profile: 'storage',
  needs: (run) =>
    flushesBeforeAck(run, 0) && losesPower(run) && run.faultKinds.includes('syncError'),
  complaint: /^lost:/,
  seeds: 300,
  patches: [
    {
      file: 'src/storage/log/dirs/dir-health.ts',
      find: '\n    return this.takeOffline(error)',
      replace: "\n    return new LogError('TOO_MANY_FILES', error.message, error)",
    },
  ],
}
