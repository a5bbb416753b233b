import type { Prng } from '#foundation/base'
import type { DiskOperation, Machine, World } from '#foundation/simulated'
import type { SimClient } from '../client.ts'
import type { Cluster, ClusterNode } from './cluster.ts'
import { isOutOfSync, leaveMark } from './out-of-sync.ts'
import type { Mark } from './out-of-sync.ts'
import type { ClusterProfile, FaultKind } from './profile.ts'
import { rot } from './rot.ts'

const WRITING: readonly DiskOperation[] = ['write', 'writeFile', 'truncate', 'rename']
const SYNCING: readonly DiskOperation[] = ['sync', 'syncDirectory']

/** How long a wipe waits for the dead node to leave every ISR. */
const OUT_OF_SYNC_MS_MAX = 20_000
const DEPOSED_MS = 20_000
/** The longest pause that must not get a node fenced. */
const SHORT_MS_MAX = 1_500
/** How long a slow disk or a busy CPU lasts. */
const SLOW_MS = 3_000

/** Injects faults into the cluster, and ends them. */
export class Nemesis {
  readonly #world: World
  readonly #cluster: Cluster
  readonly #inspector: SimClient
  readonly #profile: ClusterProfile
  readonly #prng: Prng
  #undo: (() => void)[] = []
  #failure: Error | null = null
  #marks = 0
  #isResting = false
  /** A fault that strikes once clients have received `left` more responses. */
  #atAnswer: { left: number; readonly strike: (node: ClusterNode) => void } | null = null

  constructor(world: World, cluster: Cluster, inspector: SimClient, profile: ClusterProfile) {
    this.#world = world
    this.#cluster = cluster
    this.#inspector = inspector
    this.#profile = profile
    this.#prng = world.prng('nemesis')
  }

  /** How long to wait for the next fault. */
  gapMs(): number {
    const [from, to] = this.#profile.faultGapMs
    return from + this.#prng.float() * (to - from)
  }

  /**
   * Called when a client gets a response. A crash right now tests whether the node acknowledged too
   * early.
   */
  answered(nodeId: number): void {
    const armed = this.#atAnswer
    const node = this.#cluster.node(nodeId)
    if (armed === null || node === null || --armed.left > 0) return
    this.#atAnswer = null
    armed.strike(node)
  }

  /** Injects one random fault. */
  strike(): void {
    if (this.#profile.faultKinds.length === 0) return
    const kind = this.#prng.pick(this.#profile.faultKinds)
    const node = this.#prng.pick(this.#cluster.nodes)
    this.#world.note(`nemesis: ${kind} ${node.id}`)
    this.#do(kind, node)
  }

  /** Cuts a node off from the others for longer than any session. Clients and `sparedId` still reach it. */
  depose(nodeId: number, sparedId = nodeId): void {
    const nodes = this.#cluster.nodes.filter(({ id }) => id === nodeId || id !== sparedId)
    const side = nodes.filter(({ id }) => id === nodeId)
    this.#world.note(`nemesis: depose ${nodeId}`)
    this.#partition(
      side.map(({ machine }) => machine),
      others(nodes, side),
      DEPOSED_MS,
    )
  }

  pause({ process }: ClusterNode, forMs: number): void {
    process?.freeze()
    this.#until(forMs, () => process?.thaw())
  }

