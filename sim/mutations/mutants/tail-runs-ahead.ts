import type { Mutant } from '../mutant.ts'

export const tailRunsAhead: Mutant = {
  name: 'tail-runs-ahead',
  title: 'A reader that follows the log gets records that a power cut takes back',
  source: 'Highwater',
  profile: 'embedded',
  needs: ({ machine, faultKinds, flushMs }) =>
    machine === null &&
    flushMs > 20 &&
    faultKinds.includes('powerCut') &&
    !faultKinds.includes('syncError'),
  complaint: /^lost:/,
  seeds: 40,
  patches: [
    {
      file: 'src/libraries/embedded-log/iterators.ts',
      find: 'durable = true }',
      replace: 'durable = false }',
    },
  ],
}
