import type { Mutant } from '../mutant.ts'
import { cutsLeadersOff, hasThreeNodes } from '../needs.ts'

export const oldAcksInANewEpoch: Mutant = {
  name: 'old-acks-in-a-new-epoch',
  title:
    'Who waits for an offset under one leader is answered when the offset is committed under another',
  source: 'KAFKA-20634',
  profile: 'cluster',
  needs: (run) => hasThreeNodes(run) && cutsLeadersOff(run),
  complaint: /a produce is pending on a non-leader/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/replication/leader/leader.ts',
      find: `
    if (!leadsNextEpoch) this.replica.failWaiters('leadershipLost')`,
      replace: '',
    },
    {
      file: 'src/broker/replication/follower/follower.ts',
      find: `    this.listener?.remove(this)
    this.replica.failWaiters('leadershipLost')`,
      replace: '    this.listener?.remove(this)',
    },
  ],
}
