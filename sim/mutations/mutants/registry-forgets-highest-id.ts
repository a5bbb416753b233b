import type { Mutant } from '../mutant.ts'

export const registryForgetsHighestId: Mutant = {
  name: 'registry-forgets-highest-id',
  title:
    'The registry takes its highest id from the schemas that are left, and gives out that of a deleted one again',
  source: 'the design of the schema registry',
  profile: 'registry',
  needs: ({ compacts, nodes }) => compacts && nodes.length === 1,
  complaint: /^one id:/,
  seeds: 20,
  patches: [
    {
      file: 'src/broker/registry/store/state.ts',
      find: 'Math.max(this.highestId, this.mark.highestId)',
      replace: 'this.highestId',
    },
  ],
}
