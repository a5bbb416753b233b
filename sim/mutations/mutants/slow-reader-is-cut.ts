import type { Mutant } from '../mutant.ts'

export const slowReaderIsCut: Mutant = {
  name: 'slow-reader-is-cut',
  title: 'While memory is short, a client that moves less than 1 MiB a second is cut',
  source: 'Highwater at commit 9c565f05',
  profile: 'overload',
  needs: ({ loads }) => loads.has('largeReaders'),
  complaint: /^cut:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/server/connections/listener.ts',
      find: 'const PROGRESS_BYTES = 16 * 1024',
      replace: 'const PROGRESS_BYTES = 1024 * 1024',
    },
    {
      file: 'src/broker/server/connections/listener.ts',
      find: 'const STALL_SWEEPS_MAX = 10',
      replace: 'const STALL_SWEEPS_MAX = 1',
    },
  ],
}
