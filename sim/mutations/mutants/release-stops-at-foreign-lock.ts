import type { Mutant } from '../mutant.ts'

export const releaseStopsAtForeignLock: Mutant = {
  name: 'release-stops-at-foreign-lock',
  title: 'When a session ends, its records behind one of another member stay locked',
  source: 'KAFKA-19953',
  profile: 'groups',
  needs: (run) => run.nodes.length === 1 && run.shares.lockMs > 60_000,
  complaint: /^liveness: .* is finished up to/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/partition-leader/share/window.ts',
      find: '      if (run.memberId !== memberId) continue\n',
      replace:
        '      if (run.memberId === null) continue\n      if (run.memberId !== memberId) break\n',
    },
  ],
}
