/**
 * A topic comes back from an archive into simulated brokers.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { present } from '#foundation/base'
import { offsetCommitRecord } from '#kafka/coordinator-records'
import { updateRecord } from '#kafka/coordinator-records/share-state'
import { transactionRecord } from '#kafka/coordinator-records/transactions'
import * as protocol from '#kafka/protocol'
import { RestoreAppendRequest, RestoreAppendResponse } from '#kafka/protocol/extensions'
import { buildBatch, buildEndTransactionMarker, isAbortMarker, wholeBatches } from '#kafka/records'
import type { BatchOptions } from '#kafka/records'
import {
  alterConfigs,
  committedOffsets,
  createTopic,
  deleteTopics,
  describeConfigs,
} from '#client/admin'
import { END, listOffsets, START } from '#client/offsets'
import { fetchValues } from '../harness/client.ts'
import { OLD_EPOCH, OLD_ID, RestoreScene } from './restore-topic.fixture.ts'
import type { OldTopic } from './restore-topic.fixture.ts'

const { errorCodes, errorName, ProduceRequest, ProduceResponse } = protocol
const ORDERS = { kind: 'topic', name: 'orders' } as const
const FIRST = { topic: 'orders', partition: 0 }
const KEPT = { 'retention.ms': '-1' }
const idOf = (letter: string): string => `${letter.repeat(21)}A`

function batch(baseOffset: number, value: string | Buffer, options: BatchOptions = {}): Buffer {
  const record = { key: Buffer.from(`key ${baseOffset}`), value: Buffer.from(value) }
  return buildBatch([record], { baseOffset, leaderEpoch: 3, timestampMs: 1_000, ...options })
}

function orders(...batches: Buffer[]): OldTopic {
  return { name: 'orders', configs: KEPT, partitions: [{ batches }] }
}

function scenario(name: string, brokerCount: number, run: (scene: RestoreScene) => Promise<void>) {
  test(name, () => {
    const scene = new RestoreScene()
    return scene.run(async () => {
      await scene.begin(brokerCount)
      await run(scene)
      expect(scene.log.filter((line) => line.startsWith('error'))).toEqual([])
    })
  })
}

/** Sends to partition 0 of `orders` on broker 1, and returns the error's name or the offset. */
async function send(scene: RestoreScene, acks: number, records: Buffer | Buffer[]) {
  const { topicId } = await scene.state()
  const topicData = [{ name: '', topicId, partitionData: [{ index: 0, records }] }]
  const node = await scene.client.node(1)
  const answer = await node.send(ProduceRequest, ProduceResponse, {
    acks,
    timeoutMs: 999,
    topicData,
  })
  const { errorCode = -1, baseOffset } = answer.responses[0]?.partitionResponses[0] ?? {}
  return errorCode === 0 ? baseOffset : errorName(errorCode)
}

async function step(scene: RestoreScene, after: number, ...batches: Buffer[]) {
  const { topicId } = await scene.state()
  const node = await scene.client.node(1)
  const { partitions } = await node.send(RestoreAppendRequest, RestoreAppendResponse, {
    timeoutMs: 999,
    topicId,
    partitions: [{ partitionIndex: 0, after, ending: null, batches }],
  })
  const { errorCode = -1, logEnd } = partitions[0] ?? {}
  return errorCode === 0 ? logEnd : errorName(errorCode)
}

async function boundsOf({ client }: RestoreScene, partition: number): Promise<unknown[]> {
  const asked = [{ topic: 'orders', partition }]
  const starts = await listOffsets(client, asked, START)
  const ends = await listOffsets(client, asked, END, 'read_committed')
  return [...starts.values(), ...ends.values()]
}

