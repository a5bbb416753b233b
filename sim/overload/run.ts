/**
 * Runs one seed of the overload profile. The cluster starts and gets its backlog while work is free.
 * Then work takes time, the loads begin, and a small client works beside them. When the loads end,
 * every client must get its answers, and the logs must hold what was acknowledged.
 */
import { sleep } from '#foundation/io'
import type { Trace } from '#foundation/simulated'
import { KAFKA_PORT } from '../cluster/profile.ts'
import { checkReplicas } from '../cluster/replicas.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { checkNobodyIsRemoved } from '../cluster/slow.ts'
import { Router } from '../cluster/transactions/router.ts'
import { clientOf } from '../cluster/workload.ts'
import { outcomeOf, runToEnd } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { checkAhead, checkMemory, checkSmallClient, Goodput } from './checks.ts'
import { LoadClient } from './client.ts'
import { LOADS } from './loads.ts'
import type { Stage, Work } from './loads.ts'
import { MemoryMeter } from './memory.ts'
import { COSTS } from './profile.ts'
import type { LoadKind, OverloadProfile } from './profile.ts'
import { LoadTopic, NODE_IDS } from './topic.ts'

const RUN_MS_MAX = 10 * 60_000
/** The time that the nodes get to answer everything after the load. */
const DRAIN_MS_MAX = 90_000
/** Enough for the nodes to open the new logs, and for followers to fetch them. */
const SETTLE_MS = 1_500
const CHECK_MS = 100
const SMALL_RECORD_BYTES = 100
const SMALL_PAUSE_MS = 200

export class OverloadRun extends ClusterScene<OverloadProfile> implements Stage {
  readonly topic = new LoadTopic(this.profile.isSpread)
  readonly prng = this.world.prng('loads')
  isLoading = false
  /** The worst that the checkers have seen, for the last line of the trace. */
  readonly worst = { memoryBytes: 0, aheadBytes: 0, smallClientMs: 0 }
  #goodput: Goodput | null = null
  readonly #inspector = this.world.machine('inspector').process('inspector')
  /** The names of the clients that still work, or wait for an answer. */
  readonly #busy = new Set<string>()
  #batchCount = 0

  constructor(profile: OverloadProfile, trace: Trace) {
    super(profile, trace)
    for (const node of this.cluster.nodes) {
      const meter: MemoryMeter = new MemoryMeter(() => {
        this.worst.memoryBytes = Math.max(this.worst.memoryBytes, meter.peakBytes)
        // The meter runs inside the node, which might catch the error.
        this.#check(() => checkMemory(profile, node.id, meter))
      })
      node.ioOf = ({ io }) => meter.watch(io)
    }
  }

  async run(): Promise<Outcome> {
    const { failure } = await runToEnd(this, () => this.#play(), { forMs: RUN_MS_MAX })
    this.world.note(`the worst: ${JSON.stringify(this.worst)}`)
    return outcomeOf(this, failure)
  }

  newBatchId(): number {
    return this.#batchCount++
  }

  served(kind: LoadKind, sizeBytes: number): void {
    this.count(`answers to ${kind}`)
    this.#goodput?.served(kind, sizeBytes, this.world.nowMs)
  }

  async #play(): Promise<void> {
    const { nodes } = this.cluster
    await this.#prepare()
    const works = await this.#connectClients()
    for (const { machine } of nodes) machine.costs = COSTS
    this.isLoading = true
    for (const [name, work] of works) this.#start(name, work)
    await this.#load()
    this.isLoading = false
    await this.#drain()
    for (const { machine } of nodes) machine.costs = null
    await this.#sleep(SETTLE_MS)
    checkNobodyIsRemoved(this.cluster)
    await this.#checkLogs()
  }

