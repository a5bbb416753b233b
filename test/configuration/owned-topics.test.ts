/** Retention and compaction never reach the records of a log or a queue, whichever tool changes settings. */
import { afterEach, describe, expect, test, vi } from 'vitest'
import { AlterConfigsRequest, AlterConfigsResponse, errorName } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { controllerRequests } from '#broker/controller'
import { addPartitions, alterConfigs, createTopic, describeConfigs } from '#client/admin'
import type { ConfigTarget } from '#client/admin'
import { ReplicatedLog } from '#libraries/replicated-log'
import type { LogEvent } from '#libraries/state-machine'
import { ask, grant } from '../harness/permissions/requests.ts'
import { failureOf, inWorld } from '../queue/queue-world.fixture.ts'
import type { QueueWorld } from '../queue/queue-world.fixture.ts'

type Settings = Record<string, string>

const KEPT = { 'retention.ms': '-1', 'retention.bytes': '-1', 'cleanup.policy': 'delete' }
const HARMFUL = { 'retention.ms': '1', 'retention.bytes': '1', 'cleanup.policy': 'compact,delete' }
const JOBS = ['q', 'q.delayed', 'dlq.q']
const OWNED = ['log', 'log.meta', ...JOBS, 'q.queue-state', 'q.queue-state.meta']
const REFUSED = 'POLICY_VIOLATION'

const topic = (name: string): ConfigTarget => ({ kind: 'topic', name })

afterEach(() => void vi.restoreAllMocks())

/** With IncrementalAlterConfigs. Returns the refusal's message, or null. */
async function change(
  world: QueueWorld,
  target: ConfigTarget,
  settings: Record<string, string | null>,
  force = false,
): Promise<string | null> {
  const changes = Object.entries(settings).map(([name, value]) => ({ name, value }))
  const failure = await failureOf(alterConfigs(world.client(), target, changes, false, { force }))
  await world.sleep(100)
  return failure?.message ?? null
}

function replacement(resourceName: string, settings: Settings, resourceType = 2) {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, value }))
  return { resources: [{ resourceType, resourceName, configs }], validateOnly: false }
}

/** With AlterConfigs, as KafkaJS does. Returns the error's name. */
async function replace(world: QueueWorld, ...args: Parameters<typeof replacement>) {
  const request = replacement(...args)
  const { responses } = await world
    .client()
    .send(AlterConfigsRequest, AlterConfigsResponse, request)
  await world.sleep(100)
  return errorName(responses[0]?.errorCode ?? -1)
}

async function ownSettings(world: QueueWorld, name: string): Promise<Record<string, unknown>> {
  const own = (await describeConfigs(world.client(), topic(name))).filter(
    (it) => it.source === 'topic',
  )
  return Object.fromEntries(own.map((it) => [it.name, it.value]))
}

async function createOwners(world: QueueWorld): Promise<void> {
  await (await ReplicatedLog.open(world.client(), 'log')).close()
  const queue = await world.open('q', { keepHistoryMs: 60_000 })
  await queue.pause()
  await queue.close()
}

async function declare(world: QueueWorld, counts: Record<string, number>, configs: Settings) {
  for (const [name, partitions] of Object.entries(counts))
    await createTopic(world.client(), { name, partitions, configs })
  await world.sleep(100)
}

