import type { Mutant } from '../mutant.ts'

export const voterSpeaksBeforeItsDisk: Mutant = {
  name: 'voter-speaks-before-its-disk',
  title:
    'A voter fetches metadata beyond what is on its disk, and its leader takes that for durable',
  source: 'Raft 5.1, Redpanda on unflushed replicas (2022)',
  profile: 'quorum',
  complaint: /A voter acknowledges only what it has flushed/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/quorum/core/follower.ts',
      find: '  if (canVote && log.durableEnd < log.end) {',
      replace: '  if (canVote && log.durableEnd < 0) {',
    },
    {
      file: 'src/broker/quorum/core/follower.ts',
      find: `  if (canVote && log.durableEnd < log.end) return
`,
      replace: '',
    },
    {
      file: 'src/broker/quorum/core/follower.ts',
      find: `  learnHighWatermark(context)
  if (canVote) context.do({ kind: 'sync', logEnd: log.end })
  else resumeFetching(context)`,
      replace: `  learnHighWatermark(context)
  if (canVote) context.do({ kind: 'sync', logEnd: log.end })
  resumeFetching(context)`,
    },
  ],
}
