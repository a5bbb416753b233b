import type { Mutant } from '../mutant.ts'

export const registryMissesTombstone: Mutant = {
  name: 'registry-misses-tombstone',
  title:
    'An idle node reads on behind a tombstone that compaction has removed, and keeps the deleted version',
  source: 'the design of the schema registry',
  profile: 'registry',
  needs: ({ compacts, nodes }) => compacts && nodes.length === 2,
  complaint: /^wrong answer:/,
  seeds: 20,
  patches: [
    {
      file: 'src/broker/registry/store/reading.ts',
      find: '!maySkip && this.offset >= 0',
      replace: 'false',
    },
  ],
}
