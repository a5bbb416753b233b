import type { Mutant } from '../mutant.ts'

export const commitNeedsNewestEpoch: Mutant = {
  name: 'commit-needs-newest-epoch',
  title: "An owner's commit is refused because its epoch has risen meanwhile",
  source: 'node-rdkafka #1146, KIP-1251',
  profile: 'groups',
  needs: (run) => run.nodes.length === 1 && run.consumers.classicChance === 0,
  complaint: /^owner refused:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/coordinators/groups/epochs/offsets.ts',
      find: 'if (epoch < current.epoch && hasHadAll) return 0',
      replace: '',
    },
  ],
}
