import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const abortedOffsetsStayPending: Mutant = {
  name: 'aborted-offsets-stay-pending',
  title:
    'The offsets of an aborted transaction stay pending, so OffsetFetch answers UNSTABLE_OFFSET_COMMIT for ever',
  source: 'Redpanda #6423, KAFKA-16371',
  profile: 'transactions',
  needs: hasOneNode,
  complaint: /^liveness: the offset .* is unstable/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/coordinators/groups/offsets/stored.ts',
      find: 'this.#pending.delete(producerId)',
      replace: 'if (isCommit) this.#pending.delete(producerId)',
    },
  ],
}
