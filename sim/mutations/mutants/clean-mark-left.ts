import type { Mutant } from '../mutant.ts'
import { losesPower } from '../needs.ts'

export const cleanMarkLeft: Mutant = {
  name: 'clean-mark-left',
  title: 'The mark of a clean stop outlives the next start: after a crash the log is not recovered',
  source: "Kafka's clean shutdown file, KIP-966",
  profile: 'storage',
  needs: (run) =>
    run.flush.kind === 'pageCache' && losesPower(run) && run.faultKinds.includes('cleanRestart'),
  complaint: /^lost:/,
  seeds: 500,
  patches: [
    {
      file: 'src/storage/log/dirs/log-dir.ts',
      find: 'await removeCleanShutdown(disk, this.path)',
      replace: '',
    },
  ],
}
