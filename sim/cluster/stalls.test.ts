import { test } from 'vitest'
import { byDepth, seeds } from '../../test/harness/depth.ts'
import { playPauses, playSlowTurns } from './stalls.ts'
import { play } from './transactions/scene.ts'

const THREE = { nodes: 3, hasDefaultTimeouts: true }

test.for(seeds(1, 1, 10))('pauses of 4 s repeat no record: seed %i', (seed) =>
  play({ ...THREE, seed }, (scene) => playPauses(scene, byDepth(3, 20, 20))),
)

/** In these, a voter hears of the new epoch just before it is asked for its vote. */
const EPOCH_BEFORE_VOTE = byDepth([], [5, 681455392], [5, 681455392, 727832294])

test.for([...seeds(1, 3, 30), ...EPOCH_BEFORE_VOTE])(
  'nodes with turns of 300 ms elect a controller: seed %i',
  (seed) => play({ ...THREE, seed }, playSlowTurns),
)
