import type { Mutant } from '../mutant.ts'

export const twinsShareADirectory: Mutant = {
  name: 'twins-share-a-directory',
  title: 'Two topics whose names differ only in letter case share their files',
  source: 'Highwater itself, on exFAT',
  profile: 'storage',
  needs: (run) => run.disk.ignoresCase === true,
  complaint: /^phantom:/,
  seeds: 60,
  patches: [
    {
      file: 'src/app/node/start-node.ts',
      find: 'ignoresCase: logs.ignoresCase,',
      replace: 'ignoresCase: false,',
    },
    {
      file: 'src/storage/log/dirs/catalog.ts',
      find: 'const topicPartition = parseReplicaDirName(found)',
      replace:
        'if (found !== name) continue\n      const topicPartition = parseReplicaDirName(found)',
    },
  ],
}
