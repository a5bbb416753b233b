/** One seed of the security profile: users work while an administrator changes their permissions. */
import type { Trace } from '#foundation/simulated'
import { CreateTopicsRequest, CreateTopicsResponse, errorName } from '#kafka/protocol'
import { Scenario } from '../cluster/scenario.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { clientOf } from '../cluster/workload.ts'
import { Violation } from '../violation.ts'
import { Caller } from './caller.ts'
import { changeSomething } from './changes.ts'
import { TOPICS, USERS } from './profile.ts'
import type { SecurityProfile } from './profile.ts'
import { produce, userRequests } from './requests.ts'
import type { Answer, Arguments } from './requests.ts'
import { scramRecordOf } from './users.ts'
import { Witness } from './witness.ts'

const RECOVERY_MS_MAX = 120_000
const CALLERS = 6
/** A record's value is unique, and says when the record was made. */
const VALUE = /record \d+ made at (\d+);/g

export class SecurityScenario extends Scenario<ClusterScene<SecurityProfile>> {
  readonly #prng = this.world.prng('workload')
  readonly #witness = new Witness(this.world, this.cluster, this.profile.allowsWithoutAcl)
  readonly #admin = this.#caller('admin', 'admin', 'PLAIN', true)
  /** The offset up to which somebody has read each topic. */
  readonly #offsets = new Map<string, number>()
  #operationCount = 0
  #recordCount = 0

  constructor(profile: SecurityProfile, trace: Trace) {
    const scene = new ClusterScene(profile, trace)
    const inspector = clientOf(scene.world.machine('inspector').process('inspector'))
    super(scene, { inspector, runMsMax: 60 * 60_000 })
  }

  protected async setUp(): Promise<void> {
    const users = await Promise.all(['node', ...USERS].map((user) => scramRecordOf(user)))
    await this.cluster.format(users)
    await this.#becomeWritable()
  }

  protected runWorkload(): Promise<unknown> {
    const prng = this.#prng
    const working = Array.from({ length: CALLERS }, (_, index) => {
      const mechanism = prng.pick(['PLAIN', 'SCRAM-SHA-256'])
      const caller = this.#caller(`client${index}`, prng.pick(USERS), mechanism, index % 2 === 0)
      return this.#repeat(300, () => this.#work(caller))
    })
    return Promise.all([
      ...working,
      this.#repeat(400, () => this.#administer()),
      this.#repeat(3_000, () => this.cluster.start()),
    ])
  }

  protected async injectFaults(workload: Promise<unknown>): Promise<void> {
    let faults = 0
    const strike = () => faults++ < this.profile.faults && this.nemesis.strike()
    await Promise.all([workload, this.#repeat(4_000, strike)])
    this.nemesis.heal()
    await this.#becomeWritable()
  }

  /** The witness has already judged each answer. */
  protected check(): void {
    this.nemesis.rethrow()
  }

  async #repeat(pauseMsMax: number, step: () => unknown): Promise<void> {
    while (this.#operationCount < this.profile.operations) {
      await this.#admin.sleep(this.#prng.float() * pauseMsMax)
      await step()
    }
  }

  async #work(caller: Caller): Promise<void> {
    this.#operationCount += 1
    const request = this.#prng.pick(userRequests)
    const given = this.#argumentsFor(this.#prng.pick(TOPICS))
    const { operation, resourceType, isForwarded = false } = request
    const action = { user: caller.user, operation, resourceType, name: given.name }
    const nodeId = this.#witness.leaderOf(given.name, this.#anyNode())
    const { nodes, starts, isUp: wereAllUp } = this.cluster
    const sentMs = this.world.nowMs
    const answer = await caller.ask(nodeId, (node) => request.send(node, given))
    if (!answer) return
    const result = errorName(answer.errorCode)
    this.world.note(
      `program: ${caller.user} ${operation} ${given.name} at node ${nodeId}: ${result}`,
    )
    this.nemesis.answered(nodeId)
    const isServed = result === 'NONE' || (answer.records?.length ?? 0) > 0
    if (!isServed && !result.endsWith('AUTHORIZATION_FAILED')) return
    if (!isServed && request === produce) this.#witness.refusedWrites.add(given.value)
    // A controller can decide while its node is starting, before the witness sees its images.
    if (isForwarded && !(wereAllUp && starts === this.cluster.starts)) return
    const deciders = isForwarded ? nodes.map(({ id }) => id) : [nodeId]
    // A Fetch that waits needs the permission when a record arrives, not only when it began.
    const sinceMs = Math.max(sentMs, ...this.#read(given.name, answer))
    this.#witness.judge(action, isServed, deciders, sinceMs)
  }

  /** Returns the times at which the fetched records were made. */
  #read(topic: string, { records, highWatermark = -1 }: Answer): number[] {
    if (highWatermark >= 0) this.#offsets.set(topic, highWatermark)
    return [...(records?.toString('latin1') ?? '').matchAll(VALUE)].map(([value, madeMs]) => {
      if (this.#witness.refusedWrites.has(value))
        throw new Violation('authorization', `${topic} holds the refused ${value}`)
      return Number(madeMs)
    })
  }

  /** The write wakes the fetches that began before the change. */
  async #administer(): Promise<void> {
    await this.#admin.ask(this.#anyNode(), (node) => changeSomething(node, this.#prng))
    await this.#write(this.#prng.pick(TOPICS))
  }

  async #write(topic: string): Promise<boolean> {
    const nodeId = this.#witness.leaderOf(topic, this.#anyNode())
    const answer = await this.#admin.ask(nodeId, (node) =>
      produce.send(node, this.#argumentsFor(topic)),
    )
    return answer?.errorCode === 0
  }

  /** Waits until all nodes serve, and each topic exists and accepts a write with acks=all. */
  async #becomeWritable(): Promise<void> {
    const endMs = this.world.nowMs + RECOVERY_MS_MAX
    const topics = TOPICS.map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: -1,
      assignments: [],
      configs: [],
    }))
    for (const topic of TOPICS) {
      while (!this.cluster.isUp || !(await this.#write(topic))) {
        if (this.world.nowMs > endMs)
          throw new Violation('liveness', `a node is down, or ${topic} accepts no write`)
        this.cluster.start()
        await this.#admin.ask(this.#anyNode(), (node) =>
          node.send(CreateTopicsRequest, CreateTopicsResponse, { topics, timeoutMs: 1_000 }),
        )
        await this.#admin.sleep(300)
      }
    }
  }

  #argumentsFor(name: string): Arguments {
    const madeMs = Math.floor(this.world.nowMs)
    const value = `record ${this.#recordCount++} made at ${madeMs};`
    return { name, value, offset: this.#offsets.get(name) ?? 0 }
  }

  #anyNode(): number {
    return this.#prng.pick(this.cluster.nodes).id
  }

  #caller(host: string, user: string, mechanism: string, renews: boolean): Caller {
    const plan = { user, mechanism, renews, sessionMs: this.profile.sessionMs }
    return new Caller(this.world.machine(host).process(user), plan, this.#witness)
  }
}
