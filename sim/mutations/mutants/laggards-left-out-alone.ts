import type { Mutant } from '../mutant.ts'
import { cutsLeadersOff, hasThreeNodes } from '../needs.ts'

export const laggardsLeftOutAlone: Mutant = {
  name: 'laggards-left-out-alone',
  title:
    'A leader leaves a slow follower out of the count by itself, before the controller has taken it out of the in-sync set',
  source: 'KIP-497',
  profile: 'cluster',
  needs: (run) => hasThreeNodes(run) && cutsLeadersOff(run),
  complaint: /Cannot commit up to \d+: in-sync replica/,
  seeds: 200,
  patches: [
    {
      file: 'src/broker/replication/leader/leader-state.ts',
      find: `        this.isr.isMaximalMember(follower.nodeId) ||
        (isCaughtUp`,
      replace: '        (isCaughtUp',
    },
  ],
}
