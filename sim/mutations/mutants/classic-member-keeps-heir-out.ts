import type { Mutant } from '../mutant.ts'
import { mixesStaticMembers } from '../needs.ts'

export const classicMemberKeepsHeirOut: Mutant = {
  name: 'classic-member-keeps-heir-out',
  title:
    'A static classic member that is gone keeps its instance id from a successor of the new protocol',
  source: 'KAFKA-17228',
  profile: 'groups',
  needs: (run) => run.nodes.length === 1 && mixesStaticMembers(run),
  complaint: /answered with UNRELEASED_INSTANCE_ID/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/coordinators/groups/epochs/members.ts',
      find: 'former.current.epoch === AWAY || isClassic(former)',
      replace: 'former.current.epoch === AWAY',
    },
  ],
}
