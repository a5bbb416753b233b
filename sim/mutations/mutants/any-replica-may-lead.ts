import type { Mutant } from '../mutant.ts'
import { hasMany, hasThreeNodes } from '../needs.ts'

export const anyReplicaMayLead: Mutant = {
  name: 'any-replica-may-lead',
  title: 'The controller makes a replica leader that is not in sync, though nobody allowed it',
  source: 'KIP-966',
  profile: 'cluster',
  needs: (run) => hasThreeNodes(run) && hasMany(run, 'kill', 'isolate', 'wipe'),
  complaint: /^lost:|^two values:|Fetch was answered with OFFSET_OUT_OF_RANGE/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/controller/partitions/elections.ts',
      find: `const any = election === 'unclean' ? replicas.find(canLead) : undefined`,
      replace: 'const any = replicas.find(canLead)',
    },
  ],
}
