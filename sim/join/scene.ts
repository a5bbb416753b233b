/** The machines of a cluster that was grown with `cluster.join`, and what an operator does to them. */
import { present } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { DiskSnapshot } from '#foundation/simulated'
import type { Trace } from '#foundation/simulated'
import { ClusterNode } from '../cluster/cluster.ts'
import { doVotersAgree, isEveryCopyIntact } from '../cluster/disks/intact.ts'
import { LOG_DIR } from '../cluster/profile.ts'
import type { NodePlan } from '../cluster/profile.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { Poller } from '../poller.ts'
import { Releases } from '../releases.ts'
import { History } from '../replicated/history.ts'
import type { ReplicatedProfile } from '../replicated/profile.ts'
import { Program } from '../replicated/program.ts'
import { Violation } from '../violation.ts'

const SETTINGS = {
  'log.dirs': LOG_DIR,
  'http.listener': '',
  'log.flush.journal.bytes': '0',
  'log.dir.reserve.bytes': '0',
}

export class JoinedNode extends ClusterNode {
  readonly plan: NodePlan
  /** Unless this is set, a node that ends by itself fails the seed. */
  mustBeRefused = false
  readonly #properties: Map<string, string>

  constructor({ world, profile }: JoinScene, id: number, host: string) {
    const properties = new Map<string, string>()
    const plan = { id, host, driftPpm: 0, isController: true, properties }
    super(world, plan, profile)
    this.plan = plan
    this.#properties = properties
    this.onEnded = ({ message }) => {
      if (this.mustBeRefused && /is an old copy|runs already/.test(message)) return
      world.fail(new Violation('needless refusal', `${host}: ${message}`))
    }
  }

  startWith(settings: Readonly<Record<string, string>>): void {
    this.#properties.clear()
    for (const entry of Object.entries({ ...SETTINGS, ...settings })) this.#properties.set(...entry)
    this.start()
  }

  join(list: readonly JoinedNode[], settings: Readonly<Record<string, string>> = {}): void {
    const hosts = list.map(({ plan }) => plan.host).join(',')
    this.startWith({ 'cluster.join': hosts, 'node.id': String(this.id), ...settings })
  }

  /** @param snapshot null leaves the disk empty */
  replaceDisk(snapshot: DiskSnapshot | null): void {
    const { volume } = this.machine
    volume.restore(snapshot ?? volume.snapshot('/nothing'), '/')
  }
}

export class JoinScene extends ClusterScene<ReplicatedProfile> {
  readonly prng = this.world.prng('join')
  readonly operator = this.world.machine('operator').process('operator')
  readonly poller = new Poller(this.world, {
    timeoutMs: 120_000,
    intervalMs: 50,
    sleep: (delayMs) => sleep(this.operator.io.clock, delayMs),
  })
  readonly history = new History((what) => this.count(what))
  readonly programs: Program[] = []
  /** Earlier states of the disks. */
  readonly snapshots: { id: number; isGrown: boolean; disk: DiskSnapshot }[] = []
  /** The cluster that the programs use, in the order of its ids. */
  nodes: readonly JoinedNode[]
  readonly #releases = new Releases(this.world, 10)
  readonly #machines: JoinedNode[] = []
  /** The programs read their addresses here whenever they open the log. */
  readonly #addresses: NodePlan[] = []

  constructor(profile: ReplicatedProfile, trace: Trace) {
    super({ ...profile, nodes: [], network: {} }, trace)
    this.nodes = [1, 2, 3].map((id) => this.newMachine(id))
    this.moveTo(this.nodes)
  }

  override get starts(): number {
    return this.#machines.reduce((sum, { starts }) => sum + starts, 0)
  }

  get first(): JoinedNode {
    return present(this.nodes[0], 'There are three nodes')
  }

  newMachine(id: number): JoinedNode {
    const node = new JoinedNode(this, id, `host${this.#machines.length + 1}`)
    this.#machines.push(node)
    return node
  }

  /** A new machine with a copy of the node's disk. */
  clone(node: JoinedNode): JoinedNode {
    const copy = this.newMachine(node.id)
    copy.replaceDisk(node.machine.volume.snapshot())
    return copy
  }

  /** Restarts the programs with the addresses of these nodes. */
  moveTo(nodes: readonly JoinedNode[]): void {
    this.nodes = nodes
    this.#addresses.splice(0, Infinity, ...nodes.map(({ plan }) => plan))
    for (const { process } of this.programs) process.kill()
  }

  startProgram(): Program {
    const profile = { ...this.profile, nodes: this.#addresses }
    const program = new Program(
      this.world,
      profile,
      this.history,
      this.#releases,
      `app${this.programs.length}`,
    )
    this.programs.push(program)
    return program
  }

  snapshot(nodes: readonly JoinedNode[], isGrown: boolean): void {
    for (const { id, machine } of nodes) {
      const disk = machine.volume.snapshot('/', this.prng.pick(['files', 'device'] as const))
      this.snapshots.push({ id, isGrown, disk })
    }
  }

  /** Ends the nodes together, by SIGTERM, `kill -9` or a power cut. */
  async takeDown(nodes: readonly JoinedNode[]): Promise<void> {
    const way = this.prng.pick(['stop', 'kill', 'powerCut'] as const)
    this.world.note(`nemesis: ${way} ${nodes.map(({ plan }) => plan.host).join(' ')}`)
    await Promise.all(nodes.map(async (node) => node[way]()))
    for (const { machine } of nodes) if (!machine.isOn) machine.powerOn()
  }

  /** Starts the nodes within a second, in any order. */
  async bringUp(nodes: readonly JoinedNode[], list = this.nodes): Promise<void> {
    await Promise.all(nodes.map((node) => this.pause(1_000).then(() => node.join(list))))
  }

  pause(delayMsMax: number): Promise<void> {
    return sleep(this.operator.io.clock, this.prng.float() * delayMsMax)
  }

  whenUp(nodes: readonly JoinedNode[]): Promise<void> {
    return this.poller.until('nodes to serve', () => nodes.every(({ isUp }) => isUp))
  }

  whenCommitted(): Promise<void> {
    const { end } = this.history
    return this.poller.until('a commit', () => this.history.end > end)
  }

  /** Waits until each node votes with its disk and address, and has all records. */
  whenWhole(): Promise<void> {
    const votes = ({ running, plan }: JoinedNode): boolean =>
      running?.parts.quorum.voters.some(
        ({ directoryId, endpoints }) =>
          directoryId === running.logs.dirs[0]?.directoryId && endpoints[0]?.host === plan.host,
      ) === true
    const agree = (): boolean => doVotersAgree(this.nodes.flatMap((it) => it.running ?? []))
    const isWhole = (): boolean => this.nodes.every(votes) && agree() && isEveryCopyIntact(this)
    return this.poller.until('a whole cluster', isWhole)
  }
}
