import type { Mutant } from '../mutant.ts'

export const movedGroupIsNotFound: Mutant = {
  name: 'moved-group-is-not-found',
  title:
    'A node that does not coordinate the group says that it does not exist, which ends the consumer',
  source: 'librdkafka #5488',
  profile: 'groups',
  needs: (run) => run.nodes.length === 3 && run.consumers.classicChance === 0,
  complaint: /^fenced for nothing: .*GROUP_ID_NOT_FOUND/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/coordinators/groups/consumer/heartbeat.ts',
      find: 'api.refuse(call, outcome.errorCode)',
      replace: 'api.refuse(call, 69)',
    },
  ],
}
