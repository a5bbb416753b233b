import type { Mutant } from '../mutant.ts'

export const producerIdsGivenAgain: Mutant = {
  name: 'producer-ids-given-again',
  title: 'A restored cluster gives out the producer ids that the original gave out after the point',
  source: 'the design of the backup',
  profile: 'backup',
  needs: ({ nodes, retentionMs }) => nodes.length === 1 && retentionMs === -1,
  complaint: /^producer id:/,
  seeds: 30,
  patches: [
    {
      file: 'src/operations/backup/restore/metadata.ts',
      find: '{ brokerId: -1, nextProducerId }',
      replace: '{ brokerId: -1, nextProducerId: image.producerIds.next }',
    },
  ],
}
