import type { Mutant } from '../mutant.ts'

export const reassignedBeforeTheFlush: Mutant = {
  name: 'reassigned-before-the-flush',
  title: 'A reassignment removes the old replicas while the new ones have only the page cache',
  source: 'Highwater',
  profile: 'cluster',
  needs: ({ aimsCuts, racks }) => aimsCuts === true && racks === 'own',
  complaint: /^(was on disk|flush promised):/,
  seeds: 40,
  patches: [
    {
      file: 'src/kafka/metadata/configs/flush-rules.ts',
      find: 'addingReplicas.length + removingReplicas.length > 0',
      replace: 'false',
    },
    {
      file: 'src/broker/replication/follower/follower.ts',
      find: 'return this.#flushOnceCaughtUp(wasBehind, highWatermark)',
      replace: "return 'ok'",
    },
  ],
}
