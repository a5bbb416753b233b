import type { Mutant } from '../mutant.ts'

export const copyKeepsOldAddresses: Mutant = {
  name: 'copy-keeps-old-addresses',
  title: 'A copy of a cluster sends its followers and clients to the brokers of the original',
  source: 'Highwater',
  profile: 'join',
  needs: ({ accidents }) => accidents[0] === 'cloned clusters',
  complaint: /^old address:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/controller/active-controller-driver.ts',
      find: 'hasMoved?.(image)',
      replace: 'false',
    },
  ],
}
