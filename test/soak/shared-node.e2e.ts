import { test } from 'vitest'

import { byDepth, firstSeed as seed } from '../harness/depth.ts'
import { sharedNode } from './shared-node.ts'

test('four processes that share a node lose no job to kill -9 of the host or to pm2 reload', ({
  annotate,
}) => sharedNode({ rounds: byDepth(1, 2, 50), seed }, annotate))
