import { describe, expect, it, vi } from 'vitest'
import { AssertionError, Prng } from '#foundation/base'
import { nextTurn } from '#foundation/io'
import { BrokerSettings, metadataRecord } from '#kafka/metadata'
import { errorName } from '#kafka/protocol'
import { FailureDetector, timingOf } from '#broker/liveness'
import { QuorumError } from '#broker/quorum'
import { Controller } from './controller-driver.ts'
import { FakeQuorum } from './fake-quorum.fixture.ts'
import { CLUSTER_ID, directoryOf, ManualClock } from './images.fixture.ts'
import { controllerRequests } from './requests.ts'
import { ensureTopicRequest } from './topics/create-topics.ts'

const info = { apiVersion: 7, session: { principal: 'User:ANONYMOUS' } }

function controllerOf(config: Readonly<Record<string, string>> = {}) {
  const prng = new Prng(1)
  const quorum = new FakeQuorum()
  const lines: string[] = []
  const clock = new ManualClock()
  const deps = {
    clock,
    entropy: { random: () => prng.float(), randomBytes: (size: number) => prng.bytes(size) },
    telemetry: {
      log: (_level: string, _event: string, message: string) => void lines.push(message),
      metrics: { register: () => () => undefined, all: () => [] },
    },
  }
  const broker = new BrokerSettings(new Map(Object.entries(config)))
  const detector = new FailureDetector(clock, timingOf(broker))
  const controller = new Controller({ ...deps, detector }, quorum, quorum.loader, {
    clusterId: CLUSTER_ID,
    nodeId: 1,
    broker,
    bootstrap: [metadataRecord('featureLevel', { name: 'metadata.version', featureLevel: 30 })],
  })
  return { controller, quorum, clock, lines }
}

async function active(config: Readonly<Record<string, string>> = {}) {
  const { controller, quorum, clock, lines } = controllerOf(config)
  controller.lead(1)
  const brokerEpoch = await register(controller, 1)
  await beat(controller, 1, brokerEpoch)
  return { controller, quorum, clock, lines, brokerEpoch }
}

async function register(controller: Controller, brokerId: number): Promise<number> {
  const { brokerEpoch = -1 } = await controller.registerBroker({
    brokerId,
    clusterId: CLUSTER_ID,
    incarnationId: directoryOf(99 + brokerId),
    listeners: [],
    features: [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 30 }],
    rack: null,
    isMigratingZkBroker: false,
    logDirs: [directoryOf(brokerId)],
    previousBrokerEpoch: -1,
  })
  return brokerEpoch
}

function beat(controller: Controller, brokerId: number, brokerEpoch: number): Promise<unknown> {
  return controller.brokerHeartbeat({
    brokerId,
    brokerEpoch,
    currentMetadataOffset: brokerEpoch,
    wantFence: false,
    wantShutDown: false,
    offlineLogDirs: [],
    cordonedLogDirs: null,
  })
}

function creation(name: string, numPartitions = 1) {
  const topic = { name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }
  return { topics: [topic], timeoutMs: 0, validateOnly: false }
}

function codesOf(response: { readonly topics: ReadonlyArray<{ readonly errorCode: number }> }) {
  return response.topics.map(({ errorCode }) => errorName(errorCode))
}

