import type { Mutant } from '../mutant.ts'

export const hangingLogKeepsOldMetadata: Mutant = {
  name: 'hanging-log-keeps-old-metadata',
  title:
    'A node whose metadata log hangs does not learn that it was replaced, and keeps its clients',
  source: 'the design for degraded disks',
  profile: 'degraded',
  needs: ({ plan }) => plan?.story === 'one degraded disk' && plan.degradation === 'hanging',
  complaint: /^(old metadata|slow writes|has not stepped aside):/,
  seeds: 5,
  patches: [
    {
      file: 'src/broker/quorum/bypass-driver.ts',
      find: 'this.#delivery.load(batches)',
      replace: 'batches.length = 0',
    },
  ],
}
