/**
 * What a seed decides in the replicated profile. No broker flushes by default, so all durability
 * comes from the settings that the log gives its topics.
 *
 * Faults. Those of the cluster profile, except lost and rotting disks, those of
 * `cluster/leader-faults.ts`, and those of `mishaps.ts`, which strike the programs.
 *
 * Checks. `history.ts` has those of the changes, and `program.ts` those of the errors.
 */
import { World } from '#foundation/simulated'
import { describeCluster, drawOfSize, FAULT_KINDS, POWER_FAULT_KINDS } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import { drawMachinePlan } from '../machine-plan.ts'
import type { MachinePlan } from '../machine-plan.ts'
import type { ProfileBounds } from '../seeds.ts'

/** Faults strike for `operations` times this long. */
export const TICK_MS = 100
/** A node has it whole soon after its start. */
export const SMALL_RESERVE = ['log.dir.reserve.bytes', '262144'] as const

export interface LogPlan extends MachinePlan {
  /** `kafka`: the programs do as if the brokers lacked AppendAtEnd. */
  readonly mode: 'shared' | 'exclusive' | 'kafka'
  readonly programs: number
  readonly snapshotBytes: number
  readonly timeoutMs: number
  /** After the faults, a program is cut off with the leader until its successor has confirmed a commit. */
  readonly deposesLeader: boolean
}

export interface ReplicatedProfile extends ClusterProfile {
  readonly log: LogPlan
}

export function drawReplicated(seed: number, bounds: ProfileBounds = {}): ReplicatedProfile {
  const world = new World({ seed })
  const plan = drawMachinePlan(world)
  const prng = world.prng('replicated profile')
  const cluster = drawOfSize(seed, prng.pick([1, 1, 1, 2, 3, 3, 3, 4]))
  const ticks = prng.int(30, 80)
  const faults = prng.chance(0.05) ? 0 : prng.int(3, 9)
  const gapMs = (ticks * TICK_MS) / (faults + 1)
  const possible = [...FAULT_KINDS, ...POWER_FAULT_KINDS].filter((kind) => kind !== 'wipe')
  const mode = prng.chance(0.25) ? 'exclusive' : prng.chance(0.27) ? 'kafka' : 'shared'
  return {
    ...cluster,
    seed,
    nodes: cluster.nodes.map((node) => ({
      ...node,
      properties: new Map([
        ...node.properties,
        ['log.flush.before.ack', 'false'],
        ...(plan.wayBack ? [SMALL_RESERVE] : []),
      ]),
    })),
    flushBeforeAck: false,
    deletesTopics: false,
    preallocates: false,
    // The writers of each program, beside one reader.
    clients: prng.pick([1, 2]),
    thinkMs: prng.pick([600, 1_200]),
    operations: Math.min(ticks, bounds.operationsMax ?? Infinity),
    faultKinds: possible.filter((kind) => prng.chance(kind.startsWith('powerCut') ? 0.5 : 0.2)),
    faults: Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs: [Math.round(0.1 * gapMs), Math.round(1.9 * gapMs)],
    log: {
      ...plan,
      mode,
      programs: prng.int(2, 3),
      snapshotBytes: prng.pick([400, 1_000, 3_000]),
      timeoutMs: prng.pick([1_000, 4_000, 30_000]),
      deposesLeader: faults > 0 && cluster.nodes.length >= 3 && prng.chance(0.4),
    },
  }
}

export function describeReplicated(profile: ReplicatedProfile): string {
  return `${JSON.stringify(profile.log)} ${describeCluster(profile)}`
}
