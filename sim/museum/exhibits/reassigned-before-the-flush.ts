import type { Exhibit } from '../exhibit.ts'

export const reassignedBeforeTheFlush: Exhibit = {
  name: 'reassigned-before-the-flush',
  title: 'A reassignment removes the old replicas while the new ones have only the page cache',
  source: 'Highwater 0.4',
  profile: 'cluster',
  needs: ({ aimsCuts }) => aimsCuts === true,
  complaint: /^(was on disk|flush promised):/,
  seeds: 40,
  patches: [
    {
      file: 'src/metadata/configs/flush-rules.ts',
      find: "return { isFlushed: true, reason: 'reassignment' }",
      replace: 'return lasting',
    },
    {
      file: 'src/replication/follower/follower.ts',
      find: 'return this.#flushOnceCaughtUp(wasBehind, highWatermark)',
      replace: "return 'ok'",
    },
    {
      file: 'src/metadata/configs/flush-rules.ts',
      find: 'replicas.filter((id) => !others.includes(id)).map(rackOf)',
      replace: 'replicas.map(rackOf)',
    },
  ],
}
