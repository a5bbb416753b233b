import type { Mutant } from '../mutant.ts'

export const syncTrustsADeposedLeader: Mutant = {
  name: 'sync-trusts-a-deposed-leader',
  title:
    'A leader answers `sync` without proving that it still leads, so a copy reads a stale state',
  source: 'Raft thesis 6.4',
  profile: 'replicated',
  needs: ({ log, nodes }) => log.mode === 'shared' && log.deposesLeader && nodes.length === 3,
  complaint: /^stale read:/,
  seeds: 20,
  patches: [
    {
      file: 'src/broker/replication/partition.ts',
      find: 'return this.#leader?.lease.isExpired ?? false',
      replace: 'return false',
    },
    {
      file: 'src/broker/partition-leader/append-at-end.ts',
      find: 'hasAppended || (await leader.lease.confirmLeadership(WAIT_MS))',
      replace: 'true',
    },
  ],
}
