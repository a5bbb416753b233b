import type { VolumeOptions, World } from '#foundation/simulated'

type Rules = Pick<VolumeOptions, 'ignoresCase' | 'holdsFiles'>

/** Draws the rules of the file system: those of Linux, macOS or Windows. */
export function drawFileSystem(world: World): Rules {
  const prng = world.prng('file system')
  if (prng.chance(0.65)) return {}
  if (prng.chance(0.15)) return { ignoresCase: true }
  return { ignoresCase: true, holdsFiles: { scanChance: prng.pick([0.01, 0.1, 0.3]) } }
}
