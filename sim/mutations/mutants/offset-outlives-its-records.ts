import type { Mutant } from '../mutant.ts'

export const offsetOutlivesItsRecords: Mutant = {
  name: 'offset-outlives-its-records',
  title: 'A committed offset hides the records that come after a power cut has shortened the log',
  source: 'KIP-320',
  profile: 'groups',
  needs: (run) => run.lostTails > 0 && run.nodes.length === 1,
  complaint: /^hidden:/,
  seeds: 20,
  patches: [
    {
      file: 'src/broker/coordinators/groups/offsets/history.ts',
      find: 'if (end >= offset) return true',
      replace: 'if (end >= 0) return true',
    },
  ],
}
