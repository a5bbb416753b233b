/**
 * Transactions on whole simulated nodes: one scripted history for each known way to break them.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { setConfig } from '../cuts/admin.ts'
import { LOG_DIR } from '../profile.ts'
import { FIRST, TOPIC } from './plan.ts'
import {
  createTopic,
  describeTransaction,
  endOffset,
  fetchCommitted,
  stableOffset,
  upgradeToTv2,
} from './requests.ts'
import { play } from './scene.ts'

const { errorCodes } = kafka
const { INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, PRODUCER_FENCED, TRANSACTION_ABORTABLE } =
  errorCodes
const SECOND = { topic: TOPIC, partition: 1 }

describe.each(['old', 'tv1', 'tv2'] as const)('a producer of protocol %s', (protocol) => {
  test('commits and aborts records and offsets in a tight loop (KAFKA-18575)', () =>
    play({ nodes: 3 }, async (scene) => {
      const producer = await scene.producer('a', protocol)
      for (let number = 0; number < 6; number++) {
        expect(await producer.send(FIRST, `${number}`)).toBe(0)
        expect(await producer.sendOffset('g', FIRST, number)).toBe(0)
        expect(await producer.send(SECOND, `${number}`)).toBe(0)
        expect(await producer.end(number % 2 === 0 ? 'commit' : 'abort')).toBe(0)
      }
      for (const partition of [FIRST, SECOND])
        expect(await scene.read(partition)).toEqual(['0', '2', '4'])
      expect(await stableOffset(scene.router, 'g', FIRST)).toBe(4)
    }))

  test('is fenced after its timeout, and leaves nothing open (KIP-890, KAFKA-6119)', () =>
    play({}, async (scene) => {
      const producer = await scene.producer('a', protocol, 3_000)
      await producer.send(FIRST, 'early')
      expect(await scene.read(FIRST)).toEqual(['OPEN'])
      expect(await endOffset(scene.router, FIRST, 'committed')).toBe(0)
      await scene.sleep(3_000)
      for (const to of [FIRST, SECOND])
        expect(await producer.produce(to, 'late')).toBe(INVALID_PRODUCER_EPOCH)
      expect(await producer.commitOffset('g', FIRST, 1)).toBe(INVALID_PRODUCER_EPOCH)
      expect(await producer.end('commit')).toBe(
        protocol === 'old' ? INVALID_PRODUCER_EPOCH : PRODUCER_FENCED,
      )
      // Kafka Streams and Connect read up to this end, although a marker is the last thing there.
      const end = await endOffset(scene.router, FIRST, 'uncommitted')
      expect(await fetchCommitted(scene.router, FIRST, 0)).toMatchObject({
        values: [],
        offsetEnd: end,
      })
    }))
})

describe('verification', () => {
  test('refuses a partition that was not added, and a wrong producer', () =>
    play({}, async (scene) => {
      for (const [protocol, errorCode] of [
        ['old', INVALID_TXN_STATE],
        ['tv1', TRANSACTION_ABORTABLE],
      ] as const) {
        const producer = await scene.producer('a', protocol)
        expect(await producer.produce(FIRST, 'x')).toBe(errorCode)
        expect(await producer.commitOffset('g', FIRST, 1)).toBe(errorCode)
        for (const producerId of [-1, 999]) {
          producer.identity = { ...producer.identity, producerId }
          expect(await producer.produce(FIRST, 'x')).toBe(errorCodes.INVALID_PRODUCER_ID_MAPPING)
        }
      }
      expect(await scene.read(FIRST)).toEqual([])
    }))

  test('does not count if a marker overtakes its answer (KAFKA-14884)', () =>
    play({}, async (scene) => {
      const producer = await scene.producer('a', 'tv1')
      await scene.read(FIRST)
      await producer.add(FIRST)
      // The answer "verified" waits for this write to the state log. Meanwhile the abort arrives.
      scene.leaderOf(FIRST).machine.volume.stall(1_000)
      const calls = [producer.copy(scene.newRouter()).add(SECOND)]
      await scene.sleep(200)
      const late = producer.copy(scene.newRouter()).produce(FIRST, 'late')
      await scene.sleep(200)
      calls.push(
        producer.copy(scene.newRouter()).writeMarker(FIRST, 'abort', 0),
        producer.end('abort'),
      )
      expect(await Promise.all(calls)).toEqual([0, 0, 0])
      expect(await late).toBe(TRANSACTION_ABORTABLE)
    }))

  test('can be turned off; an administrator then aborts what hangs (KIP-664)', () =>
    play(
      { properties: { 'transaction.partition.verification.enable': 'false' } },
      async (scene) => {
        const producer = await scene.producer('a', 'tv1', 100)
        expect(await producer.produce(FIRST, 'x')).toBe(0)
        expect(await scene.read(FIRST)).toEqual(['OPEN'])
        expect(await producer.writeMarker(FIRST, 'abort', -1)).toBe(0)
        expect(await scene.read(FIRST)).toEqual([])
      },
    ))
})

describe('markers', () => {
  test('may be repeated, but cannot end the next TV2 transaction (KAFKA-19999, KIP-1228)', () =>
    play({}, async (scene) => {
      const producer = await scene.producer('a', 'tv2')
      await producer.send(FIRST, 'first')
      await producer.end('commit')
      await scene.sleep(100)
      expect(await producer.writeMarker(FIRST, 'commit')).toBe(0)
      await producer.send(FIRST, 'second')
      expect(await producer.writeMarker(FIRST, 'commit')).toBe(INVALID_PRODUCER_EPOCH)
      expect(await scene.read(FIRST)).toEqual(['first', 'OPEN'])
    }))

  test('keep a producer known, so that older coordinators stay fenced (KAFKA-9144)', () => {
    const properties = {
      'producer.id.expiration.ms': '5000',
      'producer.id.expiration.check.interval.ms': '500',
    }
    return play({ properties }, async (scene) => {
      const producer = await scene.producer('a', 'tv1')
      await producer.send(FIRST, 'x')
      await scene.sleep(10_000)
      expect(await producer.writeMarker(FIRST, 'commit', 5)).toBe(0)
      expect(await scene.read(FIRST)).toEqual(['x'])
      expect(await producer.writeMarker(FIRST, 'abort', 4)).toBe(
        errorCodes.TRANSACTION_COORDINATOR_FENCED,
      )
      producer.identity = { ...producer.identity, producerId: -1 }
      expect(await producer.writeMarker(FIRST, 'abort')).toBe(errorCodes.INVALID_REQUEST)
    })
  })

  test('reach the next leader after a storage error (KAFKA-9749)', () =>
    play({ nodes: 3 }, async (scene) => {
      const producer = await scene.producer('a', 'tv2')
      const remote = scene.leaderOf(FIRST) === scene.leaderOf(producer.shard) ? SECOND : FIRST
      await producer.send(remote, 'x')
      const { volume } = scene.leaderOf(remote).machine
      volume.inject({
        operations: ['write'],
        path: new RegExp(TOPIC),
        nth: 1,
        effect: { kind: 'fail', code: 'IO' },
      })
      expect(await producer.end('commit')).toBe(0)
      await scene.sleep(15_000)
      expect(await scene.read(remote)).toEqual(['x'])
    }))

  test('skip a topic that was deleted during the transaction', () =>
    play({}, async (scene) => {
      await createTopic(scene.router, 'gone', 1, {})
      const producer = await scene.producer('a', 'tv1')
      for (const to of [{ topic: 'gone', partition: 0 }, FIRST]) await producer.send(to, 'x')
      await scene.ask(kafka.DeleteTopicsRequest, kafka.DeleteTopicsResponse, {
        topics: [{ name: 'gone', topicId: ZERO_UUID }],
        timeoutMs: 5_000,
      })
      expect(await producer.end('commit')).toBe(0)
      expect(await scene.read(FIRST)).toEqual(['x'])
      expect(await describeTransaction(scene.router, 'a')).toMatchObject({
        transactionState: 'CompleteCommit',
      })
    }))
})

describe('read_committed', () => {
  test('hides interleaved aborts over many segments, also from a waiting fetch (KAFKA-5376, 9807)', () =>
    play({ topicConfigs: { 'segment.ms': '100' } }, async (scene) => {
      const [a, b, c] = [
        await scene.producer('a', 'tv1'),
        await scene.producer('b', 'tv2'),
        await scene.producer('c', 'tv2'),
      ]
      for (const producer of [a, b, c, a, b, c]) {
        await producer.send(FIRST, producer.identity.transactionalId)
        await scene.sleep(200)
      }
      await c.end('abort')
      await b.end('commit')
      expect(await scene.read(FIRST)).toEqual(['OPEN'])
      const waiting = fetchCommitted(scene.newRouter(), FIRST, 0, { maxWaitMs: 10_000 })
      await scene.sleep(200)
      await a.end('abort')
      expect(await waiting).toMatchObject({ values: [], offsetEnd: 1 })
      expect(await scene.read(FIRST)).toEqual(['b', 'b'])
    }))

  test('keeps a fetch waiting during a transaction, and wakes it at the marker', () =>
    play({}, async (scene) => {
      const producer = await scene.producer('a', 'tv2')
      const value = 'x'.repeat(1_000)
      const startMs = scene.world.nowMs
      const waiting = fetchCommitted(scene.newRouter(), FIRST, 0, {
        minBytes: 500,
        maxWaitMs: 10_000,
      })
      await scene.sleep(200)
      await producer.send(FIRST, value)
      await producer.end('commit')
      expect((await waiting).values).toEqual([value])
      expect(scene.world.nowMs - startMs).toBeLessThan(10_000)
    }))

  test('ends at the log start when Kafka Streams purges into an open transaction', () =>
    play({}, async (scene) => {
      const producer = await scene.producer('a', 'tv2')
      for (const value of ['x', 'y', 'z']) await producer.send(FIRST, value)
      const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 2 }] }]
      await scene.ask(kafka.DeleteRecordsRequest, kafka.DeleteRecordsResponse, {
        topics,
        timeoutMs: 5_000,
      })
      expect(await endOffset(scene.router, FIRST, 'committed')).toBe(2)
      await producer.end('abort')
      await scene.sleep(100)
      expect(await fetchCommitted(scene.router, FIRST, 2)).toMatchObject({
        values: [],
        offsetEnd: 4,
      })
    }))

  test("makes a successor with another id wait for a dead producer's offsets", () =>
    play({}, async (scene) => {
      const producer = await scene.producer('a', 'tv2', 2_000)
      await producer.sendOffset('g', FIRST, 10)
      await producer.end('commit')
      await producer.sendOffset('g', FIRST, 20)
      expect(await stableOffset(scene.router, 'g', FIRST)).toBe('unstable')
      await scene.sleep(3_000)
      expect(await stableOffset(scene.router, 'g', FIRST)).toBe(10)
    }))
})

describe('a restart', () => {
  test.each(['stop', 'kill'] as const)(
    'by %s keeps open transactions, and reuses no producer id (Redpanda #30003, #14971)',
    (how) =>
      play({}, async (scene) => {
        const producer = await scene.producer('a', 'tv2')
        await producer.send(FIRST, 'x')
        await producer.sendOffset('g', FIRST, 1)
        await scene.restart(how)
        expect(await scene.read(FIRST)).toEqual(['OPEN'])
        // Debezium needs this: a new leader must add no control batch of its own.
        expect(await endOffset(scene.router, FIRST, 'uncommitted')).toBe(1)
        expect(await producer.end('commit')).toBe(0)
        expect(await scene.read(FIRST)).toEqual(['x'])
        expect(await stableOffset(scene.router, 'g', FIRST)).toBe(1)
        const other = await scene.producer('b', 'tv2')
        expect(other.identity.producerId).toBeGreaterThan(producer.identity.producerId)
      }),
  )

  test('after a power cut still has the index file of aborted transactions', () =>
    play({ topicConfigs: { 'segment.ms': '20000' } }, async (scene) => {
      const producer = await scene.producer('a', 'tv2')
      for (let segments = 0; segments < 6; segments++) {
        await producer.send(FIRST, 'aborted')
        // Each pause lets the background flush move the recovery point.
        await scene.sleep(12_000)
        await producer.end('abort')
        await scene.sleep(12_000)
        await scene.restart('powerCut')
        expect(await scene.read(FIRST)).toEqual([])
      }
    }))

  test('drops garbage that a power cut left at the end of that file', () =>
    play({}, async (scene) => {
      const producer = await scene.producer('a', 'tv2')
      await producer.send(FIRST, 'aborted')
      await producer.end('abort')
      await scene.sleep(12_000)
      const { disk } = scene.leaderOf(FIRST).machine.process('tear').io
      const path = `${LOG_DIR}/${TOPIC}-0/${'0'.repeat(20)}.txnindex`
      disk.writeFile(path, Buffer.concat([disk.readFile(path), Buffer.alloc(100, 0xff)]))
      await scene.restart('kill')
      expect(await scene.read(FIRST)).toEqual([])
    }))

  test.for([
    ['flush.before.ack', { 'flush.before.ack': 'true' }, 3],
    ['flush.messages', { 'flush.messages': '1' }, 3],
    ['one replica', {}, 1],
    ['default settings', {}, 3],
    ['one replica that does not flush', { 'flush.before.ack': 'false' }, 1],
  ] as const)(
    'after a power cut of all nodes tears nothing, on a topic with %s',
    ([, settings, replicas]) =>
      play({ nodes: 3, properties: { 'log.flush.before.ack': 'auto' } }, async (scene) => {
        const producer = await scene.producer('a', 'tv2')
        const flushed = { topic: 'flushed', partition: 0 }
        await stableOffset(scene.router, 'g', FIRST)
        await createTopic(scene.router, flushed.topic, 1, settings, replicas)
        await scene.sleep(1_000)
        for (let count = 1; count <= 3; count++) {
          await producer.send(flushed, `${count}`)
          await producer.sendOffset('g', FIRST, count)
          expect(await producer.end('commit')).toBe(0)
          for (const { machine } of scene.cluster.nodes) machine.powerCut(0)
          await scene.restart('powerCut')
          await scene.sleep(20_000)
          expect(await scene.read(flushed)).toEqual(['1', '2', '3'].slice(0, count))
          expect(await stableOffset(scene.router, 'g', FIRST)).toBe(count)
        }
      }),
  )
})

describe('administration', () => {
  test('turns the flushes of running partitions off with false on both internal topics, and on again', () =>
    play({ nodes: 3 }, async (scene) => {
      const producer = await scene.producer('a', 'tv2')
      await stableOffset(scene.router, 'g', FIRST)
      await producer.send(FIRST, 'first')
      for (const [topic, value, unflushed] of [
        ['__transaction_state', 'false', 0],
        ['__consumer_offsets', 'false', 1],
        ['__transaction_state', 'auto', 0],
      ] as const) {
        await setConfig(scene.router, topic, 'flush.before.ack', value)
        await scene.sleep(1_000)
        expect(await producer.send(FIRST, value)).toBe(0)
        for (const { running } of scene.cluster.nodes) {
          const log = running?.parts.logs.get(TOPIC, 0)?.openedLog
          expect(log && log.logEnd - log.durableEnd).toBe(unflushed)
        }
      }
    }))

  test('raises transaction.version in the middle of a transaction', () =>
    play({}, async (scene) => {
      const level = async () => {
        const client = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
        const { finalizedFeatures } = await scene.ask(
          kafka.ApiVersionsRequest,
          kafka.ApiVersionsResponse,
          client,
        )
        return finalizedFeatures.find(({ name }) => name === 'transaction.version')?.maxVersionLevel
      }
      const producer = await scene.producer('a', 'tv1')
      await producer.send(FIRST, 'before')
      expect(await level()).toBeUndefined()
      await upgradeToTv2(scene.router)
      expect(await level()).toBe(2)
      await producer.end('commit')
      producer.protocol = 'tv2'
      await producer.init()
      await producer.send(FIRST, 'after')
      await producer.end('commit')
      expect(await scene.read(FIRST)).toEqual(['before', 'after'])
    }))

  test('lists transactions by state, producer, age and pattern, and describes them', () =>
    play({}, async (scene) => {
      const idle = 'a'.repeat(60)
      const { identity } = await scene.producer(idle, 'tv2')
      await (await scene.producer('busy', 'tv2')).send(SECOND, 'x')
      await scene.sleep(1_000)
      const list = async (filters: object) => {
        const answer = await scene.ask(
          kafka.ListTransactionsRequest,
          kafka.ListTransactionsResponse,
          { stateFilters: [], producerIdFilters: [], ...filters },
        )
        const ids = answer.transactionStates.map(({ transactionalId }) => transactionalId)
        return answer.errorCode || [...ids.sort(), ...answer.unknownStateFilters]
      }
      expect(await list({})).toEqual([idle, 'busy'])
      expect(await list({ stateFilters: ['Ongoing', 'Odd'], durationFilter: 500 })).toEqual([
        'busy',
        'Odd',
      ])
      expect(await list({ stateFilters: ['Ongoing'], durationFilter: 5_000 })).toEqual([])
      expect(await list({ producerIdFilters: [identity.producerId] })).toEqual([idle])
      // A backtracking engine would never finish with this pattern.
      expect(await list({ transactionalIdPattern: '(a*)*b.*|a' })).toEqual(['busy'])
      expect(await list({ transactionalIdPattern: 'a)(b' })).toBe(
        errorCodes.INVALID_REGULAR_EXPRESSION,
      )
      for (const [transactionalIdPattern, ids] of Object.entries({
        '[[:alpha:]]+': [idle, 'busy'],
        '\\Qbusy\\E': ['busy'],
        '\\p{L}+': [idle, 'busy'],
        '(?i)BUSY': ['busy'],
        '[0-9a-f]{60}': [idle],
      })) {
        expect(await list({ transactionalIdPattern }), transactionalIdPattern).toEqual(ids)
      }
      await scene.producer('a'.repeat(4_000), 'tv2')
      // A long id is no reason to refuse a long pattern. Too much work on it is.
      expect(await list({ transactionalIdPattern: `busy|${'x'.repeat(100)}` })).toEqual(['busy'])
      expect(await list({ transactionalIdPattern: '(.*){100}' })).toBe(
        errorCodes.INVALID_REGULAR_EXPRESSION,
      )
      expect(await describeTransaction(scene.router, 'busy')).toMatchObject({
        transactionState: 'Ongoing',
        transactionTimeoutMs: 60_000,
        topics: [{ topic: TOPIC, partitions: [1] }],
      })
      expect((await describeTransaction(scene.router, 'other')).errorCode).toBe(
        errorCodes.TRANSACTIONAL_ID_NOT_FOUND,
      )
    }))
})
