/**
 * Followers of a compacted topic that may have missed a tombstone, and copy its log again. The
 * records have old timestamps, so a short restart is enough.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch, readRecords, wholeBatches } from '#kafka/records'
import { cluster } from './nodes.fixture.ts'
import type { TestNode } from './nodes.fixture.ts'

const COMPACTING = {
  'log.cleanup.policy': 'compact',
  'log.cleaner.delete.retention.ms': '2000',
  'log.roll.ms': '1000',
  'log.cleaner.backoff.ms': '500',
  'log.cleaner.min.cleanable.ratio': '0.01',
}
const VALUE = Buffer.alloc(100)
const OLD_KEYS = ['a', 'b', 'c']
const ALL_KEYS = [...OLD_KEYS, 'x', 'y']

function batchOf(key: string, value: Buffer | null): Buffer {
  return buildBatch([{ key: Buffer.from(key), value }], { timestampMs: 1 })
}

/** Each key gets a segment of its own. */
async function put(
  leader: TestNode,
  keys: readonly string[],
  value: Buffer | null = VALUE,
): Promise<void> {
  const topicId = present(leader.running.metadata.image.topics.byName('t'), 'It exists').id
  for (const key of keys) {
    const topicData = [
      { name: 't', topicId, partitionData: [{ index: 0, records: batchOf(key, value) }] },
    ]
    const request = { transactionalId: null, acks: -1, timeoutMs: 10_000, topicData }
    const { responses } = await leader.ask((to) =>
      to.send(ProduceRequest, ProduceResponse, request),
    )
    expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(0)
    await leader.pass(1_100)
  }
}

function keysOn(node: TestNode): string[] {
  const segments = [...node.files('/a/t-0')].filter(([name]) => /\.log(\.swap)?$/.test(name))
  const bytes = Buffer.concat(segments.sort(([a], [b]) => a.localeCompare(b)).map(([, it]) => it))
  const records = [...wholeBatches(bytes)].flatMap((header) => readRecords(bytes, header, 1e6))
  return records.map(({ key }) => String(key))
}

function isrOf(node: TestNode): number {
  return node.running.metadata.image.topics.byName('t')?.partitions[0]?.isr.length ?? 0
}

/** Broker 2 leads. Broker 3 is stopped, and the leader has compacted a record that it lacks. */
async function leaveBehind(replicas: readonly number[]) {
  const nodes = await cluster(['controller', 'broker', 'broker', 'broker'], COMPACTING)
  const [controller, leader, follower, third] = nodes
  await controller.start({}, [leader, follower, third])
  await leader.create('t', [...replicas])
  await put(leader, OLD_KEYS)
  await follower.stop()
  await put(leader, ['x', 'x', 'y'])
  await leader.pass(2_000)
  expect([keysOn(leader), keysOn(follower)]).toEqual([ALL_KEYS, OLD_KEYS])
  return { controller, leader, follower, third }
}

/** Damages the record of the key `b`, and restarts the node, so that it checks what it reads. */
async function rot(node: TestNode): Promise<void> {
  await node.stop()
  node.machine.volume.flipBit(
    '/a/t-0/00000000000000000000.log',
    batchOf('a', VALUE).length + 100,
    0,
  )
  await node.start()
}

test("one of two replicas keeps its records until it has their copy, so they repair the leader's", async () => {
  const { leader, follower } = await leaveBehind([2, 3])
  await rot(leader)
  await follower.start()
  await follower.pass(20_000)
  expect([keysOn(follower), isrOf(leader)]).toEqual([ALL_KEYS, 2])
  expect(leader.log).toContainEqual(expect.stringContaining('log.repaired'))
})

test("one of two replicas has its old records, whenever the leader's disk is lost", async () => {
  const { leader, follower } = await leaveBehind([2, 3])
  await follower.begin()
  while (isrOf(leader) < 2) {
    await follower.pass(1)
    expect(keysOn(follower)).toEqual(expect.arrayContaining(OLD_KEYS))
  }
})

test('one of two replicas drops a value whose tombstone has expired without it', async () => {
  const { leader, follower } = await leaveBehind([2, 3])
  // As if its first copy had been interrupted before the leader removed the key `b`.
  const interrupted = follower.files('/a')
  await follower.start()
  await put(leader, ['b'], null)
  await put(leader, ['y'])
  await leader.pass(5_000)
  expect(keysOn(leader)).not.toContain('b')
  await follower.stop()
  follower.restore('/a', interrupted)
  await follower.start()
  await follower.pass(5_000)
  expect([keysOn(follower), isrOf(leader)]).toEqual([keysOn(leader), 2])
})

test("three replicas outlive the leader's disk right after one has emptied its log", async () => {
  const { leader, follower, third } = await leaveBehind([2, 3, 4])
  await follower.begin()
  while (keysOn(follower).length > 0) await follower.pass(1)
  leader.machine.powerCut()
  await third.pass(20_000)
  expect([isrOf(third), keysOn(third), keysOn(follower)]).toEqual([2, ALL_KEYS, ALL_KEYS])
})

test('a follower that has every committed record keeps its log, although it is out of sync', async () => {
  const { leader, follower, third } = await leaveBehind([2, 3, 4])
  await third.stop()
  for (const node of [follower, third]) await node.begin()
  await leader.pass(5_000)
  const hasEmptied = ({ log }: TestNode) => log.some((line) => line.includes('is copied again'))
  expect([isrOf(leader), hasEmptied(follower), hasEmptied(third)]).toEqual([3, true, false])
})