describe('a broker', () => {
  test(
    "rejects each change that exposes an owner's topic, unless it is forced",
    inWorld(async (world) => {
      await createOwners(world)
      for (const name of OWNED) {
        const before = await ownSettings(world, name)
        expect(await replace(world, name, { 'max.message.bytes': '9000000' }), name).toBe(REFUSED)
        for (const [key, value] of Object.entries(HARMFUL)) {
          const owner = name.startsWith('log') ? "replicated log 'log'" : "job queue 'q'"
          expect(await change(world, topic(name), { [key]: value })).toContain(owner)
          expect(await change(world, topic(name), { [key]: null })).toContain(owner)
          expect(await replace(world, name, { ...KEPT, [key]: value })).toBe(REFUSED)
        }
        expect(await ownSettings(world, name)).toEqual(before)
      }
      expect(await replace(world, 'q.queue-state.history', { 'retention.ms': '5' })).toBe('NONE')

      expect(await change(world, topic('log'), HARMFUL, true)).toBeNull()
      expect(await ownSettings(world, 'log')).toMatchObject(HARMFUL)
      // Other changes go through meanwhile, and so does each step of the repair.
      expect(await change(world, topic('log'), { 'segment.ms': '5000' })).toBeNull()
      for (const [key, value] of Object.entries(KEPT))
        expect(await change(world, topic('log'), { [key]: value })).toBeNull()
    }),
  )

  test(
    'still knows an owner that has lost all its other settings, or has more partitions',
    inWorld(async (world) => {
      await createOwners(world)
      await (await ReplicatedLog.open(world.client(), 'grown')).close()
      const grown = ['grown', 'grown.meta', 'q.delayed']
      await addPartitions(
        world.client(),
        grown.map((name) => ({ name, count: 24 })),
      )
      for (const name of OWNED) expect(await replace(world, name, KEPT)).toBe('NONE')
      for (const name of [...OWNED, ...grown])
        expect(await replace(world, name, {}), name).toBe(REFUSED)
    }),
  )

  test(
    'does not let AlterConfigs drop what keeps the records of an internal topic',
    inWorld(async (world) => {
      const compacted = { 'cleanup.policy': 'compact' }
      const needed = {
        _schemas: compacted,
        __consumer_offsets: compacted,
        __transaction_state: compacted,
        __share_group_state: KEPT,
      }
      for (const [name, settings] of Object.entries(needed)) {
        await declare(world, { [name]: 1 }, settings)
        const larger = { 'max.message.bytes': '9000000' }
        expect(await replace(world, name, larger), name).toBe(REFUSED)
        expect(await ownSettings(world, name)).toMatchObject(settings)
        expect(await replace(world, name, { ...settings, ...larger })).toBe('NONE')
        // A value that the request names is the operator's choice, as in Apache Kafka.
        expect(await replace(world, name, HARMFUL)).toBe('NONE')
      }
    }),
  )

  test(
    "leaves topics alone that only have an owner's names",
    inWorld(async (world) => {
      const alike = { a: 1, 'a.meta': 4, 'a.delayed': 20, 'dlq.a': 1 }
      const kept = { b: 6, 'b.meta': 6, 'b.delayed': 6, 'dlq.b': 6 }
      await declare(world, alike, {})
      await declare(world, kept, KEPT)
      for (const name of Object.keys({ ...alike, ...kept }))
        expect(await replace(world, name, HARMFUL), name).toBe('NONE')
    }),
  )

  test(
    "rejects a default that an owner's topic would inherit",
    inWorld(async (world) => {
      const all = { kind: 'broker', name: '' } as const
      await createOwners(world)
      expect(await change(world, all, { 'log.retention.bytes': '1' })).toBeNull()
      expect(await replace(world, '', { 'log.retention.ms': '-1' }, 4)).toBe('NONE')
      await declare(world, { own: 1, 'own.meta': 4 }, { 'flush.before.ack': 'true' })
      await (await ReplicatedLog.open(world.client(), 'own')).close()
      for (const target of [all, { ...all, name: '1' }]) {
        for (const [key, value] of Object.entries(HARMFUL))
          expect(await change(world, target, { [`log.${key}`]: value })).toContain("log 'own'")
      }
      expect(await change(world, all, { 'log.retention.ms': null })).toContain("log 'own'")
      expect(await replace(world, '', { 'log.cleaner.threads': '2' }, 4)).toBe(REFUSED)

      expect(await change(world, all, { 'log.retention.bytes': '1' }, true)).toBeNull()
      for (const name of ['own', 'own.meta'])
        expect(await change(world, topic(name), KEPT)).toBeNull()
      expect(await replace(world, '', {}, 4)).toBe('NONE')
    }),
  )

  test(
    'and its controller each reject alone, because the other may be Apache Kafka',
    inWorld(async (world) => {
      await createOwners(world)
      const spy = vi.spyOn(controllerRequests.alterConfigs, 'decide')
      expect(await replace(world, 'log', {})).toBe(REFUSED)
      expect(spy.mock.calls.flatMap(([, request]) => request.resources)).toEqual([])

      await replace(world, 'log', KEPT)
      const [image, , context, info] = spy.mock.lastCall ?? expect.unreachable()
      const { records, response } = spy(image, replacement('log', {}), context, info)
      expect([records, errorName(response.responses[0]?.errorCode ?? -1)]).toEqual([[], REFUSED])
    }),
  )
})

