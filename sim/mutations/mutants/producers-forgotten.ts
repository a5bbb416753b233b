import type { Mutant } from '../mutant.ts'

export const producersForgotten: Mutant = {
  name: 'producers-forgotten',
  title: 'Recovery does not replay who wrote what: a batch that is sent again is written again',
  source: 'Redpanda #3039 (Jepsen 2022)',
  profile: 'storage',
  complaint: /^producer state:/,
  seeds: 20,
  patches: [
    {
      file: 'src/storage/log/recovery/recovery.ts',
      find: 'return this.#replay(header, buffer)',
      replace: 'return null',
    },
  ],
}
