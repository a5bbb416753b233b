import type { Mutant } from '../mutant.ts'

export const inboxReadsANamesake: Mutant = {
  name: 'inbox-reads-a-namesake',
  title: 'An inbox keeps its offsets in a topic that was created again',
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: ({ store }) => store.pipeline?.stories.includes('recreate') === true,
  complaint: /^(not stopped:|liveness: .* the inbox to stop)/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/inbox/inbox.ts',
      find: 'id === cursor.stored.topicId',
      replace: 'true',
    },
  ],
}
