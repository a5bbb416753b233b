/** @module-tag long */
import { test } from 'vitest'

import { saturateVolumes } from './saturated-volumes.ts'
import { SECOND_FAULTS, degradedDiskTwice } from './degraded-disk-twice.ts'
import { FAULTS, ROLES, degradedDisk } from './degraded-disk.ts'

for (const role of ROLES) {
  for (const fault of FAULTS) {
    const what = fault === 'hang' ? 'hangs' : 'is slow'
    test(`all clients go on and lose nothing while the volume of a ${role} ${what}`, ({
      annotate,
    }) => degradedDisk({ role, fault }, annotate))
  }
}

for (const second of SECOND_FAULTS) {
  test(`writes go on soon when a second fault follows the hang of a volume: ${second}`, ({
    annotate,
  }) => degradedDiskTwice({ second }, annotate))
}

test('ten minutes of a load that saturates three equal volumes change no leader', ({ annotate }) =>
  saturateVolumes({ seconds: 600, mbPerSecond: 8 }, annotate))
