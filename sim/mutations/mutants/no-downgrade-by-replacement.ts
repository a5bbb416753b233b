import type { Mutant } from '../mutant.ts'
import { mixesStaticMembers } from '../needs.ts'

export const noDowngradeByReplacement: Mutant = {
  name: 'no-downgrade-by-replacement',
  title:
    'A classic member replaces the last one of the new protocol, and the group stays a consumer group',
  source: 'KAFKA-17317',
  profile: 'groups',
  needs: (run) =>
    run.nodes.length === 1 && mixesStaticMembers(run) && run.consumers.policy === 'bidirectional',
  complaint: /^liveness: all members are classic/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/coordinators/groups/consumer/classic-members.ts',
      find: 'last.afterAppend((next) => downgradeIfAllClassic(next, group))',
      replace: '',
    },
  ],
}
