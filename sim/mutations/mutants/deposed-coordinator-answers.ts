import type { Mutant } from '../mutant.ts'

export const deposedCoordinatorAnswers: Mutant = {
  name: 'deposed-coordinator-answers',
  title: 'A group coordinator that was replaced without knowing it serves old offsets',
  source: 'Highwater at 2f6ef72',
  profile: 'transactions',
  needs: (run) =>
    run.nodes.length === 3 && run.faults > 0 && run.transactions?.deposesCoordinator === true,
  complaint: /^group offset:/,
  seeds: 30,
  patches: [
    {
      file: 'src/app/node/storage/partition-shard-log.ts',
      find: 'return this.#opened !== null && (this.#opened.isLeaseExpired || !this.#opened.isUsable)',
      replace: 'return false',
    },
    {
      file: 'src/app/node/storage/partition-shard-log.ts',
      find: 'return this.#partition.leader?.lease.confirmLeadership(waitMsMax) ?? false',
      replace: 'return waitMsMax > 0',
    },
  ],
}
