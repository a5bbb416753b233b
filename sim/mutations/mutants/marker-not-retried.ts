import type { Mutant } from '../mutant.ts'
import { hasMany } from '../needs.ts'

export const markerNotRetried: Mutant = {
  name: 'marker-not-retried',
  title: 'The coordinator stops sending a marker after the first error',
  source: 'KAFKA-9749',
  profile: 'transactions',
  needs: (run) => run.nodes.length === 2 && hasMany(run, 'kill', 'cutConnections'),
  complaint: /^liveness: .*(gets 51|is Prepare)/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/partition-leader/transactions/marker-sender.ts',
      find: 'if (done.length < partitions.length)',
      replace: 'if (false)',
    },
  ],
}
