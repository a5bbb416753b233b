/**
 * After each kind of silence no acknowledged record is lost, and all replicas are in sync again.
 * How long that takes depends on the machine: the program silent-node.ts judges it.
 *
 * @module-tag long
 */
import { afterAll, test } from 'vitest'

import { firstSeed, seeds } from '../harness/depth.ts'
import { REAL_CASES } from '../harness/silent-node/cases.ts'
import { pauseFollowers } from './paused-followers.ts'
import { Stages } from './silent-node.ts'

const stages = new Stages()
afterAll(() => stages.close())

for (const scene of REAL_CASES) {
  test(`a silent node: ${scene.name}`, { concurrent: !scene.runsAlone }, async ({ annotate }) => {
    for (const { silentMs, records } of await stages.play(scene, seeds(1, 1, 1))) {
      await annotate(`${records} records, at most ${Math.round(silentMs)} ms between two of them`)
    }
  })
}

test('twenty pauses of 4 s make librdkafka repeat no record', ({ annotate }) =>
  pauseFollowers({ rounds: 20, rate: 50, seed: firstSeed }, annotate))