describe('Controller', () => {
  it('gives a broker the offset of its own record as its epoch', async () => {
    const { quorum, brokerEpoch } = await active()
    expect(brokerEpoch).toBe(8) // 5 begin, 6 level, 7 end
    expect(quorum.loader.image.cluster.broker(1)?.epoch).toBe(8)
  })

  it('answers only when the broker can see the result', async () => {
    const { controller, quorum } = await active()
    quorum.commitsAtOnce = false
    let isAnswered = false
    const answer = controller
      .submit(controllerRequests.createTopics, creation('a'), info)
      .then((response) => {
        isAnswered = true
        expect(quorum.loader.image.topics.byName('a')).toBeDefined()
        return response
      })
    await new Promise((resolve) => setImmediate(resolve))
    expect(isAnswered).toBe(false)
    quorum.commit()
    expect(codesOf(await answer)).toEqual(['NONE'])
  })

  it('decides on what was decided before, and refuses only when that is committed', async () => {
    const { controller, quorum } = await active()
    quorum.commitsAtOnce = false
    const answered: string[] = []
    const first = controller.submit(controllerRequests.createTopics, creation('a'), info)
    const second = controller.submit(controllerRequests.createTopics, creation('a'), info)
    void first.then(() => answered.push('first'))
    void second.then(() => answered.push('second'))
    await new Promise((resolve) => setImmediate(resolve))
    expect(answered).toEqual([])
    expect(quorum.batches).toHaveLength(4)
    quorum.commit()
    expect(codesOf(await first)).toEqual(['NONE'])
    expect(codesOf(await second)).toEqual(['TOPIC_ALREADY_EXISTS'])
  })

  it('takes back a name that was deleted before that is committed', async () => {
    const { controller, quorum } = await active()
    quorum.commitsAtOnce = false
    const request = { topicNames: ['a'], topics: [], timeoutMs: 0 }
    const answers = Promise.all([
      controller.submit(controllerRequests.createTopics, creation('a', 3), info),
      controller.submit(controllerRequests.deleteTopics, request, info),
      controller.submit(controllerRequests.createTopics, creation('a', 2), info),
    ])
    quorum.commit()
    const [first, deleted, second] = await answers
    expect(codesOf(first)).toEqual(['NONE'])
    expect(deleted.responses.map(({ errorCode }) => errorCode)).toEqual([0])
    expect(codesOf(second)).toEqual(['NONE'])
    const { topics } = quorum.loader.image
    expect(topics.size).toBe(1)
    expect(topics.byName('a')?.id).toBe(second.topics[0]?.topicId)
  })

  it('answers a full disk and too large a request with an error, and forgets the decision', async () => {
    const { controller, quorum } = await active()
    for (const [code, name] of [
      ['NO_SPACE', 'KAFKA_STORAGE_ERROR'],
      ['TOO_LARGE', 'POLICY_VIOLATION'],
    ] as const) {
      quorum.refuse = new QuorumError(code, code)
      expect(
        codesOf(await controller.submit(controllerRequests.createTopics, creation('a'), info)),
      ).toEqual([name])
    }
    quorum.refuse = null
    expect(
      codesOf(await controller.submit(controllerRequests.createTopics, creation('a'), info)),
    ).toEqual(['NONE'])
  })

  it('begins to lead when there is room for its first records, unless another leads by then', () => {
    const { controller, quorum, clock } = controllerOf()
    quorum.refuse = new QuorumError('NO_SPACE', 'full')
    controller.lead(1)
    clock.advance(5_000)
    expect(controller.isActive).toBe(false)
    quorum.refuse = null
    clock.advance(1_000)
    expect(controller.isActive).toBe(true)

    const other = controllerOf()
    other.quorum.refuse = new QuorumError('NO_SPACE', 'full')
    other.controller.lead(1)
    other.controller.resign()
    other.quorum.refuse = null
    other.clock.advance(5_000)
    expect(other.controller.isActive).toBe(false)
  })

  it('fails with the quorum', async () => {
    const { controller, quorum } = await active()
    quorum.refuse = new QuorumError('LOG_DIR_FAILED', 'gone')
    await expect(
      controller.submit(controllerRequests.createTopics, creation('a'), info),
    ).rejects.toThrow('gone')
  })

  it('writes a registration after an unclean stop in several batches', async () => {
    const { controller, quorum, clock } = await active()
    await controller.submit(controllerRequests.createTopics, creation('a', 6000), info)
    // The old process misses its heartbeats.
    for (let count = 0; count < 20; count++) clock.advance(100)
    const before = quorum.batches.length
    const registered = controller.registerBroker({
      brokerId: 1,
      clusterId: CLUSTER_ID,
      incarnationId: directoryOf(101),
      listeners: [],
      features: [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 30 }],
      rack: null,
      isMigratingZkBroker: false,
      logDirs: [directoryOf(1)],
      previousBrokerEpoch: -1,
    })
    await expect.poll(() => quorum.batches.length - before).toBe(1)
    clock.advance(0)
    const { brokerEpoch = -1 } = await registered
    expect(quorum.batches.length - before).toBe(2)
    expect(quorum.loader.image.topics.byName('a')?.partitions[5999]?.leaderEpoch).toBe(1)
    expect(quorum.loader.image.cluster.broker(1)?.epoch).toBe(brokerEpoch)
  })

  it('uses what was set through the cluster over the configuration file', async () => {
    const { controller } = await active({ 'compression.type': 'gzip' })
    const compressionOf = async (name: string) => {
      const { topics } = await controller.submit(
        controllerRequests.createTopics,
        creation(name),
        info,
      )
      return topics[0]?.configs?.find((config) => config.name === 'compression.type')?.value
    }
    expect(await compressionOf('a')).toBe('gzip')
    const configs = [{ name: 'compression.type', configOperation: 0, value: 'lz4' }]
    const resources = [{ resourceType: 4, resourceName: '', configs }]
    await controller.submit(
      controllerRequests.incrementalAlterConfigs,
      { resources, validateOnly: false },
      info,
    )
    expect(await compressionOf('b')).toBe('lz4')
  })

  it('says who changed what', async () => {
    const { controller, lines } = await active()
    await controller.submit(controllerRequests.createTopics, creation('a'), info)
    expect(lines.at(-1)).toBe('Wrote 2 metadata record(s) for CreateTopics by User:ANONYMOUS')
  })

  it('gives producer ids', async () => {
    const { controller, brokerEpoch } = await active()
    const request = { brokerId: 1, brokerEpoch }
    expect(await controller.submit(controllerRequests.allocateProducerIds, request)).toMatchObject({
      producerIdStart: 0,
    })
    expect(await controller.submit(controllerRequests.allocateProducerIds, request)).toMatchObject({
      producerIdStart: 1000,
    })
  })
})

