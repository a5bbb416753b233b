import type { Mutant } from '../mutant.ts'

export const moveLeftHalfSwitched: Mutant = {
  name: 'move-left-half-switched',
  title:
    'A crash comes between the two renames of a move between log dirs, and the start does not finish it: the replica is in neither',
  source: 'KIP-858',
  profile: 'storage',
  needs: (run) => run.moveGapMs !== null && run.faultKinds.includes('killInCall'),
  complaint: /^recovery:/,
  seeds: 300,
  patches: [
    {
      file: 'src/storage/log/moves/move-dir-registry.ts',
      find: 'if (marker === undefined || isTaken(name)) continue',
      replace: 'if (marker === undefined || name !== "") continue',
    },
  ],
}
