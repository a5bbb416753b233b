/** Runs one seed of the registry profile: requests under faults, and then the scripted trials. */
import { ZERO_UUID } from '#foundation/base'
import type { Trace } from '#foundation/simulated'
import { SCHEMAS_TOPIC } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import type { SimClient } from '../client.ts'
import { partitionOf, strikeLeader } from '../cluster/leader-faults.ts'
import { Scenario } from '../cluster/scenario.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { clientOf } from '../cluster/workload.ts'
import { Violation } from '../violation.ts'
import { RegistryClient } from './client.ts'
import type { Request } from './model.ts'
import { SEGMENT_MS, TOMBSTONE_MS } from './profile.ts'
import type { RegistryProfile } from './profile.ts'
import { Workload } from './workload.ts'

/** How many changes of a busy node may pass one of another node, while the network loses nothing. */
const OVERTAKINGS_MAX = 500
const SLOW = { turnMs: 3 }
const WRITE: Request = { kind: 'setLevel', level: 'NONE' }

export class RegistryScenario extends Scenario<ClusterScene<RegistryProfile>> {
  readonly #prng = this.world.prng('registry run')
  readonly #client = new RegistryClient(this.scene)
  readonly #workload = new Workload(this.profile, this.#client, this.world.prng('workload'))

  constructor(profile: RegistryProfile, trace: Trace) {
    const scene = new ClusterScene(profile, trace)
    const inspector = clientOf(scene.world.machine('users').process('admin'))
    super(scene, { inspector, polling: { intervalMs: 200 }, runMsMax: 30 * 60_000 })
    this.#client.onRegistered = (nodeId) => this.nemesis.answered(nodeId)
  }

  protected async setUp(): Promise<void> {
    await this.cluster.format()
    this.spawn(this.keepNodesRunning())
    await this.poller.until('the start', () => this.cluster.isUp)
  }

  protected runWorkload(): Promise<void> {
    return this.#workload.run(this.inspector.process.io.clock)
  }

  protected async injectFaults(): Promise<void> {
    const { nemesis } = this
    for (let faults = 0; faults < this.profile.faults && !this.#workload.isDone; faults++) {
      await this.sleep(nemesis.gapMs())
      if (this.#prng.chance(0.6)) nemesis.strike()
      else await strikeLeader(this.cluster, nemesis, this.inspector, this.#prng, SCHEMAS_TOPIC)
    }
    while (!this.#workload.isDone) await this.sleep(200)
    nemesis.heal()
  }

  protected async check(): Promise<void> {
    const { registryIds, compacts } = this.profile
    for (const id of registryIds) await this.#insist(id, 'other', WRITE)
    await this.#readAll()
    await this.#crowd()
    if (this.#prng.chance(0.3)) await this.#depose()
    if (compacts) await this.#forget()
    await this.#blackOut()
    for (let count = this.#prng.pick([0, 1, 2]); count > 0; count--) await this.#deleteTopic(count)
    this.cluster.kill()
  }

  /** The leader's node writes without a pause. It wins every race, above all against a slow node. */
  async #crowd(): Promise<void> {
    const { registryIds, busyClients, network } = this.profile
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
    const otherId = this.profile.registryIds.find((id) => id !== leader)
    if (isr.length < 3 || otherId === undefined) return
    this.nemesis.depose(leader)
    await this.#insist(otherId, 'new', { kind: 'register', shape: this.#workload.newShape() })
    const asking = this.#client.ask(leader, 'new', { kind: 'list' })
    await this.sleep(100)
    this.nemesis.heal()
    await asking
  }

  /** One node erases the newest schema. The others look again only when its tombstone is gone. */
  async #forget(): Promise<void> {
    const id = this.#prng.pick(this.profile.registryIds)
    await this.#insist(id, 'gone', { kind: 'register', shape: this.#workload.newShape() })
    await this.#readAll(['gone'])
    await this.#insist(id, 'gone', { kind: 'delete', isPermanent: false })
    await this.#insist(id, 'gone', { kind: 'delete', isPermanent: true })
    // The cleaner leaves the newest segment alone.
    for (let waitedMs = 0; waitedMs < 3 * TOMBSTONE_MS; waitedMs += 2 * SEGMENT_MS) {
      await this.sleep(2 * SEGMENT_MS)
      await this.#insist(id, 'other', WRITE)
    }
    await this.#readAll(['gone'])
  }

  /** All nodes lose power at the moment of an acknowledgement, and must then know only the log. */
  async #blackOut(): Promise<void> {
    const id = this.#prng.pick(this.profile.registryIds)
    await this.#insist(id, 'other', { kind: 'setLevel', level: 'FULL' })
    this.cluster.powerCut()
    await this.#insist(id, 'last', { kind: 'register', shape: this.#workload.newShape() })
    await this.#readAll([...this.#workload.subjects, 'other', 'gone', 'last'])
    for (const known of this.#client.ids.all) {
      await this.poller.retry(`id ${known}`, () => this.#client.resolve(id, known))
    }
  }

  /** After the deletion of `_schemas` and a restart, only the metadata knows which ids were used. */
  async #deleteTopic(count: number): Promise<void> {
    const { nodes } = this.cluster
    await this.poller.retry('the deletion', () =>
      deleteTopic(this.inspector, this.#prng.pick(nodes).id),
    )
    this.cluster.powerCut()
    const registering = this.profile.registryIds.map((id) =>
      this.#insist(id, `anew${count}-${id}`, {
        kind: 'register',
        shape: this.#workload.newShape(),
      }),
    )
    await Promise.all(registering)
  }

  /** Asks every node, and checks all answers so far. */
  async #readAll(subjects = this.#workload.subjects): Promise<void> {
    for (const id of this.profile.registryIds) {
      for (const subject of subjects) {
        await this.#insist(id, subject, { kind: 'list' })
        await this.#insist(id, subject, { kind: 'getLevel' })
      }
    }
    this.#client.history.check()
  }

  #insist(nodeId: number, subject: string, request: Request): Promise<void> {
    const isAnswered = async () => (await this.#client.ask(nodeId, subject, request)) !== null
    return this.poller.retry(`${request.kind} on node ${nodeId}`, isAnswered)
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
