import type { Simulation } from '../seeds.ts'
import { cuts } from './cuts/index.ts'
import { withDiskLosses } from './disks/plan.ts'
import { describeCluster, drawCluster } from './profile.ts'
import type { ClusterProfile } from './profile.ts'
import { withRacks } from './racks.ts'
import { runCluster } from './run.ts'

/** One to five nodes, and their clients. */
export const cluster: Simulation<ClusterProfile> = {
  name: 'cluster',
  draw(seed, bounds) {
    if (seed % 5 === 2) return cuts.draw(seed, bounds)
    const profile = { ...withRacks(drawCluster(seed, bounds)), losesSegments: seed % 10 === 4 }
    return seed % 5 === 3 ? withDiskLosses(profile) : profile
  },
  describe: describeCluster,
  run: (profile, options) =>
    profile.aimsCuts === true ? cuts.run(profile, options) : runCluster(profile, options),
}