describe('the records', () => {
  scenario('come back around damage, if that is asked for', 2, async (scene) => {
    const inTxn = { producerId: 5, producerEpoch: 0, baseSequence: 0, transactional: true }
    const values = ['a', 'b', 'c', 'd', 'e'].map((value) => Buffer.alloc(600_000, value))
    const { logs } = await scene.archive(
      orders(...values.map((value, offset) => batch(offset, value, offset === 0 ? inTxn : {}))),
      {
        name: '__consumer_offsets',
        topicId: idOf('o'),
        partitions: [{ batches: [batch(0, 'unreadable')] }],
      },
    )
    const extents = [...logs.values()].flatMap((log) => log.extents)
    for (const index of [1, 4, 5]) scene.flip(present(extents[index], 'It is archived'))
    await expect(scene.restore()).rejects.toMatchObject({ code: 'DAMAGED' })
    // The first run leaves a topic with another hole, which the second must not continue.
    scene.flip(present(extents[2], 'It is archived'))
    await scene.interrupt(0.7, { skipDamaged: true })
    scene.flip(present(extents[2], 'It is archived'))
    await scene.interrupt(0.7, { skipDamaged: true })
    const { missing, isResumed } = await scene.restore({ skipDamaged: true })
    expect(isResumed).toBe(true)
    expect(missing).toMatchObject([
      { topic: '__consumer_offsets' },
      { topic: 'orders', offset: 1, offsetEnd: 2, abortedTransactions: [{ producerId: 5 }] },
      { topic: 'orders', offset: 4, offsetEnd: 5 },
    ])
    expect(await boundsOf(scene, 0)).toEqual([0, 5])
    const bytes = scene.bytesOn(1)
    expect(values.map((value) => bytes.includes(value))).toEqual([true, false, true, true, false])
    expect(scene.bytesOn(2).equals(bytes)).toBe(true)
  })

  scenario('are equal in every byte on each replica, although leaders die', 3, async (scene) => {
    const batches = Array.from({ length: 16 }, (_, index) =>
      batch(3 * index, Buffer.alloc(350_000, index), { leaderEpoch: index >> 1 }),
    )
    // The last replica ends the restore alone.
    const configs = { ...KEPT, 'segment.bytes': '2000000', 'min.insync.replicas': '1' }
    await scene.archive({ ...orders(...batches), configs })
    await scene.interrupt()
    const [first = 0, second = 0, last = 0] = (await scene.state()).partitions[0]?.replicas ?? []
    const doomed = [first, second]
    await scene.restore({
      onProgress(done, total) {
        const leader = doomed[0]
        if (leader === undefined || done < total * (leader === first ? 0.1 : 0.5)) return
        if (leader === first) expect(scene.bytesOn(last).length).toBeLessThan(total)
        scene.node(leader).kill()
        doomed.shift()
      },
    })
    expect((await scene.state()).partitions[0]?.leader).toBe(last)
    for (const id of [first, second]) await scene.start(id)
    while ((await scene.state()).partitions[0]?.isr.length !== 3) await scene.sleep(200)
    for (const id of [1, 2, 3]) expect(scene.bytesOn(id).equals(Buffer.concat(batches))).toBe(true)
    expect((await scene.state()).partitions[0]?.leaderEpoch).toBeGreaterThan(OLD_EPOCH + 1_000)
  })

  scenario(
    'keep starts, holes and ends, whatever the limits are, also after a crash',
    1,
    async (scene) => {
      const far = 5_000_000_000
      const holed = [
        batch(far, 'x'.repeat(500)),
        batch(far + 9, 'b', { logAppendTimeMs: 7, codec: 'gzip' }),
      ]
      const configs = {
        'cleanup.policy': 'compact',
        'max.message.bytes': '100',
        'message.timestamp.before.max.ms': '1',
        'leader.replication.throttled.replicas': '0:4',
      }
      const partitions = [
        { batches: holed, start: far + 1, end: far + 20 },
        { batches: [], start: 42 },
        { batches: [] },
      ]
      await scene.archive({ name: 'orders', configs, partitions })
      await scene.restore()
      expect(scene.warnings).toEqual([expect.stringMatching(/had 3 replicas. It gets 1,/)])
      scene.node(1).kill()
      await scene.start(1)
      const bounds = [await boundsOf(scene, 0), await boundsOf(scene, 1), await boundsOf(scene, 2)]
      expect(bounds).toEqual([
        [far + 1, far + 20],
        [42, 42],
        [0, 0],
      ])
      expect(scene.bytesOn(1).subarray(0, -61)).toEqual(Buffer.concat(holed))
      const own = (await describeConfigs(scene.client, ORDERS)).filter(
        (it) => it.source === 'topic',
      )
      expect(own.map(({ name }) => name)).toEqual(Object.keys(configs).slice(0, 3))
    },
  )

  scenario(
    'end open transactions as the point has decided, and let producers go on',
    1,
    async (scene) => {
      const by = (producerId: number) => ({ producerId, producerEpoch: 2, baseSequence: 0 })
      const open = [21, 20].map((id, offset) =>
        batch(offset, 'v', { ...by(id), transactional: true }),
      )
      const states = (['Ongoing', 'PrepareCommit'] as const).map((state, offset) => {
        const times = { timeoutMs: 1, startMs: 1, updateMs: 1, version: 0 }
        const ids = { ...by(20 + offset), previousProducerId: -1, nextProducerId: -1 }
        const record = transactionRecord(state, { ...ids, ...times, state, partitions: [FIRST] }, 2)
        return buildBatch([record], { baseOffset: offset, leaderEpoch: 0 })
      })
      await scene.archive(orders(...open, batch(2, 'v', by(22))), {
        name: '__transaction_state',
        topicId: idOf('T'),
        partitions: [{ batches: states }],
      })
      await scene.interrupt(1)
      expect(await scene.restore()).toMatchObject({ markerCount: 2 })
      const bytes = scene.bytesOn(1)
      const markers = [...wholeBatches(bytes)].slice(3)
      expect(markers.map((it) => [it.producerId, isAbortMarker(bytes, it)])).toEqual([
        [20, true],
        [21, false],
      ])
      expect(await boundsOf(scene, 0)).toEqual([0, 5])
      // Its batches 1 to 8 came after the point.
      expect(await send(scene, -1, batch(0, 'later', { ...by(22), baseSequence: 9 }))).toBe(5)
    },
  )

  scenario('old records get one full period from the restore', 1, async (scene) => {
    const old = batch(0, 'old', { timestampMs: 1 })
    await scene.archive({ ...orders(old), configs: { 'retention.ms': '30000' } })
    await scene.restore()
    await scene.sleep(10_000)
    expect(await boundsOf(scene, 0)).toEqual([0, 1])
    await scene.sleep(25_000)
    expect(await boundsOf(scene, 0)).toEqual([1, 1])
  })

  scenario('retention can be suspended', 1, async (scene) => {
    await scene.archive({ ...orders(batch(0, 'old')), configs: { 'retention.ms': '1000' } })
    await scene.interrupt(1)
    await scene.sleep(3_000)
    await scene.restore({ suspendRetention: true })
    await scene.sleep(3_000)
    expect(await boundsOf(scene, 0)).toEqual([0, 1])
  })
})

