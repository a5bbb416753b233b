import type { Mutant } from '../mutant.ts'
import { hasMany, hasOneNode } from '../needs.ts'

export const preparedForEver: Mutant = {
  name: 'prepared-for-ever',
  title: 'A new coordinator does not finish a transaction whose outcome is decided',
  source: 'KIP-98; the symptom of KAFKA-19999',
  profile: 'transactions',
  needs: (run) => hasOneNode(run) && hasMany(run, 'kill', 'killAll'),
  complaint: /^liveness: .*(gets 51|is Prepare)/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/coordinators/transactions/machine.ts',
      find: 'awaitDecisions(step, prepared)',
      replace: '',
    },
  ],
}
