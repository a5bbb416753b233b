import type { Simulation } from '../seeds.ts'
import { withLargeCommits } from './large-commits.ts'
import { withMoves } from './mover.ts'
import { describeProfile, drawProfile } from './profile.ts'
import type { Profile } from './profile.ts'
import { runProfile } from './run.ts'

/** One node and its disk. */
export const storage: Simulation<Profile> = {
  name: 'storage',
  draw: (seed, bounds) => withMoves(withLargeCommits(drawProfile(seed, bounds))),
  describe: describeProfile,
  run: runProfile,
}