  async #prepare(): Promise<void> {
    const { budgetBytes, recordBytes, largeRecordBytes } = this.profile
    await this.cluster.format()
    this.cluster.start()
    while (!this.cluster.isUp) {
      checkNobodyIsRemoved(this.cluster)
      await this.#sleep(CHECK_MS)
    }
    await this.#sleep(SETTLE_MS)
    const router = new Router(clientOf(this.#inspector), NODE_IDS)
    await this.topic.create(router)
    router.client.disconnect()
    await this.#sleep(SETTLE_MS)
    for (const [partition, sizeBytes, count] of [
      [this.topic.backlog, recordBytes, budgetBytes / recordBytes],
      [this.topic.largeBacklog, largeRecordBytes, 1],
    ] as const) {
      const client = await LoadClient.open(this.#inspector, partition)
      while (partition.ackedCount < count) await client.produce(this.newBatchId(), sizeBytes, -1)
      client.close()
    }
  }

  async #connectClients(): Promise<Map<string, Work>> {
    const small = await LoadClient.open(
      this.world.machine('small').process('client'),
      this.topic.small,
    )
    const works = new Map<string, Work>([['the small client', () => this.#workBeside(small)]])
    for (const [kind, count] of this.profile.loads) {
      for (let index = 0; index < count; index++) {
        works.set(`${kind}${index}`, await LOADS[kind](this, { kind, index, count }))
      }
    }
    return works
  }

  #start(name: string, work: Work): void {
    this.#busy.add(name)
    this.spawn(work().then(() => this.#busy.delete(name)))
  }

  /** The small client: one small request at a time, to the busiest node. */
  async #workBeside(client: LoadClient): Promise<void> {
    const requests = Object.entries({
      Produce: () => client.produce(this.newBatchId(), SMALL_RECORD_BYTES, -1),
      Fetch: () => client.fetch(client.partition.ackedCount - 1, SMALL_RECORD_BYTES),
      Metadata: () => client.askForMetadata(),
    })
    while (this.isLoading) {
      for (const [name, send] of requests) {
        const startMs = this.world.nowMs
        await send()
        const waitedMs = this.world.nowMs - startMs
        this.worst.smallClientMs = Math.max(this.worst.smallClientMs, waitedMs)
        this.#check(() => checkSmallClient(name, waitedMs))
        await client.sleep(SMALL_PAUSE_MS)
      }
    }
  }

  async #load(): Promise<void> {
    const { world, profile } = this
    const endMs = world.nowMs + profile.loadMs
    const goodput = new Goodput(profile, world.nowMs)
    this.#goodput = goodput
    if (profile.loads.has('storm')) {
      world.schedule(profile.loadMs / 3, 'cut the followers', () => this.#cutFollowers())
    }
    while (world.nowMs < endMs) {
      await this.#watchNodes()
      this.#check(() => goodput.checkNobodyStarves(world.nowMs))
    }
    this.#check(() => goodput.checkShare())
  }

  /** The followers of node 1 must get in again, although clients take every connection that is free. */
  #cutFollowers(): void {
    const [leader, ...followers] = this.cluster.nodes.map(({ machine }) => machine)
    this.world.network.cut(
      ({ client, server }) =>
        server.process.machine === leader &&
        server.localPort === KAFKA_PORT &&
        followers.some((machine) => machine === client.process.machine),
    )
  }

  async #drain(): Promise<void> {
    const endMs = this.world.nowMs + DRAIN_MS_MAX
    while (this.#busy.size > 0) {
      if (this.world.nowMs > endMs) {
        throw new Violation('liveness', `still waiting are ${[...this.#busy].join(', ')}`)
      }
      await this.#watchNodes()
    }
  }

  async #watchNodes(): Promise<void> {
    await this.#sleep(CHECK_MS)
    this.#check(() => checkNobodyIsRemoved(this.cluster))
    this.#check(() => {
      const aheadBytes = checkAhead(this.profile, this.cluster, this.topic)
      this.worst.aheadBytes = Math.max(this.worst.aheadBytes, aheadBytes)
    })
  }

  /** Reads all partitions to their ends, and compares the replicas. */
  async #checkLogs(): Promise<void> {
    const partitions = this.topic.partitions.filter(({ ackedCount }) => ackedCount > 0)
    const endMs = this.world.nowMs + DRAIN_MS_MAX
    for (const partition of partitions) {
      const client = await LoadClient.open(this.#inspector, partition)
      for (let offset = 0; offset < partition.ackedCount;) {
        if (this.world.nowMs > endMs) {
          throw new Violation('acknowledged', `${partition.name} ends at offset ${offset}`)
        }
        const { batches } = await client.fetch(offset, this.profile.budgetBytes / 2)
        offset += batches.length
        if (batches.length === 0) await this.#sleep(CHECK_MS)
      }
      // A record beyond the acknowledged ones fails the client's check.
      await client.fetch(partition.ackedCount, this.profile.budgetBytes / 2)
      client.close()
    }
    this.cluster.kill()
    checkReplicas(
      this.cluster,
      partitions.map(({ name, ackedCount }) => ({
        name,
        nodeIds: NODE_IDS,
        committedEnd: ackedCount,
      })),
    )
  }

  #check(check: () => void): void {
    try {
      check()
    } catch (error) {
      this.world.fail(error)
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return sleep(this.#inspector.io.clock, delayMs)
  }
}
