import type { Mutant } from '../mutant.ts'

export const readOnlyLogRunsAhead: Mutant = {
  name: 'read-only-log-runs-ahead',
  title: 'A read-only log gives records that a power cut takes back',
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
      file: 'src/libraries/embedded-log/read-only/log.ts',
      find: 'if (this.#isDurable && segments.size > 0) await',
      replace: 'if (false) await',
    },
  ],
}
