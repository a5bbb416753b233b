/** Three nodes lose their power at once. */
import { test } from 'vitest'

import { byDepth, firstSeed as seed } from '../harness/depth.ts'
import { powerCutCluster } from './power-cut-cluster.ts'
import { powerCutGroups } from './power-cut-groups.ts'
import { powerCutMoves } from './power-cut-moves.ts'

const options = { rounds: byDepth(1, 1, 3), rate: byDepth(500, 500, 1500), seed }

test('power cuts of three nodes with default settings lose no record', ({ annotate }) =>
  powerCutCluster({ ...options, rounds: byDepth(1, 1, 20), mode: 'flush' }, annotate))

test(
  'power cuts of three nodes in three racks lose no more than was reported as on no disk',
  { tags: 'long' },
  ({ annotate }) => powerCutCluster({ ...options, mode: 'page-cache' }, annotate),
)

test('power cuts of three nodes with default settings, and a lost disk, lose no offset', ({
  annotate,
}) => powerCutGroups({ ...options, rounds: byDepth(1, 2, 20), rate: 500 }, annotate))

test('ten power cuts of three nodes around reassignments', { tags: 'long' }, ({ annotate }) =>
  powerCutMoves({ rounds: 10, rate: 100, seed }, annotate),
)
