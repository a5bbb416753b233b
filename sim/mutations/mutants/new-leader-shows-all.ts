import type { Mutant } from '../mutant.ts'
import { hasMany } from '../needs.ts'

export const newLeaderShowsAll: Mutant = {
  name: 'new-leader-shows-all',
  title: 'A new leader shows consumers its whole log at once',
  source: 'KIP-392',
  profile: 'transactions',
  needs: (run) =>
    run.nodes.length <= 3 && hasMany(run, 'kill', 'killAll', 'powerCut', 'powerCutAll'),
  complaint: /the high watermark advanced before an ISR member had fetched/,
  seeds: 200,
  patches: [
    {
      file: 'src/broker/replication/leader/leader.ts',
      find: '    this.advanceHighWatermark()\n    if (replica.highWatermark >=',
      replace:
        '    if (log.logEnd > replica.highWatermark) replica.raiseHighWatermark(log.logEnd, 0)\n    this.advanceHighWatermark()\n    if (replica.highWatermark >=',
    },
  ],
}
