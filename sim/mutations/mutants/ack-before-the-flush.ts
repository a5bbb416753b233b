import type { Mutant } from '../mutant.ts'
import { flushesBeforeAck, losesPower } from '../needs.ts'

export const ackBeforeTheFlush: Mutant = {
  name: 'ack-before-the-flush',
  title: 'A record is acknowledged before fdatasync has returned, because there is only one node',
  source: 'etcd #14370',
  profile: 'storage',
  needs: (run) => flushesBeforeAck(run, 0) && losesPower(run),
  complaint: /^lost:|Cannot mark \d+ bytes as durable/,
  seeds: 20,
  patches: [
    {
      file: 'src/storage/log/flush/log-flush.ts',
      find: 'await syncSegments(log)',
      replace: 'void syncSegments(log).catch(() => undefined)',
    },
  ],
}
