import type { Mutant } from '../mutant.ts'
import { hasMany, hasThreeNodes } from '../needs.ts'

export const followerCutsToHighWatermark: Mutant = {
  name: 'follower-cuts-to-high-watermark',
  title:
    'A follower cuts its log to the high watermark it knows before it fetches: what its leader has acknowledged may lie beyond',
  source: 'KIP-101',
  profile: 'cluster',
  needs: (run) => hasThreeNodes(run) && hasMany(run, 'kill', 'killAll', 'killAtAnswer'),
  complaint: /^lost:|^two values:/,
  seeds: 300,
  patches: [
    {
      file: 'src/broker/replication/follower/follower.ts',
      find: 'await log.truncateTo(log.logEnd)',
      replace: 'await log.truncateTo(Math.min(log.logEnd, log.highWatermark))',
    },
  ],
}
