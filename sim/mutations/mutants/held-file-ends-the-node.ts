import type { Mutant } from '../mutant.ts'

export const heldFileEndsTheNode: Mutant = {
  name: 'held-file-ends-the-node',
  title: 'A rename that fails because somebody holds a file open is taken for a broken disk',
  source: 'KAFKA-1194',
  profile: 'storage',
  needs: (run) => run.disk.holdsFiles !== undefined,
  complaint: /Cannot rename .*somebody holds a file open/,
  seeds: 20,
  patches: [
    {
      file: 'src/foundation/io/held-files.ts',
      find: 'const PATIENCE_MS = 60_000',
      replace: 'const PATIENCE_MS = 0',
    },
  ],
}
