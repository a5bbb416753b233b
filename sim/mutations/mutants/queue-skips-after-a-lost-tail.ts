import type { Mutant } from '../mutant.ts'

export const queueSkipsAfterALostTail: Mutant = {
  name: 'queue-skips-after-a-lost-tail',
  title: 'A share group takes new records for those that a power cut has taken, and skips them',
  source: 'Highwater',
  profile: 'groups',
  needs: (run) => run.lostTails > 0 && run.nodes.length === 1,
  complaint: /^hidden:/,
  seeds: 20,
  patches: [
    {
      file: 'src/broker/coordinators/share-state/history.ts',
      find: 'if (end >= reachOf(seen)) return',
      replace: 'if (end >= 0) return',
    },
  ],
}
