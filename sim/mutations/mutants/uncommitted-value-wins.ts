import type { Mutant } from '../mutant.ts'

export const uncommittedValueWins: Mutant<'compaction'> = {
  name: 'uncommitted-value-wins',
  title: 'A record above the high watermark replaces an older value, and is then truncated',
  source: "Kafka's LogCleanerManager.cleanableOffsets",
  profile: 'compaction',
  needs: (run) => run.replicas > 1,
  complaint: /^compaction: key/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/compaction/plan.ts',
      find: 'Math.min(\n    log.offsets.highWatermark,',
      replace: 'Math.min(',
    },
  ],
}
