import { DiskError } from '#foundation/io'
import type { Io } from '#foundation/io'
import { simJobPools } from '#foundation/simulated'
import type { Machine, SimProcess, World } from '#foundation/simulated'
import { METADATA_VERSION, METADATA_VERSION_LATEST, metadataRecord } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { loadGroupKinds } from '#broker/coordinators/groups'
import { formatDirectories } from '#broker/quorum'
import { startNode } from '#app/node'
import type { RunningNode } from '#app/node'
import { gatherOften } from '../gathering.ts'
import { checkInvariants, reportAssertions } from './invariants.ts'
import { LOG_DIR } from './profile.ts'
import type { ClusterPlan, NodePlan } from './profile.ts'

await loadGroupKinds()

/** The files that a voter of the metadata quorum must never lose. */
const VOICE: ReadonlySet<string> = new Set(['meta.properties', '__cluster_metadata-0'])
const WIPES_MAX = 20
export const CLUSTER_ID = 'c2ltdWxhdGVkQ2x1c3Rlcg'

/** A node under test on a machine of its own: up, starting, or dead. */
export class ClusterNode {
  readonly id: number
  readonly machine: Machine
  readonly #plan: NodePlan
  /** What the next start reads. */
  properties: ReadonlyMap<string, string>
  #process: SimProcess | null = null
  #node: RunningNode | null = null
  starts = 0
  /** The nemesis keeps the node down, so it must not be restarted. */
  isHeld = false
  #isWiping = false
  /** The error with which the node last exited by itself. */
  lastProblem: Error | null = null
  /** Called before each start, when the machine has power. */
  beforeStart: () => void = () => {}
  /** Called after each successful start. */
  onServing: (node: RunningNode) => void = () => {}
  /** Called when the node exits by itself. */
  onEnded: (error: Error) => void = () => {}
  /** The seams that the node gets at each start. */
  ioOf: (process: SimProcess) => Io = ({ io }) => io

  constructor(world: World, plan: NodePlan, profile: ClusterPlan) {
    this.id = plan.id
    this.#plan = plan
    this.properties = plan.properties
    const { disk } = profile
    this.machine = world.machine(plan.host, { driftPpm: plan.driftPpm, disk })
  }

  get isVoter(): boolean {
    return this.#plan.isController
  }

  /** The first one holds the metadata log. */
  get logDirs(): string[] {
    return (this.#plan.properties.get('log.dirs') ?? LOG_DIR).split(',')
  }

  /** The node has finished starting, and its process is alive. */
  get isUp(): boolean {
    return this.#node !== null && this.isAlive
  }

  /** The node's process is alive, but may still be starting. */
  get isAlive(): boolean {
    return this.#process?.isDead === false
  }

  /** Null unless the node is up. */
  get running(): RunningNode | null {
    return this.isUp ? this.#node : null
  }

  get process(): SimProcess | null {
    return this.#process
  }

  /** Formats the log dir, as `highwater format` does. */
  async format(records: readonly MetadataRecord[] = []): Promise<void> {
    const process = this.machine.process(`format ${this.starts}`)
    await formatDirectories(process.io, {
      clusterId: CLUSTER_ID,
      nodeId: this.id,
      dirs: this.logDirs,
      metadataLogDir: LOG_DIR,
      standalone: null,
      features: new Map([[METADATA_VERSION, METADATA_VERSION_LATEST]]),
      records,
      ignoreFormatted: false,
    })
    process.kill()
  }

  /** Starts the node, and first its machine if that has no power. */
  start(): void {
    if (!this.machine.isOn) this.machine.powerOn()
    this.beforeStart()
    this.starts += 1
    this.#node = null
    const source = { origin: 'file' as const, properties: this.properties }
    this.#process = this.machine.start('highwater', async (process) => {
      try {
        const io = { ...this.ioOf(process), openJobPool: simJobPools(process) }
        gatherOften(process.world.seed, io.clock)
        const node = await startNode(io, [source])
        this.#node = node
        process.afterStep = () => checkInvariants(node)
        this.onServing(node)
        void node.failed.then((error) => this.#giveUp(process, node, error))
      } catch (error) {
        if (process.isDead) return
        this.#ended(error as Error)
        process.kill()
      }
    })
  }

