import type { Mutant } from '../mutant.ts'

export const idClaimedOnlyByItsWriter: Mutant = {
  name: 'id-claimed-only-by-its-writer',
  title: "A worker starts a job with a custom id before anybody has recorded the job's claim",
  source: 'the design of the job queue',
  profile: 'queue',
  needs: ({ nodes, queue }) => nodes.length === 1 && queue.customIdChance > 0.5 && !queue.cancels,
  complaint: /^two jobs:/,
  seeds: 20,
  patches: [
    {
      file: 'src/libraries/queue/state/machine.ts',
      find: 'nowMs: number): Verdict {\n  claim(state, job)\n',
      replace: 'nowMs: number): Verdict {\n',
    },
    {
      file: 'src/libraries/queue/state/row-machine.ts',
      find: 'nowMs: number): Verdict {\n',
      replace:
        "nowMs: number): Verdict {\n  if (job.claim && !rowOfToken(state, job.id, job.claim.token)) return 'run'\n",
    },
  ],
}
