import type { Mutant } from '../mutant.ts'

export const keysOvertake: Mutant = {
  name: 'keys-overtake',
  title: 'Messages of one key are handled side by side',
  source: 'a planted bug',
  profile: 'embedded-store',
  needs: ({ store }) => store.pipeline !== null,
  complaint: /^key order:/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/outbox/worker.ts',
      find: 'this.#context.handler.concurrency > 1',
      replace: 'false',
    },
  ],
}
