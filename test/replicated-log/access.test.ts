/** Which topics a log accepts, and which permissions it needs. */
import { expect, test } from 'vitest'
import { errorName } from '#kafka/protocol'
import { AppendAtEndRequest, AppendAtEndResponse } from '#kafka/protocol/extensions'
import { buildBatch } from '#kafka/records'
import { createTopic, deleteTopics } from '#client/admin'
import { ReplicatedLog } from '#libraries/replicated-log'
import { ask, grant } from '../harness/permissions/requests.ts'
import { inWorld } from '../queue/queue-world.fixture.ts'
import { codeOf, failureOf, LogWorld } from './log-world.fixture.ts'

const ci = { tags: 'ci' }

test(
  'a log refuses each setting that could lose records, and says what to change',
  ci,
  LogWorld.with(1, async (world) => {
    await (await world.openLog()).close()
    for (const [topic, key, wrong, right] of [
      ['log', 'retention.ms', '604800000', '-1'],
      ['log', 'retention.bytes', '1000000', '-1'],
      ['log', 'cleanup.policy', 'compact', 'delete'],
      ['log', 'unclean.leader.election.enable', 'true', 'false'],
      ['log', 'flush.before.ack', 'auto', 'true'],
      ['log.meta', 'retention.ms', '604800000', '-1'],
    ] as const) {
      await world.configure(topic, key, wrong)
      const { code, message } = await failureOf(world.openLog())
      expect(code).toBe('UNSUITABLE')
      expect(message).toContain(`highwater config set topic ${topic} ${key}=${right}`)
      await world.configure(topic, key, right)
    }
    await world.openLog()
  }),
)

test(
  'a log neither takes over another topic, nor begins anew after its own was deleted',
  ci,
  LogWorld.with(1, async (world) => {
    await createTopic(world.client(), { name: 'orders' })
    await world.sleep(500)
    const foreign = await failureOf(ReplicatedLog.open(world.client(), 'orders'))
    expect(foreign.message).toContain('belongs to no log')

    const log = await world.openLog()
    await log.commit('a')
    await deleteTopics(world.client(), [{ name: 'log' }])
    await world.sleep(500)
    expect((await failureOf(world.openLog())).message).toContain('has been deleted')
    await deleteTopics(world.client(), [{ name: 'log.meta' }])
    await world.sleep(500)
    const anew = await world.openLog()
    expect(await codeOf(log.commit('into another log'))).toBe('FAILED')
    expect(await anew.commit('b')).toBe(0)
  }),
)

test(
  'the permissions that the error names are enough for an exclusive writer with snapshots',
  ci,
  inWorld(async (world) => {
    await ReplicatedLog.open(world.client(), 'log')
    const denied = await failureOf(ReplicatedLog.open(world.client('alice'), 'log'))
    expect(denied.code).toBe('NOT_ALLOWED')
    const creations = ['READ', 'WRITE', 'DELETE', 'DESCRIBE_CONFIGS'].map((right) => {
      expect(denied.message).toContain(right)
      return grant('alice', `${right} TOPIC`, { resourceName: 'log' })
    })
    await ask(await world.admin(), 'CreateAcls', { creations })
    await world.sleep(1_000)
    const log = await ReplicatedLog.open(world.client('alice'), 'log', { exclusive: true })
    await log.commit('a', { ifEnd: 0 })
    await log.saveSnapshot({ offset: 1, data: Buffer.of(1) }, { truncate: true })
    expect(log.start).toBe(1)
  }),
)

test(
  'AppendAtEnd needs WRITE on the topic to append or to fence, and never writes an internal topic',
  inWorld(async (world) => {
    await ReplicatedLog.open(world.client(), 'log')
    const send = async (user: string | undefined, topic: string, changes: object) => {
      const { topicId } = await world.client().topic(topic, true)
      const request = { topicId, partitionIndex: 0, offset: 0, lastEpoch: -1, reservingId: -1 }
      const draft = { ...request, batch: null, ...changes }
      const answer = await world.client(user).send(AppendAtEndRequest, AppendAtEndResponse, draft)
      return errorName(answer.errorCode)
    }
    const batch = buildBatch([{ key: null, value: null }])
    const answersWith = async (right: string) => {
      const named = right.endsWith('TOPIC') ? { resourceName: 'log' } : {}
      await ask(await world.admin(), 'CreateAcls', { creations: [grant('alice', right, named)] })
      await world.sleep(1_000)
      return Promise.all([{}, { batch }, { writerEpoch: 0 }].map((it) => send('alice', 'log', it)))
    }
    const DENIED = 'TOPIC_AUTHORIZATION_FAILED'
    expect(await answersWith('CLUSTER_ACTION CLUSTER')).toEqual([DENIED, DENIED, DENIED])
    // That is all that the registry of a node needs.
    await createTopic(world.client(), { name: '_schemas' })
    await world.sleep(500)
    expect(await send('alice', '_schemas', { batch })).toBe('NONE')
    expect(await answersWith('READ TOPIC')).toEqual(['NONE', DENIED, DENIED])
    expect(await answersWith('WRITE TOPIC')).toEqual(['NONE', 'NONE', 'NONE'])
    await world.client().coordinator('a group')
    expect(await send(undefined, '__consumer_offsets', { batch })).toBe('INVALID_TOPIC_EXCEPTION')
  }),
)

test(
  'the records that AppendAtEnd returns count against consumer_byte_rate',
  ci,
  inWorld(async (world) => {
    const entity = [{ entityType: 'client-id', entityName: 'test' }]
    const ops = [{ key: 'consumer_byte_rate', value: 1_000, remove: false }]
    await (await ReplicatedLog.open(world.client(), 'log')).commit('x'.repeat(15_000))
    await ask(await world.admin(), 'AlterClientQuotas', { entity, ops, validateOnly: false })
    await world.sleep(1_000)
    const client = world.client()
    const { topicId } = await client.topic('log', true)
    const request = {
      topicId,
      partitionIndex: 0,
      offset: 0,
      lastEpoch: -1,
      reservingId: -1,
      batch: null,
    }
    const read = () => client.send(AppendAtEndRequest, AppendAtEndResponse, request)
    expect((await read()).records?.length).toBeGreaterThan(15_000)
    const startMs = world.io.clock.monotonicMs()
    await read()
    expect(world.io.clock.monotonicMs() - startMs).toBeGreaterThan(1_000)
  }),
)

test(
  'conditional commits count against producer_byte_rate',
  ci,
  inWorld(async (world) => {
    const entity = [{ entityType: 'client-id', entityName: 'test' }]
    const ops = [{ key: 'producer_byte_rate', value: 1_000, remove: false }]
    const log = await ReplicatedLog.open(world.client(), 'log')
    await ask(await world.admin(), 'AlterClientQuotas', { entity, ops, validateOnly: false })
    await world.sleep(1_000)
    await log.commit('x'.repeat(15_000), { ifEnd: 0 })
    const startMs = world.io.clock.monotonicMs()
    await log.commit('y', { ifEnd: 1 })
    expect(world.io.clock.monotonicMs() - startMs).toBeGreaterThan(1_000)
  }),
)
