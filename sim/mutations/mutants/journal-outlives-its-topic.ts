import type { Mutant } from '../mutant.ts'
import { flushesBeforeAck, losesPower } from '../needs.ts'

export const journalOutlivesItsTopic: Mutant = {
  name: 'journal-outlives-its-topic',
  title:
    'A topic is deleted and made again under its name: a crash writes the records of the old one from the journal into the new one',
  source: 'KIP-516',
  profile: 'storage',
  needs: (run) => flushesBeforeAck(run, 1024 * 1024) && losesPower(run),
  complaint: /^lost:/,
  seeds: 300,
  patches: [
    {
      file: 'src/storage/log/dirs/catalog.ts',
      find: 'await dir.journal?.invalidate(name)',
      replace: '',
    },
    {
      file: 'src/storage/log/journal/replay.ts',
      find: '(entry) => topicId === null || entry.topicId === ZERO_UUID || entry.topicId === topicId',
      replace: '() => true',
    },
  ],
}
