import type { Simulation } from '../../seeds.ts'
import { cluster } from '../index.ts'
import { drawCluster } from '../profile.ts'
import type { ClusterProfile } from '../profile.ts'

/** The cluster profile with transactions in every seed. */
export const transactions: Simulation<ClusterProfile> = {
  ...cluster,
  name: 'transactions',
  draw: (seed, bounds) => drawCluster(seed, bounds, 1),
}
