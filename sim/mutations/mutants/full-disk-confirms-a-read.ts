import type { Mutant } from '../mutant.ts'

export const fullDiskConfirmsARead: Mutant = {
  name: 'full-disk-confirms-a-read',
  title: 'A caller hears of writes of its batch that the disk has then refused',
  source: 'a planted bug',
  profile: 'embedded-store',
  needs: (run) => run.store.pipeline === null && run.faultKinds.includes('noSpace'),
  complaint: /^(refused transaction|stale read|lost update):/,
  seeds: 40,
  patches: [
    {
      file: 'src/libraries/store/batch.ts',
      find: "run.hasReadPending ? 'others' : 'state'",
      replace: "'state'",
    },
  ],
}
