import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { BrokerSettings, metadataRecord } from '#kafka/metadata'
import type { PartitionImage } from '#kafka/metadata'
import { errorName } from '#kafka/protocol'
import { FailureDetector, timingOf } from '#broker/liveness'
import { QuorumError } from '#broker/quorum'
import { Controller } from './controller-driver.ts'
import { FakeQuorum, voter } from './fake-quorum.fixture.ts'
import { CLUSTER_ID, directoryOf, ManualClock } from './images.fixture.ts'
import { controllerRequests } from './requests.ts'

const info = { apiVersion: 7, session: { principal: 'User:ANONYMOUS' } }

/** A real controller, with brokers that exist only as the requests they send. */
class Cluster {
  readonly clock = new ManualClock()
  readonly quorum = new FakeQuorum()
  readonly epochs = new Map<number, number>()
  controller: Controller
  readonly #config: Readonly<Record<string, string>>

  constructor(config: Readonly<Record<string, string>> = {}) {
    this.#config = config
    this.quorum.voters = [voter(1), voter(2), voter(3)]
    this.controller = this.#newController()
  }

  /** Fails over to a new controller that starts from the current metadata. */
  changeController(): void {
    this.replaceController()
    this.controller.lead(2)
  }

  /** Creates the new controller without activating it. */
  replaceController(nodeId = 1): void {
    this.controller.resign()
    this.controller = this.#newController(nodeId)
  }

  #newController(nodeId = 1): Controller {
    const prng = new Prng(1)
    const entropy = { random: () => prng.float(), randomBytes: (size: number) => prng.bytes(size) }
    const telemetry = {
      log: () => {},
      metrics: { register: () => () => undefined, all: () => [] },
    }
    const broker = new BrokerSettings(
      new Map(Object.entries({ 'broker.session.timeout.ms': '8000', ...this.#config })),
    )
    const detector = new FailureDetector(this.clock, timingOf(broker))
    const deps = { clock: this.clock, entropy, telemetry, detector }
    return new Controller(deps, this.quorum, this.quorum.loader, {
      clusterId: CLUSTER_ID,
      nodeId,
      broker,
      bootstrap: [metadataRecord('featureLevel', { name: 'metadata.version', featureLevel: 30 })],
    })
  }

  async register(brokerId: number, incarnation = 100, directory = brokerId): Promise<string> {
    const { errorCode, brokerEpoch = -1 } = await this.controller.registerBroker({
      brokerId,
      clusterId: CLUSTER_ID,
      incarnationId: directoryOf(incarnation + brokerId),
      listeners: [],
      features: [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 30 }],
      rack: `r${brokerId}`,
      isMigratingZkBroker: false,
      logDirs: [directoryOf(directory)],
      previousBrokerEpoch: -1,
    })
    if (errorCode === 0) this.epochs.set(brokerId, brokerEpoch)
    return errorName(errorCode)
  }

  beat(brokerId: number, wantShutDown = false) {
    return this.controller.brokerHeartbeat({
      brokerId,
      brokerEpoch: this.epochs.get(brokerId) ?? -1,
      currentMetadataOffset: this.quorum.nextOffset - 1,
      wantFence: false,
      wantShutDown,
      offlineLogDirs: [],
      cordonedLogDirs: null,
    })
  }

  /** Brokers 1 to 3, alive, and topic `a` with a partition on all of them, or those given. */
  static async ready(
    config: Readonly<Record<string, string>> = {},
    brokerIds: readonly number[] = [1, 2, 3],
  ): Promise<Cluster> {
    const cluster = new Cluster(config)
    cluster.controller.lead(1)
    for (const id of [1, 2, 3]) {
      await cluster.register(id)
      await cluster.beat(id)
    }
    const topic = {
      name: 'a',
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds: [...brokerIds] }],
      configs: [],
    }
    await cluster.controller.submit(
      controllerRequests.createTopics,
      { topics: [topic], timeoutMs: 0, validateOnly: false },
      info,
    )
    return cluster
  }

  get partition(): PartitionImage {
    return this.quorum.loader.image.topics.byName('a')?.partitions[0] as PartitionImage
  }
}

/** Lets pending promises settle. */
function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

