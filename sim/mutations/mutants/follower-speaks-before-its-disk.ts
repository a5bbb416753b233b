import type { Mutant } from '../mutant.ts'
import { hasMany, hasThreeNodes } from '../needs.ts'

export const followerSpeaksBeforeItsDisk: Mutant = {
  name: 'follower-speaks-before-its-disk',
  title:
    'With flush.before.ack a follower fetches beyond what is on its disk: its leader takes that for durable',
  source: 'Redpanda on unflushed replicas (2022)',
  profile: 'cluster',
  needs: (run) =>
    hasThreeNodes(run) &&
    run.minInsyncReplicas === 2 &&
    run.faultKinds.includes('wipe') &&
    hasMany(run, 'powerCutAtAnswer', 'powerCutAll'),
  complaint: /^lost:|^two values:/,
  seeds: 200,
  patches: [
    {
      file: 'src/broker/replication/follower/follower.ts',
      find: 'return log.ackableOffset < log.logEnd',
      replace: 'return !log.config.flushBeforeAck && log.ackableOffset < log.logEnd',
    },
  ],
}
