import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const abortsOfOneSegment: Mutant = {
  name: 'aborts-of-one-segment',
  title: 'The list of aborted transactions lacks those whose marker is in a later segment',
  source: 'AutoMQ #754',
  profile: 'transactions',
  needs: (run) => hasOneNode(run) && run.transactions?.topicConfigs['segment.ms'] !== undefined,
  complaint: /^uncommitted read:/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/read/aborts.ts',
      find: 'return aborted?.map(',
      replace:
        'return aborted?.filter((txn) => segmentAt(log, txn.lastOffset) === segmentAt(log, offset)).map(',
    },
  ],
}
