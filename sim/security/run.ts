/** One seed of the security profile: users work while an administrator changes their rights. */
import type { Prng } from '../../src/base/index.ts'
import { CreateTopicsRequest, CreateTopicsResponse, errorName } from '../../src/protocol/index.ts'
import { Cluster } from '../cluster/cluster.ts'
import { Nemesis } from '../cluster/nemesis.ts'
import { clientOf } from '../cluster/workload.ts'
import { failureOf, World } from '../index.ts'
import type { Trace } from '../index.ts'
import { poisonReturnedMemory } from '../poison.ts'
import { outcomeOf } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { Caller } from './caller.ts'
import { changeSomething } from './changes.ts'
import { TOPICS, USERS } from './profile.ts'
import type { SecurityProfile } from './profile.ts'
import { produce, userRequests } from './requests.ts'
import type { Answer, Arguments } from './requests.ts'
import { scramRecordOf } from './users.ts'
import { Witness } from './witness.ts'

const RUN_MS_MAX = 60 * 60_000
const WHOLE_MS_MAX = 120_000
const CALLERS = 6
/** A record's value is unique, and says when the record was made. */
const VALUE = /record \d+ made at (\d+);/g

export async function runSecurity(
  profile: SecurityProfile,
  { trace }: { readonly trace: Trace },
): Promise<Outcome> {
  poisonReturnedMemory()
  const world = new World({ seed: profile.seed, network: profile.network, trace })
  const run = new SecurityRun(world, profile)
  const failure = await failureOf(() => world.settle(run.scenario(), { forMs: RUN_MS_MAX }))
  return outcomeOf(world, run.cluster.starts, failure)
}

class SecurityRun {
  readonly cluster: Cluster
  readonly #world: World
  readonly #profile: SecurityProfile
  readonly #prng: Prng
  readonly #witness: Witness
  readonly #nemesis: Nemesis
  readonly #admin: Caller
  /** The offset up to which somebody has read each topic. */
  readonly #offsets = new Map<string, number>()
  #operationCount = 0
  #recordCount = 0

  constructor(world: World, profile: SecurityProfile) {
    this.#world = world
    this.#profile = profile
    this.#prng = world.prng('workload')
    this.cluster = new Cluster(world, profile)
    this.#witness = new Witness(world, this.cluster, profile.allowsWithoutAcl)
    const inspector = clientOf(world.machine('inspector').process('inspector'))
    this.#nemesis = new Nemesis(world, this.cluster, inspector, profile)
    this.#admin = this.#caller('admin', 'admin', 'PLAIN', true)
  }

  async scenario(): Promise<void> {
    const users = await Promise.all(['node', ...USERS].map((user) => scramRecordOf(user)))
    for (const node of this.cluster.nodes) await node.format(users)
    await this.#becomeWritable()
    const prng = this.#prng
    const working = Array.from({ length: CALLERS }, (_, index) => {
      const mechanism = prng.pick(['PLAIN', 'SCRAM-SHA-256'])
      const caller = this.#caller(`client${index}`, prng.pick(USERS), mechanism, index % 2 === 0)
      return this.#repeat(300, () => this.#work(caller))
    })
    let faults = 0
    await Promise.all([
      ...working,
      this.#repeat(400, () => this.#administer()),
      this.#repeat(3_000, () => this.#startDeadNodes()),
      this.#repeat(4_000, () => faults++ < this.#profile.faults && this.#nemesis.strike()),
    ])
    this.#nemesis.heal()
    await this.#becomeWritable()
    this.#nemesis.rethrow()
  }

  async #repeat(pauseMsMax: number, step: () => unknown): Promise<void> {
    while (this.#operationCount < this.#profile.operations) {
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
    const { nodes, starts } = this.cluster
    const wereAllUp = nodes.every(({ isUp }) => isUp)
    const sentMs = this.#world.nowMs
    const answer = await caller.ask(nodeId, (node) => request.send(node, given))
    if (!answer) return
    const result = errorName(answer.errorCode)
    this.#world.note(
      `program: ${caller.user} ${operation} ${given.name} at node ${nodeId}: ${result}`,
    )
    this.#nemesis.answered(nodeId)
    const isServed = result === 'NONE' || (answer.records?.length ?? 0) > 0
    if (!isServed && !result.endsWith('AUTHORIZATION_FAILED')) return
    if (!isServed && request === produce) this.#witness.refusedWrites.add(given.value)
    // A controller can decide while its node is starting, before the witness sees its images.
    if (isForwarded && !(wereAllUp && starts === this.cluster.starts)) return
    const deciders = isForwarded ? nodes.map(({ id }) => id) : [nodeId]
    // A Fetch that waits needs the right when a record arrives, not only when it began.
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
    const endMs = this.#world.nowMs + WHOLE_MS_MAX
    const topics = TOPICS.map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: -1,
      assignments: [],
      configs: [],
    }))
    for (const topic of TOPICS) {
      while (!this.cluster.nodes.every(({ isUp }) => isUp) || !(await this.#write(topic))) {
        if (this.#world.nowMs > endMs)
          throw new Violation('liveness', `a node is down, or ${topic} accepts no write`)
        this.#startDeadNodes()
        await this.#admin.ask(this.#anyNode(), (node) =>
          node.send(CreateTopicsRequest, CreateTopicsResponse, { topics, timeoutMs: 1_000 }),
        )
        await this.#admin.sleep(300)
      }
    }
  }

  #startDeadNodes(): void {
    for (const node of this.cluster.nodes) if (!node.isAlive && !node.isHeld) node.start()
  }

  #argumentsFor(name: string): Arguments {
    const madeMs = Math.floor(this.#world.nowMs)
    const value = `record ${this.#recordCount++} made at ${madeMs};`
    return { name, value, offset: this.#offsets.get(name) ?? 0 }
  }

  #anyNode(): number {
    return this.#prng.pick(this.cluster.nodes).id
  }

  #caller(host: string, user: string, mechanism: string, renews: boolean): Caller {
    const plan = { user, mechanism, renews, sessionMs: this.#profile.sessionMs }
    return new Caller(this.#world.machine(host).process(user), plan, this.#witness)
  }
}
