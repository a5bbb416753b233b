import type { Mutant } from '../mutant.ts'
import { cutsLeadersOff, hasThreeNodes } from '../needs.ts'

export const producersKeptAfterACut: Mutant = {
  name: 'producers-kept-after-a-cut',
  title: 'A follower whose log is cut keeps what it knew of the producers of what is gone',
  source: 'Redpanda #3039',
  profile: 'cluster',
  needs: (run) => hasThreeNodes(run) && cutsLeadersOff(run),
  complaint: /The last batch of producer .* is below the log end/,
  seeds: 500,
  patches: [
    {
      file: 'src/storage/log/write/truncate.ts',
      find: 'await runReadsAsync(reloadProducers(log, logEnd))',
      replace: '',
    },
  ],
}
