import { test } from 'vitest'
import { byDepth, seeds } from '../../test/harness/depth.ts'
import { playPauses, playSlowTurns } from './stalls.ts'
import { play } from './transactions/scene.ts'

const THREE = { nodes: 3, hasDefaultTimeouts: true }

test.for(seeds(1, 1, 10))('pauses of 4 s repeat no record: seed %i', (seed) =>
  play({ ...THREE, seed }, (scene) => playPauses(scene, byDepth(3, 20, 20))),
)

const HARD_SEEDS = [
  // A voter hears of the new epoch just before it is asked for its vote.
  49,
  // A follower grants a pre-vote just before it would ask for its own.
  188,
  // The voters' turns begin together, so that connecting takes three seconds.
  843,
]

test.for([...seeds(1, 3, 30), ...byDepth([], HARD_SEEDS, HARD_SEEDS)])(
  'nodes with turns of 300 ms elect a controller: seed %i',
  (seed) => play({ ...THREE, seed }, playSlowTurns),
)
