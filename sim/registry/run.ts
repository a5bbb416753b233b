/** Runs one seed of the registry profile: requests under faults, and then the scripted trials. */
import { ZERO_UUID } from '../../src/base/index.ts'
import type { Prng } from '../../src/base/index.ts'
import { SCHEMAS_TOPIC } from '../../src/metadata/index.ts'
import * as kafka from '../../src/protocol/index.ts'
import { failureOf } from '../../src/world/index.ts'
import type { SimClient } from '../client.ts'
import { Cluster } from '../cluster/cluster.ts'
import { partitionOf, strikeLeader } from '../cluster/leader-faults.ts'
import { Nemesis } from '../cluster/nemesis.ts'
import { keepRunning } from '../cluster/service-manager.ts'
import { clientOf } from '../cluster/workload.ts'
import { World } from '../index.ts'
import type { Trace } from '../index.ts'
import { poisonReturnedMemory } from '../poison.ts'
import { outcomeOf } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { RegistryClient } from './client.ts'
import type { Request } from './model.ts'
import { Ports } from './ports.ts'
import { SEGMENT_MS, TOMBSTONE_MS } from './profile.ts'
import type { RegistryProfile } from './profile.ts'
import { Workload } from './workload.ts'

const RUN_MS_MAX = 30 * 60_000
/** After the last fault, a request must succeed within this time. */
const RECOVERY_MS_MAX = 120_000
/** How many changes of a busy node may pass one of another node, while the network loses nothing. */
const OVERTAKINGS_MAX = 500
const SLOW = { turnMs: 3 }
const WRITE: Request = { kind: 'setLevel', level: 'NONE' }

export async function runRegistry(
  profile: RegistryProfile,
  { trace }: { trace: Trace },
): Promise<Outcome> {
  poisonReturnedMemory()
  const { seed, network } = profile
  const world = new World({ seed, network, trace })
  const run = new RegistryRun(world, profile)
  const failure = await failureOf(() => world.settle(run.scenario(), { forMs: RUN_MS_MAX }))
  return { ...outcomeOf(world, run.cluster.starts, failure), counts: run.client.counts }
}

class RegistryRun {
  readonly cluster: Cluster
  readonly client: RegistryClient
  readonly #world: World
  readonly #profile: RegistryProfile
  readonly #admin: SimClient
  readonly #nemesis: Nemesis
  readonly #workload: Workload
  readonly #prng: Prng

  constructor(world: World, profile: RegistryProfile) {
    this.#world = world
    this.#profile = profile
    this.#prng = world.prng('registry run')
    this.cluster = new Cluster(world, profile)
    this.client = new RegistryClient(world, new Ports(world, this.cluster))
    this.#admin = clientOf(world.machine('users').process('admin'))
    this.#nemesis = new Nemesis(world, this.cluster, this.#admin, profile)
    this.#workload = new Workload(profile, this.client, world.prng('workload'))
    this.client.onRegistered = (nodeId) => this.#nemesis.answered(nodeId)
  }