describe('clients', () => {
  scenario(
    'see nothing until records and offsets are back, even in a live group',
    1,
    async (scene) => {
      const { client } = scene
      const commit = (baseOffset: number, offset: number, options: BatchOptions = {}) => {
        const times = { commitTimestampMs: 1, expireTimestampMs: -1 }
        const committed = { offset, leaderEpoch: 3, metadata: 'm', topicId: OLD_ID, ...times }
        const record = offsetCommitRecord('billing', 'orders', 0, committed)
        return buildBatch([record], { baseOffset, leaderEpoch: 0, ...options })
      }
      const producer = { producerId: 5, producerEpoch: 0 }
      const abort = { ...producer, commit: false, coordinatorEpoch: 0 }
      const batches = [
        commit(0, 1),
        commit(1, 2, { ...producer, baseSequence: 0, transactional: true }),
        buildEndTransactionMarker(abort, { baseOffset: 2, leaderEpoch: 0, timestampMs: 1 }),
      ]
      const offsets = { name: '__consumer_offsets', topicId: idOf('O'), partitions: [{ batches }] }
      await scene.archive(orders(batch(0, 'a'), batch(1, 'b', { leaderEpoch: 5 })), offsets)
      await committedOffsets(client, 'billing', null)
      const node = await client.node(1)
      const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
      const join = {
        groupId: 'billing',
        sessionTimeoutMs: 60_000,
        rebalanceTimeoutMs: 60_000,
        memberId: '',
        protocolType: 'other',
        protocols,
      }
      const joined = await node.send(protocol.JoinGroupRequest, protocol.JoinGroupResponse, join, {
        version: 3,
      })
      expect(joined.errorCode).toBe(0)
      const epochEnd = async (leaderEpoch: number) => {
        const topics = [{ topic: 'orders', partitions: [{ partition: 0, leaderEpoch }] }]
        const { OffsetForLeaderEpochRequest: request, OffsetForLeaderEpochResponse: response } =
          protocol
        return (await node.send(request, response, { topics })).topics[0]?.partitions[0]
      }

      await scene.interrupt(1)
      expect((await client.metadata(['orders'], true)).topics).toMatchObject([
        { errorCode: errorCodes.LEADER_NOT_AVAILABLE, partitions: [] },
      ])
      expect((await client.metadata(null)).topics.map(({ name }) => name)).not.toContain('orders')
      expect(await send(scene, -1, batch(0, 'early'))).toBe('NOT_LEADER_OR_FOLLOWER')
      await expect(fetchValues(node, await scene.state())).rejects.toThrow('NOT_LEADER_OR_FOLLOWER')
      expect(await epochEnd(5)).toMatchObject({ errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER })
      const deleted = await node.send(
        protocol.DeleteRecordsRequest,
        protocol.DeleteRecordsResponse,
        {
          topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }],
          timeoutMs: 999,
        },
      )
      expect(deleted.topics[0]?.partitions[0]?.errorCode).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)

      expect(await scene.restore()).toMatchObject({ groups: ['billing'] })
      expect(await committedOffsets(client, 'billing', null)).toEqual([
        { ...FIRST, offset: 1, metadata: 'm' },
      ])
      expect((await fetchValues(node, await scene.state())).values).toEqual(['a', 'b'])
      // A consumer that has kept its position checks it so, and would reset it without an answer.
      expect(await epochEnd(3)).toMatchObject({ leaderEpoch: 3, endOffset: 1 })
      expect(await epochEnd(OLD_EPOCH + 2)).toMatchObject({ leaderEpoch: 5, endOffset: 2 })
    },
  )

  scenario('of a deleted queue stay so, and a warning says where they stood', 1, async (scene) => {
    const batches = [OLD_ID, idOf('X')].map((topicId, baseOffset) => {
      const update = {
        snapshotEpoch: 0,
        leaderEpoch: OLD_EPOCH,
        deliveryCompleteCount: 0,
        stateBatches: [],
      }
      const key = { groupId: 'jobs', topicId, partition: 0 }
      const record = updateRecord(key, { ...update, startOffset: 1 + baseOffset })
      return buildBatch([record], { baseOffset, leaderEpoch: 0 })
    })
    const states = { name: '__share_group_state', topicId: idOf('S'), partitions: [{ batches }] }
    await scene.archive(orders(batch(0, 'a')), states)
    await scene.restore({ dryRun: true })
    expect(scene.warnings.at(-1)).toMatch(/share group 'jobs' .* partition 0 at 1:/)
    await expect(scene.state()).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION')
  })
})