describe('a broker that dies while the disk is full', () => {
  /** Advances time by `ms` while only the first of two brokers sends heartbeats. */
  async function pass(setup: Awaited<ReturnType<typeof active>>, ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 1_000) {
      setup.clock.advance(1_000)
      await new Promise((resolve) => setImmediate(resolve))
      await beat(setup.controller, 1, setup.brokerEpoch)
    }
  }

  it('is fenced when there is room again', async () => {
    const setup = await active()
    const { controller, quorum } = setup
    await beat(controller, 2, await register(controller, 2))
    quorum.refuse = new QuorumError('NO_SPACE', 'full')
    await pass(setup, 20_000)
    expect(quorum.loader.image.cluster.isAlive(2)).toBe(true)
    quorum.refuse = null
    await pass(setup, 2_000)
    expect(quorum.loader.image.cluster.isAlive(2)).toBe(false)
    expect(quorum.loader.image.cluster.isAlive(1)).toBe(true)
  })

  it('is left alone, without an unhandled error, if the quorum has failed instead', async () => {
    const setup = await active()
    const { controller, quorum } = setup
    await beat(controller, 2, await register(controller, 2))
    await pass(setup, 1_000)
    quorum.refuse = new QuorumError('LOG_DIR_FAILED', 'gone')
    const append = vi.spyOn(quorum, 'append')
    setup.clock.advance(400_000)
    await new Promise((resolve) => setImmediate(resolve))
    expect(append).toHaveBeenCalled()
  })

  it('is retried for fencing once a second, however often it is reported', async () => {
    const setup = await active()
    const { controller, quorum, clock } = setup
    const brokerEpoch = await register(controller, 2)
    await beat(controller, 2, brokerEpoch)
    quorum.refuse = new QuorumError('NO_SPACE', 'full')
    const append = vi.spyOn(quorum, 'append')
    for (let reports = 0; reports < 60; reports++) {
      controller.onConnectionRefused({ id: 2, epoch: brokerEpoch }, true)
      clock.advance(500)
      await new Promise((resolve) => setImmediate(resolve))
      await beat(controller, 1, setup.brokerEpoch)
    }
    expect(append.mock.calls.length).toBeGreaterThan(20)
    expect(append.mock.calls.length).toBeLessThan(40)
    quorum.refuse = null
    await pass(setup, 2_000)
    expect(quorum.loader.image.cluster.isAlive(2)).toBe(false)
  })

  it('is not fenced if it has sent a heartbeat meanwhile', async () => {
    const setup = await active()
    const { controller, quorum } = setup
    const brokerEpoch = await register(controller, 2)
    await beat(controller, 2, brokerEpoch)
    quorum.refuse = new QuorumError('NO_SPACE', 'full')
    controller.onConnectionRefused({ id: 2, epoch: brokerEpoch }, true)
    await beat(controller, 2, brokerEpoch)
    const before = quorum.batches.length
    quorum.refuse = null
    await pass(setup, 2_000)
    expect(quorum.batches.length).toBe(before)
    expect(quorum.loader.image.cluster.isAlive(2)).toBe(true)
  })
})