  /** Stops the node as SIGTERM does. Resolves when the process has exited. */
  async stop(): Promise<void> {
    const process = this.#process
    const node = this.#node
    if (process === null || node === null || process.isDead) return this.kill()
    await new Promise<void>((resolve) => {
      process.own({ die: () => resolve() })
      node.stop().then(
        () => resolve(),
        (error: unknown) => {
          this.#ended(error as Error)
          resolve()
        },
      )
    })
    process.kill()
    this.#node = null
  }

  kill(): void {
    this.#process?.kill()
    this.#node = null
  }

  powerCut(): void {
    if (this.#isWiping) return
    this.machine.powerCut()
    this.#node = null
  }

  /** Deletes all data of a stopped node. A controller keeps its metadata log, as Raft requires. */
  async wipe(): Promise<void> {
    if (!this.machine.isOn) this.machine.powerOn()
    this.#isWiping = true
    // An injected disk fault may still be armed. Each one fires only once, so retry.
    for (let tries = 1; ; tries++) {
      try {
        await this.#wipe()
        break
      } catch (error) {
        if (!(error instanceof DiskError) || tries === WIPES_MAX) throw error
      }
    }
    this.#isWiping = false
  }

  async #wipe(): Promise<void> {
    const process = this.machine.process(`wipe ${this.starts}`)
    const { disk } = process.io
    for (const dir of this.logDirs) {
      for (const { name } of disk.list(dir)) {
        if (this.#plan.isController && VOICE.has(name)) continue
        disk.removeTree(`${dir}/${name}`)
      }
      await disk.syncDirectory(dir)
    }
    process.kill()
    if (!this.#plan.isController) await this.format()
  }

  /** Stops a node that reports a fatal error, as `highwater start` does. */
  async #giveUp(process: SimProcess, node: RunningNode, error: Error): Promise<void> {
    if (process.isDead) return
    this.#ended(error)
    try {
      await node.stop()
    } catch {
      // The first error is already recorded.
    }
    process.kill()
  }

  #ended(error: Error): void {
    this.lastProblem = error
    this.machine.world.note(`node ${this.id} ended: ${error.message}`)
    this.onEnded(error)
  }
}

export class Cluster {
  readonly nodes: readonly ClusterNode[]

  constructor(world: World, profile: ClusterPlan) {
    reportAssertions(world)
    this.nodes = profile.nodes.map((plan) => new ClusterNode(world, plan, profile))
  }

  get starts(): number {
    return this.nodes.reduce((sum, { starts }) => sum + starts, 0)
  }

  get isUp(): boolean {
    return this.nodes.every(({ isUp }) => isUp)
  }

  node(id: number): ClusterNode | null {
    return this.nodes.find((node) => node.id === id) ?? null
  }

  async format(records: readonly MetadataRecord[] = []): Promise<void> {
    for (const node of this.nodes) await node.format(records)
  }

  /** Starts the nodes that are dead, unless the nemesis holds them. */
  start(): void {
    for (const node of this.nodes) if (!node.isAlive && !node.isHeld) node.start()
  }

  kill(): void {
    for (const node of this.nodes) node.kill()
  }

  powerCut(): void {
    for (const node of this.nodes) node.powerCut()
  }
}

/** The records that turn features on when a node is formatted. Level 0 needs none. */
export function featureRecords(levels: Readonly<Record<string, number>>): MetadataRecord[] {
  return Object.entries(levels)
    .filter(([, featureLevel]) => featureLevel > 0)
    .map(([name, featureLevel]) => metadataRecord('featureLevel', { name, featureLevel }))
}
