/** Readers and writers of a topic that gets more partitions under them, in simulated time. */
import { expect, test } from 'vitest'
import { addPartitions, createTopic } from '#client/admin'
import * as consumer from '#client/consumer'
import { END, listOffsets } from '#client/offsets'
import { Producer } from '#client/producer'
import type { FetchLoopOptions } from '../../../src/client/consumer/fetch-loop.ts'
import { inWorld } from '../../queue/queue-world.fixture.ts'
import type { QueueWorld } from '../../queue/queue-world.fixture.ts'

const KINDS = ['no group', 'classic', 'consumer', 'share'] as const
const PRODUCER = {
  acks: -1,
  codec: 'uncompressed',
  compressionLevel: null,
  idempotence: 'auto',
} as const

/** Begins at the end, which must not skip the first records of a new partition. */
function read(world: QueueWorld, kind: (typeof KINDS)[number], numbers: number[] | null = null) {
  const [client, values, stop] = [world.client(), [] as string[], new AbortController()]
  const options = {
    isolation: 'read_committed',
    signal: stop.signal,
    take: async ({ records }) => (values.push(...records.map(({ value }) => String(value))), null),
    warn: () => {},
    onWait: (waits) => {
      if (waits.some(({ cause }) => cause === 'no leader')) values.push('no leader')
    },
  } satisfies FetchLoopOptions
  const inGroup = {
    ...options,
    groupId: 'g',
    topics: ['t'],
    from: { kind: 'end' },
    stopsAtEnd: false,
  } as const
  const run = async (): Promise<void> => {
    if (kind === 'classic') return consumer.consumeAsGroup(client, inGroup)
    if (kind === 'consumer') return consumer.consumeAsMember(client, inGroup)
    if (kind === 'share') {
      return consumer.consumeAsQueue(client, {
        ...inGroup,
        take: async ({ records }) =>
          records.map(({ value }) => (values.push(String(value)), 'accept')),
      })
    }
    const found = await consumer.withTopicIds(client, [{ topic: 't', partition: 0 }])
    const plans = found.map((it) => ({ ...it, from: 0, to: null }))
    const following = consumer.followingTopics(client, numbers, options)
    return new consumer.FetchLoop(client, plans, { ...options, ...following }).run()
  }
  const ended = run()
  return () => (stop.abort(), ended.then(() => values.sort()))
}

/** Writes its number to each of three partitions, and waits for half a minute. */
async function grow(world: QueueWorld): Promise<void> {
  await addPartitions(world.client(), [{ name: 't', count: 3 }])
  await world.sleep(100)
  const producer = await Producer.open(world.client(), 't', PRODUCER)
  for (const partition of [0, 1, 2])
    producer.add({ key: null, value: Buffer.from(String(partition)), headers: [], partition })
  await producer.flush()
  await world.sleep(29_000)
}

test.for(
  KINDS.slice(0, 3).flatMap(
    (kind) =>
      [
        [kind, 15_000],
        [kind, 25_000],
      ] as const,
  ),
)(
  'a reader (%s) gets all records of partitions that are added after %i ms, within half a minute',
  ([kind, afterMs]) =>
    inWorld(async (world) => {
      await createTopic(world.client(), { name: 't', partitions: 1 })
      const stop = read(world, kind)
      await world.sleep(afterMs)
      await grow(world)
      expect(await stop()).toEqual(['0', '1', '2'])
    })(),
)

test(
  'a reader of a queue gets the records of new partitions',
  inWorld(async (world) => {
    await createTopic(world.client(), { name: 't', partitions: 1 })
    const stop = read(world, 'share')
    await world.sleep(15_000)
    await grow(world)
    expect(await stop()).toEqual(['0', '1', '2'])
  }),
)

test(
  'a reader that has chosen its partitions keeps to them',
  inWorld(async (world) => {
    await createTopic(world.client(), { name: 't', partitions: 1 })
    const stop = read(world, 'no group', [0])
    await grow(world)
    expect(await stop()).toEqual(['0'])
  }),
)

test(
  "a queue's program adds jobs to new partitions within half a minute",
  inWorld(async (world) => {
    const queue = await world.open('q')
    await queue.add('')
    await addPartitions(world.client(), [{ name: 'q', count: 2 }])
    await world.sleep(29_000)
    await Promise.all([queue.add(''), queue.add('')])
    const ends = await listOffsets(world.client(), [{ topic: 'q', partition: 1 }], END)
    expect([...ends.values()]).toEqual([1])
  }),
)
