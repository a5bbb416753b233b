import { describe, expect, it } from 'vitest'
import { AssertionError, present } from '#foundation/base'
import { BrokerSettings, metadataRecord, snapshotRecords } from '#kafka/metadata'
import { errorName } from '#kafka/protocol'
import { FailureDetector, timingOf } from '#broker/liveness'
import { ActiveController } from './active-controller-driver.ts'
import type { Operation } from './active-controller-driver.ts'
import { fence, unfence } from './brokers/fencing.ts'
import { registerBroker } from './brokers/register-broker.ts'
import type { Decision } from './decision.ts'
import { FakeQuorum } from './fake-quorum.fixture.ts'
import { CLUSTER_ID, directoryOf, ManualClock } from './images.fixture.ts'
import { alterPartitionReassignments } from './partitions/reassignments.ts'
import { createTopics } from './topics/create-topics.ts'

function activeAt(metadataVersion: number): {
  readonly active: ActiveController
  readonly quorum: FakeQuorum
  readonly clock: ManualClock
} {
  const quorum = new FakeQuorum()
  const deps = {
    clock: new ManualClock(),
    entropy: { random: () => 0, randomBytes: (size: number) => Buffer.alloc(size, 7) },
    telemetry: { log: () => {}, metrics: { register: () => () => undefined, all: () => [] } },
  }
  const version = { name: 'metadata.version', featureLevel: metadataVersion }
  const options = {
    clusterId: CLUSTER_ID,
    nodeId: 1,
    broker: new BrokerSettings(new Map()),
    bootstrap: [metadataRecord('featureLevel', version)],
  }
  const detector = new FailureDetector(deps.clock, timingOf(options.broker))
  const active = new ActiveController(
    { ...deps, detector },
    quorum,
    quorum.loader,
    options,
    () => {},
  )
  active.activate(quorum.loader)
  return { active, quorum, clock: deps.clock }
}

/** Brokers, a topic on them, one of them away, and a replica that moves. */
async function decideThings(active: ActiveController): Promise<void> {
  const run = (decide: Operation<unknown>['decide']) =>
    active.run<unknown, Decision<unknown>>({
      name: null,
      principal: 'test',
      decide,
      refuse: (error) => error,
    })
  const change = (kind: typeof fence, brokerId: number) =>
    run((image, { broker: settings }) => {
      const broker = present(image.cluster.broker(brokerId), 'The broker')
      return { records: [...kind(image, settings, broker)], response: null }
    })
  for (const brokerId of [1, 2, 3]) {
    const registration = {
      brokerId,
      clusterId: CLUSTER_ID,
      incarnationId: directoryOf(100 + brokerId),
      listeners: [],
      features: [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 30 }],
      rack: null,
      isMigratingZkBroker: false,
      logDirs: [directoryOf(brokerId)],
      previousBrokerEpoch: -1,
    }
    await run((image, context) => registerBroker(image, registration, context, () => false))
    await change(unfence, brokerId)
  }
  const topic = {
    name: 'orders',
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 0, brokerIds: [1, 2] }],
    configs: [],
  }
  const creation = { topics: [topic], timeoutMs: 0, validateOnly: false }
  await run((image, context) => createTopics(image, creation, context))
  await change(fence, 1)
  const partitions = [{ partitionIndex: 0, replicas: [2, 3] }]
  const move = {
    timeoutMs: 0,
    allowReplicationFactorChange: true,
    topics: [{ name: 'orders', partitions }],
  }
  await run((image, context) => alterPartitionReassignments(image, move, context))
}

describe('the image of the active controller', () => {
  it.each([7, 16, 17, 22, 23, 29, 30])(
    'is what others read from the log at metadata.version %i',
    async (metadataVersion) => {
      const { active, quorum } = activeAt(metadataVersion)
      await decideThings(active)
      const { image } = quorum.loader
      expect(image.topics.byName('orders')?.partitions[0]?.addingReplicas).toEqual([3])
      expect([...snapshotRecords(active.image)]).toEqual([...snapshotRecords(image)])
    },
  )
})

it('appends no record of a batch that fails a check', async () => {
  const { active, quorum } = activeAt(30)
  await decideThings(active)
  const { image } = active
  const batchCount = quorum.batches.length
  const topicId = present(image.topics.byName('orders'), 'The topic').id
  const records = [metadataRecord('partitionChange', { topicId, partitionId: 0, leader: 3 })]
  const decide = () => ({ records, response: null })
  const running = active.run({ name: null, principal: 'test', decide, refuse: () => null })
  await expect(running).rejects.toThrow(AssertionError)
  expect(quorum.batches).toHaveLength(batchCount)
  expect(active.image).toBe(image)
})

describe('a decision of several batches', () => {
  /** Starts a decision of two batches, and a short one behind it. */
  function longThenShort() {
    const { active, quorum, clock } = activeAt(30)
    quorum.batches.length = 0
    const run = (count: number) =>
      active.run<string, Decision<string>>({
        name: null,
        principal: 'test',
        decide: () => {
          const records = Array.from({ length: count }, () => metadataRecord('noOp', {}))
          return { records, response: `after ${quorum.batches.length} batches`, divisible: true }
        },
        refuse: ({ code }) => errorName(code),
      })
    const answers = Promise.all([run(5002), run(1)])
    return { active, clock, answers, sizes: () => quorum.batches.map(({ length }) => length) }
  }

  it('appends one in each turn, and the next decision sees them all', async () => {
    const { clock, answers, sizes } = longThenShort()
    expect(sizes()).toEqual([5000])
    clock.advance(0)
    expect(await answers).toEqual(['after 0 batches', 'after 2 batches'])
    expect(sizes()).toEqual([5000, 2, 1])
  })

  it('appends nothing more once the controller has resigned', async () => {
    const { active, clock, answers, sizes } = longThenShort()
    active.stop()
    clock.advance(0)
    expect(await answers).toEqual(['NOT_CONTROLLER', 'NOT_CONTROLLER'])
    expect(sizes()).toEqual([5000])
  })
})
