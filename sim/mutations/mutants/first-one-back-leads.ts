import type { Mutant } from '../mutant.ts'
import { hasThreeNodes } from '../needs.ts'
import { shortReplicaLeads } from './short-replica-leads.ts'

export const firstOneBackLeads: Mutant = {
  name: 'first-one-back-leads',
  title:
    'After the power went for all, whoever is back first leads, whatever it has lost, though the last leader is there as well',
  source: 'KIP-966',
  profile: 'outage',
  needs: hasThreeNodes,
  complaint: /^liveness: .* is committed up to \d+, promised/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/controller/brokers/leaderships.ts',
      find: 'lastLeader: isBack(partition, returned) ? leader : null,',
      replace: 'lastLeader: null,',
    },
    ...shortReplicaLeads.patches,
  ],
}
