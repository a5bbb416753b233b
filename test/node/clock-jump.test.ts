/**
 * A wall clock that is set ahead by mistake makes the coordinators forget nothing.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  InitProducerIdRequest,
  InitProducerIdResponse,
} from '#kafka/protocol'
import { ClusterClient } from '#client'
import { committedOffsets, createTopic } from '#client/admin'
import { commitOffsets, outsider } from '#client/offsets'
import { sourceOf, TestWorld } from '../harness/test-world.ts'

const MINUTE_MS = 60_000

test('offsets and transactional ids outlast a jump of the clock, and expire by running time', () => {
  const world = new TestWorld()
  return world.run(async () => {
    await world.node(1).launch(
      sourceOf({
        listeners: 'PLAINTEXT://m1:9092',
        'offsets.topic.num.partitions': '1',
        'transaction.state.log.num.partitions': '1',
        'offsets.retention.minutes': '3',
        'transactional.id.expiration.ms': String(3 * MINUTE_MS),
        'offsets.retention.check.interval.ms': '5000',
        'transaction.remove.expired.transaction.cleanup.interval.ms': '5000',
      }),
    )
    const io = { ...world.io, fetchJson: () => Promise.reject(new Error('There is no HTTP')) }
    const client = new ClusterClient(io, [{ host: 'm1', port: 9092 }], 30_000, 'test')
    const node = await world.connectTo(1)
    await createTopic(client, { name: 't' })
    await committedOffsets(client, 'g', null)
    await commitOffsets(node, outsider('g'), [{ topic: 't', partition: 0, offset: 0 }])
    const key = { keyType: 1, coordinatorKeys: ['id'] }
    await node.send(FindCoordinatorRequest, FindCoordinatorResponse, key)
    await world.sleep(1_000)
    const init = { transactionalId: 'id', transactionTimeoutMs: MINUTE_MS }
    await node.send(InitProducerIdRequest, InitProducerIdResponse, init)
    const expiries = () => world.log.flatMap((line) => /\S+\.expired/.exec(line) ?? []).sort()

    world.node(1).machine.jumpWall(365 * 24 * 60 * MINUTE_MS)
    await world.sleep(MINUTE_MS)
    expect(expiries()).toEqual([])
    await world.sleep(3 * MINUTE_MS)
    expect(expiries()).toEqual(['group.offsets.expired', 'transaction.ids.expired'])
  })
})
