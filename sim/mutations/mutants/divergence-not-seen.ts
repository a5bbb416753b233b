import type { Mutant } from '../mutant.ts'
import { cutsLeadersOff, hasThreeNodes } from '../needs.ts'

export const divergenceNotSeen: Mutant = {
  name: 'divergence-not-seen',
  title:
    'A follower does not say of which epoch its last record is: what it has beyond its leader stays',
  source: 'KIP-279, KIP-320',
  profile: 'cluster',
  needs: (run) => hasThreeNodes(run) && cutsLeadersOff(run),
  complaint: /^replicas:|^two values:|^liveness: .* in sync/,
  seeds: 200,
  patches: [
    {
      file: 'src/broker/replication/follower/follower.ts',
      find: 'const lastFetchedEpoch = logEnd > logStart ? log.epochAt(logEnd - 1) : -1',
      replace: 'const lastFetchedEpoch = -1',
    },
  ],
}
