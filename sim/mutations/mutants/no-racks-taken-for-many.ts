import type { Mutant } from '../mutant.ts'

export const noRacksTakenForMany: Mutant = {
  name: 'no-racks-taken-for-many',
  title: 'A cluster whose brokers name too few racks acknowledges from the page cache',
  source: 'Highwater',
  profile: 'cluster',
  needs: ({ aimsCuts, racks }) => aimsCuts === true && racks === 'none',
  complaint: /^(flush promised:|liveness: .*the manual's rule)/,
  seeds: 10,
  patches: [
    {
      file: 'src/kafka/metadata/configs/flush-rules.ts',
      find: "if (!hasEnoughRacks(racks)) return 'fewRacks'",
      replace: 'if (!hasEnoughRacks(racks)) return null',
    },
  ],
}
