import type { Mutant } from '../mutant.ts'

export const logOpensWithoutSegments: Mutant = {
  name: 'log-opens-without-segments',
  title: 'A log whose segments are gone opens, and gives out their offsets again',
  source: 'Highwater',
  profile: 'embedded',
  needs: ({ machine }) => machine === null,
  complaint: /^offsets again:/,
  seeds: 10,
  patches: [
    {
      file: 'src/libraries/embedded-log/losses/opening.ts',
      find: 'hasLoss: loss !== null,\n    ignoresLoss,',
      replace: 'hasLoss: loss !== null,\n    ignoresLoss: !isMachine,',
    },
  ],
}
