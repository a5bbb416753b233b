import type { Prng } from '#foundation/base'
import type { DiskOperation, World } from '#foundation/simulated'
import { spoilIndexes } from '../bad-indexes.ts'
import type { ClusterOfOne } from './cluster-of-one.ts'
import type { FaultKind, Profile } from './profile.ts'
import type { Shadow } from './shadow.ts'

const WRITING: readonly DiskOperation[] = [
  'write',
  'writeFile',
  'truncate',
  'rename',
  'makeDirectory',
]
const SYNCING: readonly DiskOperation[] = ['sync', 'syncDirectory']
/** The disk calls in which a crash strikes: any, or a step of a multi-step change. */
const WHERE = [undefined, ['sync'], ['syncDirectory'], ['rename'], ['write']] as const

/**
 * Injects faults into the node, and ends them. It notes in the shadow which errors they may cause.
 */
export class Nemesis {
  readonly #world: World
  readonly #cluster: ClusterOfOne
  readonly #shadow: Shadow
  readonly #profile: Profile
  readonly #prng: Prng
  #undo: (() => void)[] = []
  /** The power is cut after this many more responses. 0: no such cut is armed. */
  #answersLeft = 0
  #aimedCount = 0

  constructor(world: World, cluster: ClusterOfOne, shadow: Shadow, profile: Profile) {
    this.#world = world
    this.#cluster = cluster
    this.#shadow = shadow
    this.#profile = profile
    this.#prng = world.prng('nemesis')
    if (profile.faultKinds.some((kind) => EXCUSES_ERRORS.has(kind))) shadow.mayFailStorage = true
    shadow.mayStandStill = profile.faultKinds.some(
      (kind) => kind === 'pause' || kind === 'slowDisk',
    )
    shadow.movesReplicas = profile.moveGapMs !== null
    shadow.mayJumpClocks = profile.faultKinds.includes('clockJump')
  }

  /** The faults of this run can make a start fail. */
  get excusesFailedStart(): boolean {
    return this.#profile.faultKinds.some((kind) => FAILS_STARTS.has(kind))
  }

