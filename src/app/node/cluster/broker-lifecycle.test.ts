import { describe, expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { World } from '#foundation/simulated'
import { checkBrokerConfigs, emptyImage, metadataRecord } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '#kafka/protocol'
import type { RequestOf, ResponseOf } from '#broker/controller'
import { QuorumError } from '#broker/quorum'
import { BrokerLifecycle } from './broker-lifecycle.ts'
import { MetadataFollower } from './metadata-follower.ts'

type Heartbeat = RequestOf<typeof BrokerHeartbeatRequest>
type HeartbeatResponse = ResponseOf<typeof BrokerHeartbeatResponse>

const EPOCH = 10

function registration(fenced: boolean, logDirs: Uuid[]): MetadataRecord {
  return metadataRecord('registerBroker', {
    brokerId: 1,
    brokerEpoch: EPOCH,
    fenced,
    incarnationId: ZERO_UUID,
    endPoints: [],
    features: [],
    rack: null,
    logDirs,
  })
}

interface Setup {
  readonly world: World
  readonly lifecycle: BrokerLifecycle
  readonly heartbeats: Heartbeat[]
  /** What the controller says; tests change it. */
  readonly answers: {
    registration: number
    epoch: number
    heartbeat: Partial<HeartbeatResponse>
    /** Nobody answers heartbeats. */
    isSilent: boolean
    /** Asking fails. */
    failure: Error | null
  }
  /** Puts the registration into the broker's own metadata. */
  readonly publish: (
    fenced: boolean,
    options?: { readonly metadataVersion?: number; readonly logDirs?: Uuid[] },
  ) => void
  /** When it registered. */
  readonly registrations: number[]
  readonly warnings: () => string[]
}

function setup(): Setup {
  const world = new World({ seed: 1 })
  const process = world.machine('a').process('broker')
  const { clock, telemetry } = process.io
  const { settings } = checkBrokerConfigs(new Map())
  const metadata = new MetadataFollower(1, settings, telemetry)
  const heartbeats: Heartbeat[] = []
  const registrations: number[] = []
  const answers: Setup['answers'] = {
    registration: 0,
    epoch: EPOCH,
    heartbeat: {},
    isSilent: false,
    failure: null,
  }
  const lifecycle = new BrokerLifecycle({
    clock,
    telemetry,
    nodeId: 1,
    metadata,
    controller: {
      registerBroker: () => {
        registrations.push(clock.monotonicMs())
        const answer = { errorCode: answers.registration, brokerEpoch: answers.epoch }
        return new Promise((resolve) => clock.after(1, () => resolve(answer)))
      },
      brokerHeartbeat: (request) => {
        heartbeats.push(request)
        if (answers.failure !== null) return Promise.reject(answers.failure)
        if (answers.isSilent) return new Promise(() => {})
        const answer = { errorCode: 0, isFenced: true, shouldShutDown: false, ...answers.heartbeat }
        return Promise.resolve(answer)
      },
    },
    registration: () => ({ listeners: [] }) as never,
    cordonedDirs: () => null,
    metadataOffset: () => metadata.offsetLast,
    offlineDirs: () => [],
    heartbeatIntervalMs: 2_000,
    registrationTimeoutMs: 5_000,
  })
  const publish: Setup['publish'] = (fenced, { metadataVersion = 16, logDirs = [] } = {}) => {
    const version = { name: 'metadata.version', featureLevel: metadataVersion }
    const records = [metadataRecord('featureLevel', version), registration(fenced, logDirs)]
    const provenance = { ...emptyImage.provenance, offsetLast: EPOCH }
    metadata.loadSnapshot(records, provenance)
  }
  const warnings = (): string[] =>
    process.telemetry.lines.flatMap(({ level, message }) => (level === 'warn' ? [message] : []))
  return { world, lifecycle, heartbeats, answers, publish, registrations, warnings }
}

async function joined(): Promise<Setup> {
  const it = setup()
  const registered = it.lifecycle.register()
  await it.world.run({ forMs: 10 })
  it.publish(false)
  await it.world.settle(registered)
  it.answers.heartbeat = { isFenced: false }
  await it.world.settle(it.lifecycle.join())
  it.heartbeats.splice(0)
  return it
}

describe('BrokerLifecycle', () => {
  test.each([
    ['is silent', { isSilent: true }],
    ['refuses heartbeats', { heartbeat: { errorCode: errorCodes.NOT_CONTROLLER } }],
    ['has fenced it', { heartbeat: { isFenced: true } }],
  ])('is out of touch if the controller %s', async (_, change) => {
    expect(setup().lifecycle.isInTouch).toBe(false)
    const { world, lifecycle, answers } = await joined()
    await world.run({ forMs: 61_000 })
    expect(lifecycle.isInTouch).toBe(true)
    Object.assign(answers, change)
    await world.settle(new Promise<void>((resolve) => void world.schedule(10_000, 'test', resolve)))
    expect(lifecycle.isInTouch).toBe(false)
  })

  test('registers again when metadata.version is raised to a level that has log directories', async () => {
    const { world, registrations, publish } = await joined()
    await world.run({ forMs: 5_000 })
    expect(registrations).toHaveLength(1)
    publish(false, { metadataVersion: 17 })
    await world.run({ forMs: 2_000 })
    expect(registrations).toHaveLength(2)
    publish(false, { metadataVersion: 17, logDirs: [ZERO_UUID] })
    await world.run({ forMs: 5_000 })
    expect(registrations).toHaveLength(2)
  })

  test('takes its place again when a late registration of an earlier process has taken it', async () => {
    const { world, lifecycle, heartbeats, answers } = await joined()
    answers.heartbeat = { errorCode: errorCodes.STALE_BROKER_EPOCH }
    answers.epoch = EPOCH + 5
    lifecycle.beat()
    await world.run({ forMs: 0 })
    await world.run({ forMs: 100 })
    expect(lifecycle.epoch).toBe(EPOCH + 5)
    answers.heartbeat = { isFenced: false }
    await world.run({ forMs: 5_000 })
    expect(heartbeats.at(-1)?.brokerEpoch).toBe(EPOCH + 5)
  })

  test('does not double its heartbeat rate after an urgent heartbeat during a regular one', async () => {
    const { world, lifecycle, heartbeats, answers } = await joined()
    answers.heartbeat = { errorCode: errorCodes.STALE_BROKER_EPOCH }
    answers.epoch = EPOCH + 5
    lifecycle.beat()
    await world.run({ forMs: 0 })
    answers.heartbeat = { isFenced: false }
    lifecycle.beat()
    await world.run({ forMs: 100 })
    heartbeats.splice(0)
    await world.run({ forMs: 20_000 })
    expect(heartbeats.length).toBeLessThanOrEqual(10)
  })

  test('does not wait for its registration when the metadata has a later one already', async () => {
    const { world, lifecycle, answers, publish } = setup()
    answers.epoch = EPOCH - 1
    const registered = lifecycle.register()
    await world.run({ forMs: 10 })
    publish(true)
    await world.settle(registered)
    expect(lifecycle.epoch).toBe(EPOCH - 1)
  })

  test('asks again while another incarnation is still taken to be alive', async () => {
    const { world, lifecycle, answers, publish } = setup()
    answers.registration = errorCodes.DUPLICATE_BROKER_REGISTRATION
    const registered = lifecycle.register()
    await world.run({ forMs: 2_000 })
    expect(lifecycle.epoch).toBe(-1)
    answers.registration = 0
    await world.run({ forMs: 200 })
    publish(true)
    await world.settle(registered)
    expect(lifecycle.epoch).toBe(EPOCH)
  })

  test('gives up at once when the cluster is another one, and in the end in any case', async () => {
    const { world, lifecycle, answers } = setup()
    answers.registration = errorCodes.INCONSISTENT_CLUSTER_ID
    await expect(world.settle(lifecycle.register())).rejects.toThrow('INCONSISTENT_CLUSTER_ID')
    answers.registration = errorCodes.NOT_CONTROLLER
    await expect(world.settle(lifecycle.register())).rejects.toThrow('NOT_CONTROLLER')
    expect(world.nowMs).toBeGreaterThan(5_000)
  })

  test('is not registered before its own metadata says so', async () => {
    const { world, lifecycle, publish } = setup()
    let isDone = false
    void lifecycle.register().then(() => (isDone = true))
    await world.run({ forMs: 1_000 })
    expect(isDone).toBe(false)
    publish(true)
    await world.run({ forMs: 1 })
    expect(isDone).toBe(true)
  })

  test('sends regular heartbeats with its metadata offset', async () => {
    const { world, heartbeats } = await joined()
    await world.run({ forMs: 6_100 })
    expect(heartbeats.length).toBe(3)
    expect(heartbeats[0]).toMatchObject({
      brokerEpoch: EPOCH,
      currentMetadataOffset: EPOCH,
      wantFence: false,
      wantShutDown: false,
    })
  })

  test('sends heartbeats more often while it is fenced', async () => {
    const { world, heartbeats, answers } = await joined()
    answers.heartbeat = { isFenced: true }
    await world.run({ forMs: 2_500 })
    expect(heartbeats.length).toBeGreaterThan(5)
    answers.heartbeat = { isFenced: false }
    await world.run({ forMs: 100 })
    heartbeats.splice(0)
    await world.run({ forMs: 4_000 })
    expect(heartbeats.length).toBe(2)
  })

  test('sends an urgent heartbeat at once', async () => {
    const { world, lifecycle, heartbeats } = await joined()
    lifecycle.beat()
    await world.run({ forMs: 1 })
    expect(heartbeats.length).toBe(1)
  })

  test('leaves when the controller lets it, and sends and says nothing afterwards', async () => {
    const { world, lifecycle, heartbeats, answers, warnings } = await joined()
    let isDone = false
    void lifecycle.leave().then(() => (isDone = true))
    await world.run({ forMs: 1_000 })
    expect([isDone, heartbeats.at(-1)?.wantShutDown]).toEqual([false, true])
    answers.heartbeat = { isFenced: false, shouldShutDown: true }
    await world.run({ forMs: 100 })
    expect(isDone).toBe(true)
    heartbeats.splice(0)
    await world.run({ forMs: 70_000 })
    expect(heartbeats).toEqual([])
    expect(warnings()).toEqual([])
  })

  test('is silent once the quorum of its own process has failed', async () => {
    const { world, heartbeats, answers } = await joined()
    answers.failure = new QuorumError('LOG_DIR_FAILED', 'The disk is gone')
    await world.run({ forMs: 60_000 })
    expect(heartbeats.length).toBe(1)
  })

  test('does not warn when no other broker is left to take over', async () => {
    const { world, lifecycle, answers, warnings } = await joined()
    answers.isSilent = true
    await world.settle(lifecycle.leave(() => false))
    expect(warnings()).toEqual([])
  })

  test('does not wait for controllers that are gone as well', async () => {
    const { world, lifecycle, answers, warnings } = await joined()
    answers.isSilent = true
    const startedMs = world.nowMs
    await world.settle(lifecycle.leave())
    expect(world.nowMs - startedMs).toBeLessThan(3_000)
    await world.run({ forMs: 70_000 })
    expect(warnings()).toEqual(['Stops without the consent of the controller'])
  })
})

test('UNSUPPORTED_VERSION is final only once the broker knows the feature levels', async () => {
  const { world, lifecycle, answers, publish, registrations } = setup()
  answers.registration = errorCodes.UNSUPPORTED_VERSION
  const registered = lifecycle.register()
  publish(true)
  await expect(world.settle(registered)).rejects.toThrow('UNSUPPORTED_VERSION')
  expect(registrations).toHaveLength(2)
})
