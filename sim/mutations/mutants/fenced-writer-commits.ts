import type { Mutant } from '../mutant.ts'

export const fencedWriterCommits: Mutant = {
  name: 'fenced-writer-commits',
  title: 'A fenced writer goes on at a new leader, which has not been told of the fence',
  source: 'the design of the replicated log',
  profile: 'replicated',
  needs: ({ log, nodes }) => log.mode === 'exclusive' && nodes.length === 1,
  complaint: /^fenced writer:/,
  seeds: 60,
  patches: [
    {
      file: 'src/libraries/replicated-log/partition/fence.ts',
      find: 'this.#writers.end > this.writerEpoch + 1',
      replace: 'false',
    },
  ],
}
