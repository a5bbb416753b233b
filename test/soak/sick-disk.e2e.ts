/** @module-tag long */
import { test } from 'vitest'

import { saturateVolumes } from './saturated-volumes.ts'
import { FAULTS, ROLES, sickDisk } from './sick-disk.ts'

for (const role of ROLES) {
  for (const fault of FAULTS) {
    const what = fault === 'hang' ? 'hangs' : 'is slow'
    test(`all clients go on and lose nothing while the volume of a ${role} ${what}`, ({
      annotate,
    }) => sickDisk({ role, fault }, annotate))
  }
}

test('ten minutes of a load that saturates three equal volumes change no leader', ({ annotate }) =>
  saturateVolumes({ seconds: 600, mbPerSecond: 8 }, annotate))