describe('the point', () => {
  scenario('trap: deleting a topic deletes its backup, or a new one hides it', 1, async (scene) => {
    const old = batch(0, 'old')
    const last = await scene.archive(orders(old))
    const without = await scene.archive()
    const { topicId } = await createTopic(scene.client, { name: 'orders' })
    await scene.archive({ ...orders(batch(0, 'new')), topicId })
    await expect(scene.restore()).rejects.toThrow(
      new RegExp(`a new topic has its name.* --as NEW_NAME.* --point ${last.id}$`),
    )
    const { sequel } = await scene.restore({ as: 'orders-before' })
    expect(sequel).toEqual({ kind: 'deleted', nextMs: without.timeMs, isNextExact: true })
    expect(scene.bytesOn(1, 'orders-before-0')).toEqual(old)

    await deleteTopics(scene.client, [{ topicId }])
    await scene.sleep(100)
    await scene.restore({ dryRun: true })
    expect(scene.warnings).toContainEqual(
      expect.stringMatching(`earlier topic.* --point ${last.id}`),
    )
    await scene.restore({ timeMs: without.timeMs })
    expect(scene.bytesOn(1)).toEqual(old)
    await expect(scene.restore({ topic: 'none' })).rejects.toMatchObject({ code: 'NOT_IN_BACKUP' })
    await expect(scene.restore({ topic: 'ordres' })).rejects.toThrow("Did you mean topic 'orders'?")
    const internal = scene.restore({ as: '__consumer_offsets' })
    await expect(internal).rejects.toMatchObject({ code: 'INTERNAL_TOPIC' })
  })

  scenario('stays the same when a restore is run again, or twice at once', 1, async (scene) => {
    const batches = [batch(0, 'a'), batch(1, 'b')]
    const first = await scene.archive(orders(...batches))
    await scene.interrupt()
    const newer = await scene.archive(orders(...batches, batch(2, 'c')))
    await expect(scene.restore({ pointId: newer.id })).rejects.toThrow(
      `restored from point ${first.id}`,
    )
    const both = await Promise.allSettled([scene.restore(), scene.restore({}, scene.newClient())])
    expect(both).toContainEqual({
      status: 'fulfilled',
      value: expect.objectContaining({ isResumed: true }),
    })
    expect(scene.bytesOn(1)).toEqual(Buffer.concat(batches))
  })
})

