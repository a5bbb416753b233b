/** What a seed decides in the join profile. `accidents.ts` has the faults, and draws their details. */
import { World } from '#foundation/simulated'
import { drawReplicated } from '../replicated/profile.ts'
import type { ReplicatedProfile } from '../replicated/profile.ts'
import type { ProfileBounds } from '../seeds.ts'

const ACCIDENTS = [
  'wipes',
  'rollbacks',
  'rollbacks to one voter',
  'unnoticed rollbacks to one voter',
  'cloned clusters',
  'cloned nodes',
  'moved clusters',
  'moved nodes',
] as const
export type Accident = (typeof ACCIDENTS)[number]

export interface JoinProfile {
  readonly seed: number
  readonly accidents: readonly Accident[]
  /** The number of accidents. */
  readonly faults: number
  /** The programs work until the last accident is over, so there is nothing to shrink. */
  readonly operations: 0
  /** The cluster has an outage between the joining and the growth. */
  readonly hasEarlyOutage: boolean
  /** The programs and the disks are those of the replicated profile. */
  readonly replicated: ReplicatedProfile
}

export function drawJoin(seed: number, { faultsMax = Infinity }: ProfileBounds = {}): JoinProfile {
  const prng = new World({ seed }).prng('join profile')
  const accidents = Array.from({ length: prng.int(1, 3) }, () => prng.pick(ACCIDENTS))
  const drawn = drawReplicated(seed)
  const log = { ...drawn.log, mode: 'shared', programs: 2, timeoutMs: 4_000 } as const
  return {
    seed,
    accidents: accidents.slice(0, faultsMax),
    faults: Math.min(accidents.length, faultsMax),
    operations: 0,
    hasEarlyOutage: prng.chance(0.2),
    replicated: { ...drawn, clients: 1, thinkMs: 2_000, log },
  }
}

export function describeJoin({ accidents, hasEarlyOutage }: JoinProfile): string {
  return `early outage=${hasEarlyOutage} accidents=${accidents.join(', ')}`
}
