import type { Mutant } from '../mutant.ts'

export const formerOwnerCommits: Mutant = {
  name: 'former-owner-commits',
  title: 'A commit with an older epoch is taken, even for a partition that another member has now',
  source: 'KIP-1251',
  profile: 'groups',
  needs: (run) => run.nodes.length === 1 && run.consumers.classicChance === 0,
  complaint: /^former owner:/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/coordinators/groups/epochs/offsets.ts',
      find: 'if (epoch < current.epoch && hasHadAll) return 0',
      replace: 'if (epoch < current.epoch) return 0',
    },
  ],
}
