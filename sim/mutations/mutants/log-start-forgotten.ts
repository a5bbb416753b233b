import type { Mutant } from '../mutant.ts'
import { losesPower } from '../needs.ts'

export const logStartForgotten: Mutant = {
  name: 'log-start-forgotten',
  title: 'DeleteRecords is acknowledged before the new log start is on disk',
  source: 'KIP-107',
  profile: 'storage',
  needs: losesPower,
  complaint: /^undeleted:/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/write/log-start.ts',
      find: "if (!(await persistLogStart(log))) await log.env.checkpoints.write('logStart')",
      replace: 'void persistLogStart(log).catch(() => undefined)',
    },
  ],
}
