import type { Mutant } from '../mutant.ts'
import { losesPower } from '../needs.ts'

export const movedBeforeTheFlush: Mutant = {
  name: 'moved-before-the-flush',
  title:
    'A replica switches to its copy in another log dir before that is flushed: a power cut takes records that were on disk',
  source: 'KIP-113',
  profile: 'storage',
  needs: (run) => run.moveGapMs !== null && run.flush.kind === 'beforeAck' && losesPower(run),
  complaint: /^lost:/,
  seeds: 300,
  patches: [
    {
      file: 'src/storage/log/moves/future-copy.ts',
      find: 'await this.#copyBytes(file, output, copied, end, throttle)\n        await health.awaitOrTakeOffline(output.sync())',
      replace: 'await this.#copyBytes(file, output, copied, end, throttle)',
    },
  ],
}
