import type { ProfileBounds, Simulation } from '../../seeds.ts'
import { cluster } from '../index.ts'
import { drawCluster } from '../profile.ts'
import type { ClusterProfile } from '../profile.ts'
import { withRacks } from '../racks.ts'
import { canLoseDisks, withDiskLosses } from './plan.ts'

/** The cluster profile with disks that lose records in every seed. */
export const disks: Simulation<ClusterProfile> = { ...cluster, name: 'disks', draw: drawDisks }

function drawDisks(seed: number, bounds: ProfileBounds): ClusterProfile {
  const profile = drawCluster(seed, bounds)
  return canLoseDisks(profile)
    ? withDiskLosses(withRacks(profile))
    : drawDisks(seed + 1_000_003, bounds)
}
