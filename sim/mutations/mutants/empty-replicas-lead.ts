import type { Mutant } from '../mutant.ts'

export const emptyReplicasLead: Mutant = {
  name: 'empty-replicas-lead',
  title: 'A partition whose replicas have all lost flushed records gives out their offsets again',
  source: 'Highwater',
  profile: 'cluster',
  needs: ({ losesSegments, nodes }) => losesSegments === true && nodes.length === 3,
  complaint: /^offsets again:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/replication/log-verification/unverified-replica.ts',
      find: 'lacksDurableRecords: logEnd < input.flushedCommittedEndBeforeLoss,',
      replace: 'lacksDurableRecords: false,',
    },
  ],
}
