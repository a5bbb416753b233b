import type { Mutant } from '../mutant.ts'

export const healthyReplicaStaysOut: Mutant = {
  name: 'healthy-replica-stays-out',
  title: 'A replica whose disk has stalled stays out while only one is in sync, and that one dies',
  source: 'Highwater',
  profile: 'degraded',
  needs: ({ plan }) => plan?.story === 'stalls, and then a death',
  complaint: /^no writes:/,
  seeds: 5,
  patches: [
    {
      file: 'src/broker/replication/disk-handover-driver.ts',
      find: "replicasToRemain(hangsNow ? 'hanging' : 'slow', ",
      replace: 'replicasToRemain(cause, ',
    },
  ],
}
