import type { Mutant } from '../mutant.ts'

export const wellReplicaStaysAside: Mutant = {
  name: 'well-replica-stays-aside',
  title: 'A replica whose disk has stalled stays out while only one is in sync, and that one dies',
  source: 'Highwater',
  profile: 'sick',
  needs: ({ plan }) => plan?.story === 'stalls, and then a death',
  complaint: /^no writes:/,
  seeds: 5,
  patches: [
    {
      file: 'src/replication/step-aside-driver.ts',
      find: "replicasToRemain(hangsNow ? 'hanging' : 'slow', ",
      replace: 'replicasToRemain(cause, ',
    },
  ],
}