describe('the privileged append', () => {
  scenario(
    'takes each batch once, in order, sound, and only for a marked topic',
    1,
    async (scene) => {
      const [a, b] = [batch(0, 'a'), batch(5, 'b')]
      await scene.archive(orders(a, b))
      await scene.interrupt()
      expect(await step(scene, 1, b)).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
      expect([
        await step(scene, 0, a),
        await step(scene, 0, a, b),
        await step(scene, 0, a),
      ]).toEqual([1, 6, 6])
      const bad = [
        [batch(6, 'c').fill(1, 70)],
        [batch(6, 'c').subarray(0, -1)],
        [batch(8, 'c'), batch(7, 'd')],
        [batch(6, 'c', { leaderEpoch: 2 })],
        [batch(6, 'c', { leaderEpoch: 5_000 })],
      ]
      for (const batches of bad) expect(await step(scene, 6, ...batches)).toBe('INVALID_RECORD')
      await scene.restore()
      expect(await step(scene, 6, batch(6, 'c'))).toBe('POLICY_VIOLATION')
      const mark = [{ name: 'highwater.restoring', value: 'orders/p/9' }]
      await expect(alterConfigs(scene.client, ORDERS, mark, false)).rejects.toThrow(
        'only a new topic',
      )
      expect(scene.bytesOn(1)).toEqual(Buffer.concat([a, b]))
    },
  )

  scenario('is hidden from consumers at followers too', 2, async (scene) => {
    await scene.archive(orders(batch(0, 'a')))
    await scene.interrupt(1)
    for (const id of [1, 2]) {
      const fetched = fetchValues(await scene.client.node(id), await scene.state())
      await expect(fetched).rejects.toThrow('NOT_LEADER_OR_FOLLOWER')
    }
  })
})

scenario('names the gaps of its point, and needs no later one to be whole', 1, async (scene) => {
  scene.gaps = [{ log: `orders/${OLD_ID}/0`, offset: 1, offsetEnd: 4, noticedMs: 0 }]
  const { id } = await scene.archive(orders(batch(4, 'a')))
  await scene.archive()
  const { disk } = scene.io
  const changes = `/backup/${disk.list('/backup')[0]?.name}/changes`
  disk.writeFile(`${changes}/${disk.list(changes)[0]?.name}`, Buffer.from('damaged'))
  expect((await scene.restore({ pointId: id })).sequel.kind).toBe('unknown')
  expect(scene.warnings.join()).toContain('offsets 1 to 3 of partition 0')
})