  /** Throws the error of a fault that runs in the background, if it had one. */
  rethrow(): void {
    if (this.#failure !== null) throw this.#failure
  }

  /** True from {@link rest} to {@link wake}. The caller must not strike then. */
  get isResting(): boolean {
    return this.#isResting
  }

  rest(): void {
    this.#isResting = true
    this.heal()
  }

  wake(): void {
    this.#isResting = false
  }

  /** Ends all faults that are still active. */
  heal(): void {
    this.#world.note('nemesis: heal')
    for (const undo of this.#undo) undo()
    this.#undo = []
    this.#atAnswer = null
    this.#world.network.heal()
  }

  #do(kind: FaultKind, node: ClusterNode): void {
    const { nodes } = this.#cluster
    const { machine } = node
    const prng = this.#prng
    const { network } = this.#world
    switch (kind) {
      case 'kill':
        return node.kill()
      case 'killAll':
        return nodes.forEach((one) => one.kill())
      case 'killAtAnswer':
        this.#atAnswer = { left: prng.int(1, 20), strike: (answering) => answering.kill() }
        return
      case 'powerCut':
        return node.powerCut()
      case 'powerCutAll':
        return nodes.forEach((one) => one.powerCut())
      case 'powerCutAtAnswer': {
        const strike = prng.chance(0.5)
          ? (answering: ClusterNode): void => answering.powerCut()
          : (): void => nodes.forEach((one) => one.powerCut())
        this.#atAnswer = { left: prng.int(1, 20), strike }
        return
      }
      case 'pause':
        return this.pause(node, prng.int(50, prng.pick([1_000, 20_000])))
      case 'shortPause':
        return this.pause(node, this.#shortMs())
      case 'busyCpu':
        for (const busy of prng.pick([[node], nodes]))
          this.#stutter(busy, this.#world.nowMs + SLOW_MS)
        return
      case 'shortDiskStall':
        return machine.volume.stall(this.#shortMs())
      case 'slowFlushes':
        machine.volume.extraSyncMs = prng.int(50, 300)
        return this.#until(SLOW_MS, () => (machine.volume.extraSyncMs = 0))
      case 'cleanRestart':
        void node.stop()
        return
      case 'isolate':
        return this.#partition([machine], others(nodes, [node]))
      case 'split': {
        const side = nodes.filter(() => prng.chance(0.5))
        return this.#partition(
          side.map((one) => one.machine),
          others(nodes, side),
        )
      }
      case 'oneWay': {
        const to = prng.pick(nodes).machine
        if (to === machine) return
        network.block(machine, to)
        return this.#until(this.#cutMs(), () => network.unblock(machine, to))
      }
      case 'stallLink':
        return network.stall(machine, prng.pick(nodes).machine, prng.int(50, 5_000))
      case 'cutConnections':
        return network.cut((link) => link.touches(machine))
      case 'slowDisk':
        return machine.volume.stall(prng.int(50, 4_000))
      case 'clockJump':
        return machine.jumpWall(prng.pick([-600_000, -1_000, 1_000, 600_000]))
      case 'wipe':
        this.#wipe(node).catch((error: Error) => (this.#failure = error))
        return
      case 'rot': {
        const rotting = this.#cluster.node(this.#profile.rottingNode ?? node.id) ?? node
        // A running node trusts what it has just written. After a restart it must read the disk.
        rotting.kill()
        const whole = nodes.filter((one) => one !== rotting)
        return rot(
          rotting.machine,
          whole.map((one) => one.machine),
          prng,
        )
      }
      case 'noSpace': {
        const { volume } = machine
        volume.capacityBytes = volume.usedBytes + prng.int(0, 20_000)
        return this.#until(prng.int(100, 5_000), () => (volume.capacityBytes = Infinity))
      }
      case 'writeError':
        return this.#inject(machine, WRITING)
      case 'syncError':
        return this.#inject(machine, SYNCING)
    }
  }

  /**
   * Kills a node, waits until it has left every ISR, and deletes its data. If it stays in an ISR
   * for too long, it keeps its data, because the cluster may depend on it.
   */
  async #wipe(node: ClusterNode): Promise<void> {
    if (node.isHeld) return
    node.isHeld = true
    node.kill()
    const endMs = this.#world.nowMs + OUT_OF_SYNC_MS_MAX
    let mark: Mark | null = null
    while (this.#world.nowMs < endMs) {
      await this.#inspector.sleep(200)
      const witness = this.#cluster.nodes.find(({ id, isUp }) => id !== node.id && isUp)
      if (witness === undefined) continue
      mark ??= await leaveMark(this.#inspector, witness.id, 60_000 + ++this.#marks)
      if (mark === null) continue
      if (!(await isOutOfSync(this.#inspector, witness.id, node.id, mark))) continue
      this.#world.note(`nemesis: node ${node.id} loses its data`)
      // A late heartbeat would unfence the dead broker, and put it into the ISR of a new topic.
      this.#world.network.cut((link) => link.touches(node.machine))
      await node.wipe()
      break
    }
    node.isHeld = false
  }

  /** Simulates a busy CPU: the node runs only for moments between pauses. */
  #stutter(node: ClusterNode, endMs: number): void {
    const waitMs = this.#prng.int(10, 300)
    if (this.#world.nowMs + waitMs > endMs) return
    this.pause(node, waitMs)
    const nextMs = waitMs + this.#prng.int(1, 20)
    this.#world.schedule(nextMs, 'nemesis: busy again', () => this.#stutter(node, endMs))
  }

  #shortMs(): number {
    return this.#prng.pick([SHORT_MS_MAX, this.#prng.int(50, SHORT_MS_MAX)])
  }

  #partition(side: readonly Machine[], other: readonly Machine[], forMs = this.#cutMs()): void {
    const { network } = this.#world
    network.partition(side, other)
    this.#until(forMs, () => {
      for (const a of side) {
        for (const b of other) {
          network.unblock(a, b)
          network.unblock(b, a)
        }
      }
    })
  }

  #cutMs(): number {
    return this.#prng.int(100, this.#prng.pick([2_000, 30_000]))
  }

  #inject({ volume }: Machine, operations: readonly DiskOperation[]): void {
    const nth = this.#prng.int(1, 10)
    this.#undo.push(volume.inject({ operations, nth, effect: { kind: 'fail', code: 'IO' } }))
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

function others(nodes: readonly ClusterNode[], side: readonly ClusterNode[]): Machine[] {
  return nodes.filter((node) => !side.includes(node)).map(({ machine }) => machine)
}
