import type { Mutant } from '../mutant.ts'
import { hasThreeNodes } from '../needs.ts'

export const shortReplicaLeads: Mutant = {
  name: 'short-replica-leads',
  title:
    'The last leader leads again although its disk has lost records, and the others cut theirs',
  source: 'our own; KIP-966',
  profile: 'disks',
  needs: hasThreeNodes,
  complaint: /^lost:|^two values:/,
  seeds: 20,
  patches: [
    {
      file: 'src/broker/replication/log-verification/verification-driver.ts',
      find: "if (outcome === 'lead' || outcome === 'leadAfterCrash') return true",
      replace: 'this.forgetReplica(topicId, index)\n    if (image.leader >= 0) return true',
    },
  ],
}