  async scenario(): Promise<void> {
    const { registryIds, compacts } = this.#profile
    await this.#startNodes()
    await Promise.all([this.#workload.run(this.#admin.process.io.clock), this.#storm()])
    for (const id of registryIds) await this.#insist(id, 'other', WRITE)
    await this.#readAll()
    await this.#crowd()
    if (this.#prng.chance(0.3)) await this.#depose()
    if (compacts) await this.#forget()
    await this.#blackOut()
    for (let count = this.#prng.pick([0, 1, 2]); count > 0; count--) await this.#deleteTopic(count)
    for (const node of this.cluster.nodes) node.kill()
  }

  async #startNodes(): Promise<void> {
    const { nodes } = this.cluster
    for (const node of nodes) await node.format()
    for (const node of nodes) {
      // Other profiles check the broker's invariants, which is costly.
      node.onServing = () => {
        if (node.process !== null) node.process.afterStep = null
      }
      node.start()
    }
    void keepRunning(this.cluster, this.#admin.process, () => false)
    await this.#until('the start', () => nodes.every(({ isUp }) => isUp))
  }

  async #storm(): Promise<void> {
    const nemesis = this.#nemesis
    for (let faults = 0; faults < this.#profile.faults && !this.#workload.isDone; faults++) {
      await this.#admin.sleep(nemesis.gapMs())
      if (this.#prng.chance(0.6)) nemesis.strike()
      else await strikeLeader(this.cluster, nemesis, this.#admin, this.#prng, SCHEMAS_TOPIC)
    }
    while (!this.#workload.isDone) await this.#admin.sleep(200)
    nemesis.heal()
  }

  /** The leader's node writes without a pause. It wins every race, above all against a slow node. */
  async #crowd(): Promise<void> {
    const { registryIds, busyClients, network } = this.#profile
    const { leader, replicas = [] } = partitionOf(this.cluster, SCHEMAS_TOPIC) ?? {}
    // A slow replica would hold up the busy node too.
    const slowNodes = this.cluster.nodes.filter(({ id }) => !replicas.includes(id))
    for (const { machine } of slowNodes) machine.costs = SLOW
    const busyId = registryIds.find((id) => id === leader) ?? this.#prng.pick(registryIds)
    const waiting = new Set(registryIds.filter((id) => id !== busyId))
    let overtakings = 0
    const write = async (): Promise<void> => {
      while (waiting.size > 0 && overtakings++ < OVERTAKINGS_MAX) {
        await this.#insist(busyId, 'busy', WRITE)
      }
    }
    const register = async (id: number): Promise<void> => {
      await this.#insist(id, `late${id}`, { kind: 'register', shape: this.#workload.newShape() })
      waiting.delete(id)
    }
    const registering = Promise.all([...waiting].map(register))
    const writing = Promise.all(Array.from({ length: busyClients }, write)).then(() => {
      if (waiting.size === 0 || network.stallChance || network.cutChance) return
      throw new Violation(
        'starved',
        `node ${[...waiting].join()} waits while node ${busyId} writes`,
      )
    })
    await Promise.all([registering, writing])
    for (const { machine } of slowNodes) machine.costs = null
  }

  /** Asks a leader that is cut off for what its successor has acknowledged. */
  async #depose(): Promise<void> {
    const { leader = -1, isr = [] } = partitionOf(this.cluster, SCHEMAS_TOPIC) ?? {}
    const otherId = this.#profile.registryIds.find((id) => id !== leader)
    if (isr.length < 3 || otherId === undefined) return
    this.#nemesis.depose(leader)
    await this.#insist(otherId, 'new', { kind: 'register', shape: this.#workload.newShape() })
    const asking = this.client.ask(leader, 'new', { kind: 'list' })
    await this.#admin.sleep(100)
    this.#nemesis.heal()
    await asking
  }

  /** One node erases the newest schema. The others look again only when its tombstone is gone. */
  async #forget(): Promise<void> {
    const id = this.#prng.pick(this.#profile.registryIds)
    await this.#insist(id, 'gone', { kind: 'register', shape: this.#workload.newShape() })
    await this.#readAll(['gone'])
    await this.#insist(id, 'gone', { kind: 'delete', isPermanent: false })
    await this.#insist(id, 'gone', { kind: 'delete', isPermanent: true })
    // The cleaner leaves the newest segment alone.
    for (let waitedMs = 0; waitedMs < 3 * TOMBSTONE_MS; waitedMs += 2 * SEGMENT_MS) {
      await this.#admin.sleep(2 * SEGMENT_MS)
      await this.#insist(id, 'other', WRITE)
    }
    await this.#readAll(['gone'])
  }

  /** All nodes lose power at the moment of an acknowledgement, and must then know only the log. */
  async #blackOut(): Promise<void> {
    const id = this.#prng.pick(this.#profile.registryIds)
    await this.#insist(id, 'other', { kind: 'setLevel', level: 'FULL' })
    for (const node of this.cluster.nodes) node.powerCut()
    await this.#insist(id, 'last', { kind: 'register', shape: this.#workload.newShape() })
    await this.#readAll([...this.#workload.subjects, 'other', 'gone', 'last'])
    for (const known of this.client.ids.all) {
      await this.#until(`id ${known}`, () => this.client.resolve(id, known))
    }
  }

  /** After the deletion of `_schemas` and a restart, only the metadata knows which ids were used. */
  async #deleteTopic(count: number): Promise<void> {
    const { nodes } = this.cluster
    await this.#until('the deletion', () => deleteTopic(this.#admin, this.#prng.pick(nodes).id))
    for (const node of nodes) node.powerCut()
    const registering = this.#profile.registryIds.map((id) =>
      this.#insist(id, `anew${count}-${id}`, {
        kind: 'register',
        shape: this.#workload.newShape(),
      }),
    )
    await Promise.all(registering)
  }

  /** Asks every node, and checks all answers so far. */
  async #readAll(subjects = this.#workload.subjects): Promise<void> {
    for (const id of this.#profile.registryIds) {
      for (const subject of subjects) {
        await this.#insist(id, subject, { kind: 'list' })
        await this.#insist(id, subject, { kind: 'getLevel' })
      }
    }
    this.client.history.check()
  }

  #insist(nodeId: number, subject: string, request: Request): Promise<void> {
    const isAnswered = async () => (await this.client.ask(nodeId, subject, request)) !== null
    return this.#until(`${request.kind} on node ${nodeId}`, isAnswered)
  }

  async #until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const endMs = this.#world.nowMs + RECOVERY_MS_MAX
    while (!(await isDone())) {
      if (this.#world.nowMs > endMs) throw new Violation('liveness', `${what} does not succeed`)
      await this.#admin.sleep(200)
    }
  }
}

/** Resolves with true if the topic is gone. */
async function deleteTopic(admin: SimClient, nodeId: number): Promise<boolean> {
  const reply = await admin.send(nodeId, kafka.DeleteTopicsRequest, kafka.DeleteTopicsResponse, {
    topics: [{ name: SCHEMAS_TOPIC, topicId: ZERO_UUID }],
    timeoutMs: 4_000,
  })
  const errorCode = reply.kind === 'answer' ? reply.answer.responses[0]?.errorCode : undefined
  return errorCode === 0 || errorCode === kafka.errorCodes.UNKNOWN_TOPIC_OR_PARTITION
}
