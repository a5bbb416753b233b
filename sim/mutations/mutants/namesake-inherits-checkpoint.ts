import type { Mutant } from '../mutant.ts'

export const namesakeInheritsCheckpoint: Mutant = {
  name: 'namesake-inherits-checkpoint',
  title:
    'A topic that is deleted and made again under its name finds the checkpoints of the old one',
  source: 'KIP-516',
  profile: 'storage',
  complaint: /^layout: .*checkpoint/,
  seeds: 20,
  patches: [
    {
      file: 'src/storage/log/dirs/checkpoints.ts',
      find: 'async remove(name: string): Promise<void> {',
      replace: "async remove(name: string): Promise<void> {\n    if (name !== '') return",
    },
  ],
}
