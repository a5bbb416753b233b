import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const liveOffsetsDifferFromLog: Mutant = {
  name: 'live-offsets-differ-from-log',
  title: 'The group coordinator writes offsets as transactional, but applies them as plain commits',
  source: 'Redpanda #31483',
  profile: 'transactions',
  needs: hasOneNode,
  complaint: /^uncommitted read: offset/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/coordinators/runtime/shard-driver.ts',
      find: 'const transactionalProducerId = producer?.producerId ?? -1',
      replace: 'const transactionalProducerId = -1',
    },
  ],
}
