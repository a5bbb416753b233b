/** A single node dies again and again, under load from librdkafka. So does the embedded log. */
import { test } from 'vitest'

import { byDepth, firstSeed as seed } from '../harness/depth.ts'
import { killNine } from './kill-nine.ts'
import { embeddedPowerCut } from './power-cut-embedded.ts'
import { powerCut } from './power-cut.ts'

const killing = { rounds: byDepth(2, 2, 8), rate: byDepth(500, 500, 3000), seed }
const cutting = { rounds: byDepth(1, 1, 6), rate: byDepth(500, 500, 1500), seed, flushMs: 0 }

test.concurrent('rounds of kill -9 under load from librdkafka', ({ annotate }) =>
  killNine({ ...killing, usesPageCache: false }, annotate))

test.concurrent('rounds of kill -9, page-cache mode', { tags: 'long' }, ({ annotate }) =>
  killNine({ ...killing, rounds: 3, usesPageCache: true }, annotate),
)

test.concurrent('rounds of a power cut, flush mode', { tags: 'long' }, ({ annotate }) =>
  powerCut({ ...cutting, mode: 'flush' }, annotate),
)

test.concurrent(
  'rounds of a power cut, flush mode, on a slow disk',
  { tags: 'long' },
  ({ annotate }) => powerCut({ ...cutting, rounds: 3, mode: 'flush', flushMs: 5 }, annotate),
)

test.concurrent('rounds of a power cut under the embedded log', ({ annotate }) =>
  embeddedPowerCut({ rounds: byDepth(3, 3, 25), seed }, annotate))

// In 20 rounds something must get lost, which shows that the power was cut.
test.concurrent('rounds of a power cut, page-cache mode', { tags: 'long' }, ({ annotate }) =>
  powerCut({ ...cutting, rounds: 20, mode: 'page-cache' }, annotate),
)
