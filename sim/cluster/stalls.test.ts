import { expect, test } from 'vitest'
import { byDepth, seeds } from '../../test/harness/depth.ts'
import { playPauses, playSlowTurns } from './stalls.ts'
import { play } from './transactions/scene.ts'

const THREE = { nodes: 3, hasDefaultTimeouts: true }

test.for(seeds(1, 1, 10))('pauses of 4 s repeat no record: seed %i', (seed) =>
  play({ ...THREE, seed }, (scene) => playPauses(scene, byDepth(3, 20, 20))),
)

test('nodes with turns of 300 ms elect a controller, four times in five within 15 s', async () => {
  const all = seeds(1, 3, 30)
  const late: number[] = []
  for (const seed of all) {
    const playing = play({ ...THREE, seed }, async (scene) => {
      if ((await playSlowTurns(scene)) > 15_000) late.push(seed)
    })
    await expect(playing, `seed ${seed}`).resolves.toBeUndefined()
  }
  expect(late.length, `late seeds: ${late.join()}`).toBeLessThanOrEqual(all.length / 5)
})
