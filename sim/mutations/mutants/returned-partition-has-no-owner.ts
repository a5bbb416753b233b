import type { Mutant } from '../mutant.ts'

export const returnedPartitionHasNoOwner: Mutant = {
  name: 'returned-partition-has-no-owner',
  title: 'A partition that goes back to the member that was giving it up counts as free',
  source: 'KAFKA-16147',
  profile: 'groups',
  needs: (run) =>
    run.nodes.length === 1 && run.consumers.seats > 2 && run.consumers.classicChance === 0,
  complaint: /^one owner:|has another owner/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/coordinators/groups/consumer/group.ts',
      find: '    member.current = current\n',
      replace:
        '    for (const [topicId, partitions] of member.current.revoking) {\n      const returned = partitions.filter((index) => current.assigned.get(topicId)?.includes(index))\n      for (const index of returned) this.owners.get(topicId)?.delete(index)\n    }\n    member.current = current\n',
    },
  ],
}