describe('a broker that comes back while its many partitions wait for it', () => {
  /** Partitions on broker 2 only, whose election records are refused after the first batch. */
  async function cutShort(refusal: QuorumError) {
    const setup = await active({ 'broker.session.timeout.ms': '900000000' })
    const { controller, quorum, clock } = setup
    const secondBatch = (): Promise<void> => {
      const turn = nextTurn(clock)
      clock.advance(0)
      return turn
    }
    const brokerEpoch = await register(controller, 2)
    await beat(controller, 2, brokerEpoch)
    const assignments = Array.from({ length: 6000 }, (_, partitionIndex) => {
      return { partitionIndex, brokerIds: [2] }
    })
    const topic = { name: 'a', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
    await controller.submit(
      controllerRequests.createTopics,
      { topics: [topic], timeoutMs: 0, validateOnly: false },
      info,
    )
    controller.onConnectionRefused({ id: 2, epoch: brokerEpoch }, true)
    await secondBatch()
    const leaderless = () =>
      quorum.loader.image.topics.byName('a')?.partitions.filter(({ leader }) => leader < 0).length
    expect(leaderless()).toBe(6000)
    const append = quorum.append.bind(quorum)
    quorum.append = (values) => {
      const appended = append(values)
      quorum.refuse = refusal
      return appended
    }
    await Promise.all([beat(controller, 2, brokerEpoch), secondBatch()])
    quorum.append = append
    quorum.refuse = null
    expect(leaderless()).toBe(1001)
    return { ...setup, leaderless }
  }

  it('leads them all when the disk that was full has room again', async () => {
    const { clock, leaderless } = await cutShort(new QuorumError('NO_SPACE', 'full'))
    clock.advance(5_000)
    clock.advance(1)
    expect(leaderless()).toBe(0)
  })

  it('leads them all when there is another controller', async () => {
    const { controller, clock, leaderless } = await cutShort(new QuorumError('NOT_LEADER', 'gone'))
    controller.lead(2)
    await new Promise((resolve) => setImmediate(resolve))
    clock.advance(1)
    expect(leaderless()).toBe(0)
  })
})

it('logs a bug in its periodic work, and goes on', async () => {
  const { controller, quorum, clock, lines } = await active()
  vi.spyOn(quorum, 'append').mockImplementationOnce(() => {
    throw new AssertionError('Wrong')
  })
  clock.advance(20_000)
  await new Promise((resolve) => setImmediate(resolve))
  expect(lines).toContainEqual(expect.stringMatching(/^A bug has stopped .*fencing.*: Wrong$/))
  expect(await register(controller, 2)).toBeGreaterThan(0)
})

describe('ensureTopicRequest', () => {
  async function create(controller: Controller, name: string, config: Record<string, string>) {
    const request = ensureTopicRequest(name, new BrokerSettings(new Map(Object.entries(config))))
    const { topics } = await controller.submit(controllerRequests.createTopics, request)
    return errorName(topics[0]?.errorCode ?? -1)
  }

  it('creates the offsets topic in its own shape, once', async () => {
    const config = { 'offsets.topic.replication.factor': '1', 'offsets.topic.num.partitions': '7' }
    const { controller, quorum } = await active(config)
    const name = '__consumer_offsets'
    const codes = await Promise.all([1, 2].map(() => create(controller, name, config)))
    expect(codes).toEqual(['NONE', 'TOPIC_ALREADY_EXISTS'])
    const { image } = quorum.loader
    expect(image.topics.byName(name)?.partitions).toHaveLength(7)
    expect(Object.fromEntries(image.configs.ofTopic(name))).toEqual({
      'cleanup.policy': 'compact',
      'compression.type': 'producer',
      'segment.bytes': '104857600',
    })
  })

  it('creates other topics with the defaults of the broker, and answers with the error', async () => {
    const { controller, quorum } = await active({ 'num.partitions': '3' })
    expect(await create(controller, 'orders', {})).toBe('NONE')
    expect(quorum.loader.image.topics.byName('orders')?.partitions).toHaveLength(3)
    expect(await create(controller, 'a/b', {})).toBe('INVALID_TOPIC_EXCEPTION')
    expect(await create(controller, '__consumer_offsets', {})).toBe('INVALID_REPLICATION_FACTOR')
  })
})
