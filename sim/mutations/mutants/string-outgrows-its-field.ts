import type { Mutant } from '../mutant.ts'

export const stringOutgrowsItsField: Mutant = {
  name: 'string-outgrows-its-field',
  title: 'A string that is not UTF-8 is let in, although it has grown too long to be written again',
  source: 'Highwater at commit 9c565f05',
  profile: 'requests',
  needs: (run) => run.nodes.length === 1,
  complaint: /Cannot write a string of 33000 bytes/,
  seeds: 10,
  patches: [
    {
      file: 'src/kafka/codec/primitives.ts',
      find: 'const value = cutString(whole)',
      replace: 'const value = isText ? cutString(whole) : whole',
    },
  ],
}
