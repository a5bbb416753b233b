/** Three nodes lose their power at once. */
import { test } from 'vitest'

import { byDepth, firstSeed as seed } from '../harness/depth.ts'
import { powerCutCluster } from './power-cut-cluster.ts'
import { powerCutGroups } from './power-cut-groups.ts'
import { powerCutMoves } from './power-cut-moves.ts'

const options = { rounds: byDepth(1, 1, 3), rate: byDepth(500, 500, 1500), seed }

test('rounds of a power cut of three nodes at once, flush mode', ({ annotate }) =>
  powerCutCluster({ ...options, mode: 'flush' }, annotate))

test(
  'rounds of a power cut of three nodes at once, page-cache mode',
  { tags: 'long' },
  ({ annotate }) => powerCutCluster({ ...options, mode: 'page-cache' }, annotate),
)

test(
  'rounds of a power cut of three nodes, under both kinds of group',
  { tags: 'long' },
  ({ annotate }) => powerCutGroups({ ...options, rate: 500 }, annotate),
)

test('ten power cuts of three nodes around reassignments', { tags: 'long' }, ({ annotate }) =>
  powerCutMoves({ rounds: 10, rate: 100, seed }, annotate),
)