describe('a cluster', () => {
  it('gets its brokers, places replicas on them, and follows its leaders', async () => {
    const cluster = await Cluster.ready()
    expect(cluster.partition).toMatchObject({ leader: 1, isr: [1, 2, 3], leaderEpoch: 0 })
    const answer = await cluster.controller.submit(controllerRequests.alterPartition, {
      brokerId: 1,
      brokerEpoch: cluster.epochs.get(1) ?? -1,
      topics: [
        {
          topicId: cluster.quorum.loader.image.topics.byName('a')?.id ?? '',
          partitions: [
            {
              partitionIndex: 0,
              leaderEpoch: 0,
              newIsr: [],
              newIsrWithEpochs: [1, 2].map((brokerId) => {
                return { brokerId, brokerEpoch: cluster.epochs.get(brokerId) ?? -1 }
              }),
              leaderRecoveryState: 0,
              partitionEpoch: 0,
            },
          ],
        },
      ],
    })
    expect(answer.errorCode).toBe(0)
    expect(cluster.partition.isr).toEqual([1, 2])
  })

  it('places three replicas in three racks', async () => {
    const { controller, quorum } = await Cluster.ready()
    const topic = {
      name: 'b',
      numPartitions: 9,
      replicationFactor: 3,
      assignments: [],
      configs: [],
    }
    await controller.submit(
      controllerRequests.createTopics,
      { topics: [topic], timeoutMs: 0, validateOnly: false },
      info,
    )
    const partitions = quorum.loader.image.topics.byName('b')?.partitions ?? []
    expect(partitions).toHaveLength(9)
    for (const { replicas, isr, leader } of partitions) {
      expect([...replicas].sort((a, b) => a - b)).toEqual([1, 2, 3])
      expect(isr).toEqual(replicas)
      expect(leader).toBe(replicas[0])
    }
  })

  it('gives the partitions of a silent broker to others when its session ends', async () => {
    const cluster = await Cluster.ready()
    for (let second = 0; second < 8; second++) {
      cluster.clock.advance(1000)
      await Promise.all([cluster.beat(2), cluster.beat(3)])
    }
    expect(cluster.partition.leader).toBe(1)
    cluster.clock.advance(2000)
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2, 3], leaderEpoch: 1 })
    const { isFenced } = await cluster.beat(1)
    expect(isFenced).toBe(false)
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2, 3] })
  })

  it('leaves a partition to whoever comes first when all in sync fall silent together', async () => {
    const cluster = await Cluster.ready({}, [2, 3])
    for (let second = 0; second < 10; second++) {
      cluster.clock.advance(1000)
      await cluster.beat(1)
    }
    expect(cluster.partition).toMatchObject({ leader: -1, isr: [2, 3] })
    await cluster.beat(2)
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2] })
  })

  it('does so at once when its process is known to be dead, if it is still that process', async () => {
    const cluster = await Cluster.ready()
    cluster.controller.onConnectionRefused({ id: 1, epoch: 999 }, true)
    expect(cluster.partition.leader).toBe(1)
    cluster.controller.onConnectionRefused({ id: 1, epoch: cluster.epochs.get(1) ?? -1 }, true)
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2, 3] })
    expect(await cluster.register(1, 200, 77)).toBe('NONE')
  })

  it('does not fence a broker that lives because its port is closed to the controller', async () => {
    const cluster = await Cluster.ready()
    const broker = { id: 1, epoch: cluster.epochs.get(1) ?? -1 }
    cluster.controller.onConnectionRefused(broker, false)
    expect(cluster.partition).toMatchObject({ leader: 1, leaderEpoch: 0 })
    // The port worked before, so the first refusal looks like a dead process.
    for (let report = 0; report < 5; report++) {
      cluster.controller.onConnectionRefused(broker, true)
      await cluster.beat(1)
    }
    expect(cluster.partition).toMatchObject({ leader: 2, leaderEpoch: 1 })
    expect(cluster.quorum.loader.image.cluster.isAlive(1)).toBe(true)
  })

  it('keeps a broker that lives from being replaced', async () => {
    const cluster = await Cluster.ready()
    expect(await cluster.register(1, 200, 77)).toBe('DUPLICATE_BROKER_REGISTRATION')
    cluster.clock.advance(10_000)
    expect(await cluster.register(1, 200, 77)).toBe('NONE')
  })

  it('lets a broker stop after it has handed over, and accepts its next registration at once', async () => {
    const cluster = await Cluster.ready()
    const first = await cluster.beat(1, true)
    expect([first.isFenced, first.shouldShutDown]).toEqual([false, false])
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2, 3] })
    await Promise.all([cluster.beat(2), cluster.beat(3)])
    const second = await cluster.beat(1, true)
    expect([second.isFenced, second.shouldShutDown]).toEqual([true, true])
    expect(await cluster.register(1, 200, 77)).toBe('NONE')
  })

  it('takes back a broker that was let go and stays', async () => {
    const cluster = await Cluster.ready()
    await cluster.beat(1, true)
    await Promise.all([cluster.beat(2), cluster.beat(3)])
    expect((await cluster.beat(1, true)).shouldShutDown).toBe(true)
    expect((await cluster.beat(1)).isFenced).toBe(false)
    expect((await cluster.beat(1)).shouldShutDown).toBe(false)
  })

  it('wants to be caught up with the newest registration of the same incarnation', async () => {
    const cluster = new Cluster()
    cluster.controller.lead(1)
    await cluster.register(1)
    const early = cluster.quorum.nextOffset - 1
    await cluster.register(1)
    const brokerEpoch = cluster.epochs.get(1) ?? -1
    const { isCaughtUp } = await cluster.controller.brokerHeartbeat({
      brokerId: 1,
      brokerEpoch,
      currentMetadataOffset: early,
      wantFence: false,
      wantShutDown: false,
      offlineLogDirs: [],
      cordonedLogDirs: null,
    })
    expect(early).toBe(brokerEpoch)
    expect(isCaughtUp).toBe(false)
  })

  it('gives leadership back to preferred replicas from time to time, however many they are', async () => {
    const cluster = await Cluster.ready({ 'broker.session.timeout.ms': '900000000' })
    const { controller, quorum, epochs } = cluster
    const assignments = Array.from({ length: 1500 }, (_, partitionIndex) => {
      return { partitionIndex, brokerIds: [1, 2] }
    })
    const topic = {
      name: 'many',
      numPartitions: -1,
      replicationFactor: -1,
      assignments,
      configs: [],
    }
    await controller.submit(
      controllerRequests.createTopics,
      { topics: [topic], timeoutMs: 0, validateOnly: false },
      info,
    )
    const many = () => quorum.loader.image.topics.byName('many')
    const leaders = () => new Set(many()?.partitions.map(({ leader }) => leader))
    controller.onConnectionRefused({ id: 1, epoch: epochs.get(1) ?? -1 }, true)
    await cluster.beat(1)
    expect([...leaders()]).toEqual([2])
    const partitions = (many()?.partitions ?? []).map(({ index, leaderEpoch, partitionEpoch }) => {
      return {
        partitionIndex: index,
        leaderEpoch,
        newIsr: [1, 2],
        newIsrWithEpochs: [],
        leaderRecoveryState: 0,
        partitionEpoch,
      }
    })
    await controller.submit(controllerRequests.alterPartition, {
      brokerId: 2,
      brokerEpoch: epochs.get(2) ?? -1,
      topics: [{ topicId: many()?.id ?? '', partitions }],
    })
    expect([...leaders()]).toEqual([2])
    cluster.clock.advance(301_000)
    expect([...leaders()]).toEqual([1])
  })

  it('writes no-op records to show that it is alive, unless it is the only voter', async () => {
    const cluster = await Cluster.ready({ 'metadata.max.idle.interval.ms': '500' })
    const { quorum } = cluster
    const before = quorum.nextOffset
    cluster.clock.advance(2000)
    expect(quorum.nextOffset - before).toBeGreaterThanOrEqual(3)
    quorum.voters = [voter(1)]
    const alone = quorum.nextOffset
    cluster.clock.advance(2000)
    expect(quorum.nextOffset).toBe(alone)
  })

  it('answers a heartbeat only after a commit once most voters have stopped fetching', async () => {
    const cluster = await Cluster.ready()
    const { quorum, clock } = cluster
    const fetchedMs = clock.monotonicMs()
    quorum.voters = [1, 2, 3].map(voter)
    quorum.heardMs = (id) => (id === 2 ? fetchedMs : null)
    quorum.commitsAtOnce = false
    expect(await cluster.beat(1)).toMatchObject({ isFenced: false })
    clock.advance(1200)
    const answer = cluster.beat(1)
    await settle()
    quorum.lose()
    expect(errorName((await answer).errorCode)).toBe('NOT_CONTROLLER')
  })
})

