import type { Simulation } from '../seeds.ts'
import { describeJoin, drawJoin } from './profile.ts'
import type { JoinProfile } from './profile.ts'
import { runJoin } from './run.ts'

/** Nodes that start with `cluster.join` from wiped, rolled-back, cloned and moved disks. */
export const join: Simulation<JoinProfile> = {
  name: 'join',
  draw: drawJoin,
  describe: describeJoin,
  run: (profile, { trace }) => runJoin(profile, trace),
}