  /**
   * Called when a client gets a response. A power cut right now tests whether the node acknowledged
   * too early.
   */
  answered(): void {
    if (this.#answersLeft > 0 && --this.#answersLeft === 0) this.#cluster.powerCut()
  }

  /** How long to wait for the next fault. */
  gapMs(): number {
    const [from, to] = this.#profile.faultGapMs
    return from + this.#prng.float() * (to - from)
  }

  /** Injects one random fault. */
  async strike(): Promise<void> {
    if (this.#profile.faultKinds.length === 0) return
    const kind = this.#prng.pick(this.#profile.faultKinds)
    this.#world.note(`nemesis: ${kind}`)
    await this.#do(kind)
  }

  /** Sometimes arms one of the run's faults for a disk call of the move that is about to begin. */
  aimAtMove(prng: Prng): void {
    const kinds = this.#profile.faultKinds.flatMap((kind) => AIMED[kind] ?? [])
    if (kinds.length === 0 || this.#aimedCount >= this.#profile.faults || !prng.chance(0.3)) return
    this.#aimedCount += 1
    const kind = prng.pick(kinds)
    const effect =
      kind === 'fail' ? { kind, code: 'IO' as const } : { kind, when: prng.pick(MOMENTS) }
    const { nthMax, ...where } = prng.pick(OF_A_MOVE)
    this.#world.note(`nemesis: ${kind} in a move`)
    this.#undo.push(
      this.#cluster.machine.volume.inject({ ...where, nth: prng.int(1, nthMax), effect }),
    )
  }

  /** Ends all faults that are still active. */
  heal(): void {
    this.#world.note('nemesis: heal')
    for (const undo of this.#undo) undo()
    this.#undo = []
    this.#answersLeft = 0
  }

  async #do(kind: FaultKind): Promise<void> {
    const { machine } = this.#cluster
    const { volume } = machine
    const prng = this.#prng
    const nth = prng.int(1, prng.pick([3, 20, 200]))
    if (this.#profile.faultKinds.includes('powerCutInCall')) this.#aimAtTwoFrames(nth)
    switch (kind) {
      case 'kill':
        return this.#cluster.kill()
      case 'killInCall':
        return this.#inject(prng.pick(WHERE), nth, { kind: 'kill', when: prng.pick(MOMENTS) })
      case 'powerCut':
        return this.#cluster.powerCut()
      case 'powerCutInCall':
        return this.#inject(prng.pick(WHERE), nth, { kind: 'powerCut', when: prng.pick(MOMENTS) })
      case 'powerCutAtAnswer':
        this.#answersLeft = prng.int(1, 15)
        return
      case 'cleanRestart':
        this.#shadow.isStopping = true
        await this.#cluster.stop()
        return
      case 'badIndexes':
        this.#cluster.kill()
        if (machine.isOn) spoilIndexes(machine, this.#cluster.logDirs, prng)
        this.#shadow.hasBadIndexes = true
        return
      case 'writeError':
        return this.#inject(WRITING, nth, { kind: 'fail', code: 'IO' })
      case 'syncError':
        return this.#inject(SYNCING, Math.ceil(nth / 3), { kind: 'fail', code: 'IO' })
      case 'noSpace': {
        volume.capacityBytes = volume.usedBytes + prng.int(0, 20_000)
        return this.#until(prng.int(100, 5_000), () => (volume.capacityBytes = Infinity))
      }
      case 'slowDisk':
        return volume.stall(prng.int(50, 4_000))
      case 'cutConnections':
        return this.#world.network.cut((link) => link.touches(machine))
      case 'clockJump':
        return machine.jumpWall(prng.pick([-3_600_000, -1_000, 1_000, 60_000, 86_400_000]))
      case 'pause': {
        const { process } = this.#cluster
        process?.freeze()
        return this.#until(prng.int(10, 8_000), () => process?.thaw())
      }
    }
  }

  /**
   * Delays a frame of the journal, and cuts the power when the one after it is on disk. If the two
   * overlap, that leaves a torn frame before a whole one.
   */
  #aimAtTwoFrames(nth: number): void {
    const { volume } = this.#cluster.machine
    if (!volume.hasDirectWrites || this.#profile.clients === 1) return
    const frames = { operations: ['sync'], path: /\.journal$/ } as const
    this.#undo.push(
      volume.inject({ ...frames, nth, effect: { kind: 'delay', delayMs: 1_000 } }),
      volume.inject({ ...frames, nth: nth + 1, effect: { kind: 'powerCut', when: 'after' } }),
    )
  }

  #inject(
    operations: readonly DiskOperation[] | undefined,
    nth: number,
    effect: Parameters<ClusterOfOne['machine']['volume']['inject']>[0]['effect'],
  ): void {
    const fault = { nth, effect, ...(operations === undefined ? {} : { operations }) }
    this.#undo.push(this.#cluster.machine.volume.inject(fault))
  }

  #until(forMs: number, undo: () => void): void {
    let isDone = false
    const once = (): void => {
      if (!isDone) undo()
      isDone = true
    }
    this.#undo.push(once)
    this.#world.schedule(forMs, 'nemesis: enough', once)
  }
}

const MOMENTS = ['before', 'midway', 'after'] as const
const AIMED: Partial<Record<FaultKind, 'kill' | 'powerCut' | 'fail'>> = {
  killInCall: 'kill',
  powerCutInCall: 'powerCut',
  writeError: 'fail',
  syncError: 'fail',
}
/** The writes of the copy, the renames of the switch, and the syncs of the log dirs between them. */
const OF_A_MOVE = [
  { operations: [...WRITING, ...SYNCING], path: /-future/, nthMax: 30 },
  { operations: ['rename'], path: /^\/data\/.\/[^/]+(-\d+|-future|-delete)$/, nthMax: 3 },
  { operations: ['syncDirectory'], path: /^\/data\/.$/, nthMax: 12 },
] as const
const EXCUSES_ERRORS: ReadonlySet<FaultKind> = new Set(['writeError', 'syncError', 'noSpace'])
const FAILS_STARTS: ReadonlySet<FaultKind> = new Set([
  ...EXCUSES_ERRORS,
  'killInCall',
  'powerCutInCall',
])