describe('leadership of the quorum', () => {
  it('is needed for everything', async () => {
    const { controller } = new Cluster()
    const { topics } = await controller.submit(
      controllerRequests.createTopics,
      {
        topics: [
          { name: 'a', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
        ],
        timeoutMs: 0,
        validateOnly: false,
      },
      info,
    )
    expect(errorName(topics[0]?.errorCode ?? 0)).toBe('NOT_CONTROLLER')
    const heartbeat = await new Cluster().beat(1)
    expect(errorName(heartbeat.errorCode)).toBe('NOT_CONTROLLER')
    expect(controller.isActive).toBe(false)
    controller.onConnectionRefused({ id: 1, epoch: 1 }, true)
  })

  it('that is lost leaves nothing of what was not committed', async () => {
    const cluster = await Cluster.ready()
    const { controller, quorum } = cluster
    quorum.commitsAtOnce = false
    const waiting = cluster.register(4)
    await settle()
    quorum.lose()
    controller.resign()
    expect(await waiting).toBe('NOT_CONTROLLER')
    expect(await cluster.register(5)).toBe('NOT_CONTROLLER')
    quorum.refuse = null
    quorum.commitsAtOnce = true
    controller.lead(3)
    expect(await cluster.register(5)).toBe('NONE')
    expect([...quorum.loader.image.cluster.brokers.keys()].sort((a, b) => a - b)).toEqual([
      1, 2, 3, 5,
    ])
  })

  it('that is lost before the first record never activates the controller', () => {
    const { controller, quorum } = new Cluster()
    quorum.refuse = new QuorumError('NOT_LEADER', 'gone')
    controller.lead(1)
    expect(controller.isActive).toBe(false)
    quorum.refuse = new QuorumError('LOG_DIR_FAILED', 'broken')
    expect(() => controller.lead(2)).toThrow('broken')
  })

  it('is given up when the quorum refuses a record', async () => {
    const cluster = await Cluster.ready()
    cluster.quorum.refuse = new QuorumError('NOT_LEADER', 'gone')
    expect(await cluster.register(4)).toBe('NOT_CONTROLLER')
    expect(cluster.controller.isActive).toBe(false)
    // Nothing runs on timers any more.
    cluster.quorum.refuse = null
    const { nextOffset } = cluster.quorum
    cluster.clock.advance(60_000)
    expect(cluster.quorum.nextOffset).toBe(nextOffset)
  })

  it('that is new gives every broker a full session', async () => {
    const cluster = await Cluster.ready()
    cluster.clock.advance(7000)
    cluster.controller.lead(2)
    cluster.clock.advance(7000)
    expect(cluster.partition.leader).toBe(1)
    cluster.clock.advance(3000)
    expect(cluster.quorum.loader.image.cluster.aliveBrokers()).toEqual([])
  })
})

describe('the first controller after an outage', () => {
  async function afterOutage(): Promise<Cluster> {
    const cluster = await Cluster.ready()
    cluster.changeController()
    return cluster
  }

  it('leaves a partition to its last leader, in whatever order the deaths are noticed', async () => {
    const cluster = await afterOutage()
    const dead = [...cluster.epochs]
    const first = cluster.register(1, 200)
    cluster.controller.onConnectionRefused({ id: 2, epoch: dead[1]?.[1] ?? -1 }, true)
    await settle()
    expect(cluster.partition).toMatchObject({ leader: 1, isr: [1, 2, 3] })
    expect(await cluster.register(3, 200)).toBe('NONE')
    expect(await first).toBe('NONE')
    expect(cluster.partition).toMatchObject({ leader: -1, isr: [1] })
    await cluster.beat(3)
    expect(cluster.partition).toMatchObject({ leader: -1, isr: [1] })
    await cluster.beat(1)
    expect(cluster.partition).toMatchObject({ leader: 1, isr: [1], leaderEpoch: 2 })
  })

  it('waits for a last leader whose port refuses, but not for ever', async () => {
    for (const isComing of [true, false]) {
      const cluster = await afterOutage()
      const { clock, controller, epochs } = cluster
      for (const [id, epoch] of epochs) controller.onConnectionRefused({ id, epoch }, true)
      const others = [cluster.register(2, 200), cluster.register(3, 200)]
      clock.advance(3000)
      await settle()
      expect(cluster.partition).toMatchObject({ leader: 1, isr: [1, 2, 3] })
      if (isComing) expect(await cluster.register(1, 200)).toBe('NONE')
      else clock.advance(6000)
      expect(await Promise.all(others)).toEqual(['NONE', 'NONE'])
      expect(cluster.partition).toMatchObject({ leader: -1, isr: isComing ? [1] : [1, 2, 3] })
      await cluster.beat(2)
      expect(cluster.partition.leader).toBe(isComing ? -1 : 2)
    }
  })

  it('does not wait for a broker that no partition depends on', async () => {
    const cluster = await afterOutage()
    const { controller, epochs } = cluster
    const first = cluster.register(1, 200)
    controller.onConnectionRefused({ id: 2, epoch: epochs.get(2) ?? -1 }, true)
    controller.onConnectionRefused({ id: 3, epoch: epochs.get(3) ?? -1 }, true)
    expect(await first).toBe('NONE')
    await cluster.beat(1)
    expect(cluster.partition).toMatchObject({ leader: 1, isr: [1] })
  })

  it('leaves a partition to its live in-sync replicas', async () => {
    const cluster = await afterOutage()
    const first = cluster.register(1, 200)
    await cluster.beat(2)
    cluster.controller.onConnectionRefused({ id: 3, epoch: cluster.epochs.get(3) ?? -1 }, true)
    expect(await first).toBe('NONE')
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2] })
  })

  it('believes a heartbeat more than a report of death', async () => {
    const cluster = await afterOutage()
    cluster.controller.onConnectionRefused({ id: 3, epoch: cluster.epochs.get(3) ?? -1 }, true)
    await cluster.beat(3)
    const first = cluster.register(1, 200)
    await cluster.beat(2)
    expect(await first).toBe('NONE')
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2, 3] })
  })

  it('treats a broker as dead after a silent session, and gives it no partition', async () => {
    const cluster = await afterOutage()
    const back = [cluster.register(2, 200), cluster.register(3, 200)]
    await settle()
    expect(cluster.partition.leader).toBe(1)
    for (let tick = 0; tick < 18; tick++) {
      // Timers are always a little late.
      cluster.clock.freeze(501)
      cluster.clock.advance(0)
    }
    expect(await Promise.all(back)).toEqual(['NONE', 'NONE'])
    expect(cluster.partition).toMatchObject({ leader: -1, isr: [1, 2, 3] })
    await cluster.beat(2)
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2] })
  })

  it('treats no broker as dead because of its own pause', async () => {
    const cluster = await afterOutage()
    cluster.clock.freeze(20_000)
    cluster.clock.advance(0)
    await settle()
    expect(cluster.partition).toMatchObject({ leader: 1, isr: [1, 2, 3] })
    for (const id of [1, 2, 3]) await cluster.beat(id)
    cluster.clock.advance(7000)
    expect(cluster.partition).toMatchObject({ leader: 1, isr: [1, 2, 3], leaderEpoch: 0 })
  })

  it('is also one without a broker that has long waited for a majority', async () => {
    const cluster = await Cluster.ready()
    cluster.replaceController(9)
    cluster.clock.advance(60_000)
    cluster.controller.lead(2)
    cluster.controller.onConnectionRefused({ id: 1, epoch: cluster.epochs.get(1) ?? -1 }, true)
    await settle()
    expect(cluster.partition).toMatchObject({ leader: 1, isr: [1, 2, 3] })
  })

  it('is none that has followed another for a session', async () => {
    const cluster = await Cluster.ready()
    cluster.replaceController(9)
    cluster.quorum.caughtUp.resolve()
    await settle()
    cluster.clock.advance(8000)
    cluster.controller.lead(2)
    cluster.controller.onConnectionRefused({ id: 1, epoch: cluster.epochs.get(1) ?? -1 }, true)
    await settle()
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2, 3] })
  })

  it('is not the next one: what it says of brokers holds', async () => {
    const cluster = await Cluster.ready()
    cluster.controller.lead(2)
    cluster.controller.onConnectionRefused({ id: 1, epoch: cluster.epochs.get(1) ?? -1 }, true)
    await settle()
    expect(cluster.partition).toMatchObject({ leader: 2, isr: [2, 3] })
  })
})