describe('a running program', () => {
  const actAsApacheKafka = () =>
    vi.spyOn(NodeConnection.prototype, 'isHighwater', 'get').mockReturnValue(false)

  /** Only a forced request gets past the simulated node. */
  const expose = (world: QueueWorld, name: string, settings: Record<string, string | null>) =>
    change(world, topic(name), { ...settings, 'highwater.owner.guard': null })

  test(
    'on Apache Kafka restores the settings of all its topics within 30 s',
    inWorld(async (world) => {
      const events: LogEvent[] = []
      await ReplicatedLog.open(world.client(), 'log', { onEvent: (it) => events.push(it) })
      await (await world.open('q', { keepHistoryMs: 60_000 })).pause()
      actAsApacheKafka()
      for (const settings of [{ 'retention.ms': null }, HARMFUL]) {
        for (const name of OWNED) expect(await expose(world, name, settings)).toBeNull()
        await world.sleep(31_000)
        for (const name of OWNED) expect(await ownSettings(world, name), name).toMatchObject(KEPT)
      }
      expect(events.map((it) => it.event)).toEqual(Array(4).fill('log.retention.restored'))
      for (const name of OWNED.slice(2))
        expect(world.reports.join()).toContain(`Topic '${name}' was changed`)
      expect(await ownSettings(world, 'q.queue-state.history')).toHaveProperty(
        ['retention.ms'],
        '60000',
      )
    }),
  )

  test(
    'that may not restore them rejects writes until somebody has',
    inWorld(async (world) => {
      await createOwners(world)
      const permissions = ['READ', 'WRITE', 'DELETE', 'DESCRIBE_CONFIGS'].map((it) => `${it} TOPIC`)
      const creations = [...permissions, 'READ GROUP', 'DESCRIBE_CONFIGS GROUP'].map((it) =>
        grant('alice', it, { resourceName: '*', resourcePatternType: 3 }),
      )
      await ask(await world.admin(), 'CreateAcls', { creations })
      await world.sleep(1_000)
      const events: string[] = []
      const onEvent = ({ event }: LogEvent) => events.push(event)
      const log = await ReplicatedLog.open(world.client('alice'), 'log', { onEvent })
      const queue = await world.open<string>('q', {}, world.client('alice'))
      actAsApacheKafka()
      for (const name of ['log', 'log.meta', ...JOBS]) {
        const write = () => failureOf(JOBS.includes(name) ? queue.add('job') : log.commit('row'))
        await expose(world, name, { 'retention.ms': null })
        await world.sleep(31_000)
        expect(await write()).toMatchObject({
          code: 'UNAVAILABLE',
          message: expect.stringContaining(`set topic ${name} retention.ms=-1`) as string,
          ...(!JOBS.includes(name) && { mayBeStored: false }),
        })
        await change(world, topic(name), KEPT)
        await world.sleep(31_000)
        expect(await write()).toBeNull()
      }
      expect([log.end, await world.countRecords('q')]).toEqual([2, 3])
      expect(new Set(events)).toEqual(new Set(['log.retention.unsafe']))
    }),
  )

  test(
    "on Highwater overrides a broker's file, but not a forced value",
    inWorld(async (world) => {
      const configs = { 'retention.ms': '-1', 'flush.before.ack': 'true' }
      await declare(world, { log: 1, 'log.meta': 4, q: 1, 'q.delayed': 20, 'dlq.q': 1 }, configs)
      await ReplicatedLog.open(world.client(), 'log', { onEvent: () => {} })
      await world.open('q')
      await change(world, topic('log'), { 'retention.ms': '900000' }, true)
      world.node(1).kill()
      await world.start(1, { 'log.retention.bytes': '1' }, ['alice'])
      await world.sleep(31_000)
      for (const name of ['log', 'log.meta', ...JOBS])
        expect(await ownSettings(world, name), name).toHaveProperty(['retention.bytes'], '-1')
      expect(await ownSettings(world, 'log')).toHaveProperty(['retention.ms'], '900000')
    }),
  )
})
