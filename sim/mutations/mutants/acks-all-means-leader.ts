import type { Mutant } from '../mutant.ts'
import { cutsLeadersOff, hasThreeNodes } from '../needs.ts'

export const acksAllMeansLeader: Mutant = {
  name: 'acks-all-means-leader',
  title: 'acks=all is answered when the leader has the record',
  source: 'KIP-497: acks and min.insync.replicas',
  profile: 'cluster',
  needs: (run) => hasThreeNodes(run) && cutsLeadersOff(run),
  complaint: /Cannot complete acks=all above the high watermark/,
  seeds: 20,
  patches: [
    {
      file: 'src/broker/replication/leader/append.ts',
      find: 'acks === -1 ? replica.highWatermark :',
      replace: 'acks === -1 ? replica.log.logEnd :',
    },
  ],
}
