import type { Mutant } from '../mutant.ts'

export const offsetsReadLast: Mutant = {
  name: 'offsets-read-last',
  title: "The end of the groups' offsets is read after the ends of their records",
  source: 'the design of the backup',
  profile: 'backup',
  needs: ({ nodes, lateChance, operations }) =>
    nodes.length === 1 && lateChance > 0.2 && operations > 120,
  complaint: /^offset ahead:/,
  seeds: 10,
  patches: [
    {
      file: 'src/operations/backup/source/bounds.ts',
      find: '[OFFSETS_TOPIC, SHARE_STATE_TOPIC, QUEUE_STATES, LOGS, OTHERS, CHUNKS, SCHEMAS_TOPIC]',
      replace:
        '[SHARE_STATE_TOPIC, QUEUE_STATES, LOGS, OTHERS, CHUNKS, SCHEMAS_TOPIC, OFFSETS_TOPIC]',
    },
  ],
}