describe('several topics', () => {
  const old = (name: string, letter: string, count = 1): OldTopic => {
    const batches = Array.from({ length: count }, (_, offset) => batch(offset, name))
    return { ...orders(...batches), name, topicId: idOf(letter) }
  }
  const visible = async ({ client }: RestoreScene) =>
    (await client.metadata(null)).topics.map(({ name }) => String(name)).sort()

  scenario('come back together from one point, also after an interruption', 1, async (scene) => {
    const point = await scene.archive(old('a', 'B'), old('b', 'C'))
    await scene.archive(old('b', 'C', 2))
    await scene.archive(old('a', 'D', 2))
    const interrupted = scene.restoreAll(['a', 'b'], {
      onStart({ name }) {
        if (name === 'b') throw new Error('Interrupted')
      },
    })
    await expect(interrupted).rejects.toThrow('Interrupted')
    expect(await visible(scene)).toEqual([])
    await scene.archive(old('a', 'D', 3), old('b', 'E', 3))
    const restored = await scene.restoreAll(['b', 'a'])
    expect(restored.map(({ plan }) => plan.point.id)).toEqual([point.id, point.id])
    expect(await visible(scene)).toEqual(['a', 'b'])
    for (const name of ['a', 'b']) expect(scene.bytesOn(1, `${name}-0`)).toEqual(batch(0, name))
  })

  scenario('are all refused if one is', 1, async (scene) => {
    await scene.archive(old('early', 'D'))
    const { id: pointId } = await scene.archive(old('a', 'B'), old('b', 'C'))
    await createTopic(scene.client, { name: 'b' })
    await scene.sleep(100)
    await expect(scene.restoreAll(['a', 'b'])).rejects.toMatchObject({ code: 'TOPIC_EXISTS' })
    await expect(scene.restoreAll(['a', 'early'])).rejects.toThrow("together with 'early'")
    await expect(scene.restoreAll(['a', 'early'], { pointId })).rejects.toThrow('does not have it')
    await expect(scene.restoreAll(['a', 'typo'])).rejects.toThrow(/'typo'.*no point/)
    await expect(scene.state('a')).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION' })
  })

  scenario('of a queue come back only together, or under another name', 1, async (scene) => {
    const parts = ['q', 'q.delayed', 'q.queue-state', 'q.queue-state.meta']
    await scene.archive(...[...parts, 'dlq.q'].map((name, i) => old(name, 'BCDEF'.charAt(i))))
    for (const topic of parts) {
      await expect(scene.restoreAll([topic])).rejects.toMatchObject({
        code: 'PART_OF_QUEUE',
        message: expect.stringContaining('--queue q'),
      })
      await expect(scene.state(topic)).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION')
    }
    await scene.restoreAll(['q'], { as: 'copy' })
    await scene.restoreAll(['dlq.q'])
  })
})

test('records and offsets outlive a power cut right after the restore', () => {
  const scene = new RestoreScene()
  scene.settings = { 'offsets.topic.replication.factor': '3', 'log.flush.before.ack': 'false' }
  const flushing = () =>
    [...(scene.node(1).running.parts.membership.partitions?.openPartitions() ?? [])].filter(
      ({ log }) => log.config.flushBeforeAck,
    )
  return scene.run(async () => {
    await scene.begin(3)
    await committedOffsets(scene.client, 'billing', null)
    const times = { commitTimestampMs: 1, expireTimestampMs: -1 }
    const committed = { offset: 1, leaderEpoch: -1, metadata: '', topicId: OLD_ID, ...times }
    const record = offsetCommitRecord('billing', 'orders', 0, committed)
    const batches = [buildBatch([record], { leaderEpoch: 0 })]
    const offsets = { name: '__consumer_offsets', topicId: idOf('O'), partitions: [{ batches }] }
    await scene.archive(orders(batch(0, 'a'), batch(1, 'b')), offsets)
    await scene.restore()
    await scene.until(() => flushing().length === 0)
    await scene.cutPower()
    const client = scene.newClient()
    expect([...(await listOffsets(client, [FIRST], END)).values()]).toEqual([2])
    expect(await committedOffsets(client, 'billing', null)).toMatchObject([{ offset: 1 }])
  })
})
