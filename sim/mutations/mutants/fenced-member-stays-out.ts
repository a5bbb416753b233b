import type { Mutant } from '../mutant.ts'

export const fencedMemberStaysOut: Mutant = {
  name: 'fenced-member-stays-out',
  title: 'A member that the group still has cannot join again with epoch 0',
  source: 'KAFKA-19233',
  profile: 'groups',
  needs: (run) => run.nodes.length === 1 && run.consumers.classicChance === 0,
  complaint: /at epoch 0 was answered with FENCED_MEMBER_EPOCH/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/coordinators/groups/epochs/members.ts',
      find: 'if (former.memberId === call.memberId) return null',
      replace:
        "if (former.memberId === call.memberId) return refusal('FENCED_MEMBER_EPOCH', 'Too old.')",
    },
  ],
}
