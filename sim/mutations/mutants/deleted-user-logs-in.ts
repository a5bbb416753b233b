import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const deletedUserLogsIn: Mutant = {
  name: 'deleted-user-logs-in',
  title: 'A node keeps the SCRAM users that it had at its start, so a deleted user still logs in',
  source: 'KIP-554',
  profile: 'security',
  needs: hasOneNode,
  complaint: /^login:/,
  seeds: 100,
  patches: [
    {
      file: 'src/kafka/security/node/node-sasl.ts',
      find: 'this.#scramUsers?.image !== scram',
      replace: 'this.#scramUsers === null',
    },
  ],
}
