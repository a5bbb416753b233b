/**
 * What a seed decides in the embedded profile, where one program uses `highwater/log`.
 *
 * Faults. The process is killed or the machine loses power, between events or inside a disk call.
 * Writes and flushes fail, the disk fills up or stalls, and the wall clock jumps. Bits rot only in
 * the newest snapshot of a state machine.
 *
 * Checks. Appended records survive a crash of the process, and durable ones survive any crash.
 * Records of one append are all there or all gone. A record keeps its offset until the program
 * truncates it, and never comes back afterwards. A restart of the log at a snapshot is atomic.
 * A state machine has each acknowledged change once and in its place, and none that it refused.
 * Its results outlast upgrades and rollbacks (`../releases.ts`). A read-only instance writes
 * nothing and has every acknowledged change. A spoiled state and a full disk have a way back.
 */
import type { Prng } from '#foundation/base'
import { World } from '#foundation/simulated'
import type { VolumeOptions } from '#foundation/simulated'
import type { Codec } from '#kafka/records'
import { drawFileSystem } from '../file-system.ts'
import { drawMachinePlan } from '../machine-plan.ts'
import type { MachinePlan } from '../machine-plan.ts'
import type { ProfileBounds } from '../seeds.ts'

const FAULT_KINDS = [
  'kill',
  'killInCall',
  'powerCut',
  'powerCutInCall',
  'writeError',
  'syncError',
  'noSpace',
  'slowDisk',
  'clockJump',
] as const
export type FaultKind = (typeof FAULT_KINDS)[number]

export interface MachineProfile extends MachinePlan {
  readonly callers: number
  readonly snapshotBytes: number
}

export interface EmbeddedProfile {
  readonly seed: number
  readonly segmentBytes: number
  readonly flushMs: number
  readonly compression: Codec
  readonly disk: VolumeOptions
  /** The longest pause between two operations. */
  readonly thinkMs: number
  readonly operations: number
  readonly faultKinds: readonly FaultKind[]
  readonly faults: number
  readonly faultGapMs: readonly [number, number]
  /** The program also restarts its log, at snapshots beyond the log end. */
  readonly restarts: boolean
  readonly journalBytes: number
  readonly blockingFlush: boolean
  /** Set if the program uses a state machine instead of the log itself. */
  readonly machine: MachineProfile | null
}

export function drawEmbedded(seed: number, bounds: ProfileBounds = {}): EmbeddedProfile {
  const world = new World({ seed })
  const prng = world.prng('embedded profile')
  const faultKinds = prng.chance(0.1) ? [] : FAULT_KINDS.filter(() => prng.chance(0.45))
  const operations = prng.int(50, 600)
  const faults = faultKinds.length === 0 ? 0 : prng.int(2, 30)
  return {
    seed,
    segmentBytes: prng.pick([4_096, 10_000, 100_000]),
    flushMs: prng.pick([20, 500, 5_000]),
    compression: prng.pick(['uncompressed', 'uncompressed', 'lz4']),
    disk: {
      syncMs: prng.pick([[0.1, 3] as const, [0.1, 3] as const, [1, 40] as const]),
      ...drawFileSystem(world),
    },
    thinkMs: prng.pick([1, 5, 30]),
    operations: Math.min(operations, bounds.operationsMax ?? Infinity),
    faultKinds,
    faults: Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs: prng.pick([[5, 60] as const, [30, 400] as const]),
    restarts: prng.chance(0.5),
    ...drawJournal(prng),
    machine: prng.chance(0.3) ? drawMachine(world, prng) : null,
  }
}

function drawMachine(world: World, prng: Prng): MachineProfile {
  return {
    callers: prng.pick([1, 3, 10]),
    snapshotBytes: prng.pick([1, 2_000, 20_000]),
    ...drawMachinePlan(world),
  }
}

/** Small journals, so that a short run fills them. The larger one starts at a quarter, and grows. */
function drawJournal(prng: Prng): Pick<EmbeddedProfile, 'journalBytes' | 'blockingFlush'> {
  const journalBytes = prng.pick([0, 64 * 1024, 256 * 1024, 256 * 1024])
  return { journalBytes, blockingFlush: journalBytes > 0 && prng.chance(0.5) }
}

export function describeEmbedded(profile: EmbeddedProfile): string {
  const { segmentBytes, flushMs, compression, operations, faults, faultKinds, restarts } = profile
  return `segmentBytes=${segmentBytes} flushMs=${flushMs} compression=${compression} operations=${operations} restarts=${restarts} journalBytes=${profile.journalBytes} blockingFlush=${profile.blockingFlush} machine=${JSON.stringify(profile.machine)} faults=${faults} (${faultKinds.join(' ')}) disk=${JSON.stringify(profile.disk)}`
}
