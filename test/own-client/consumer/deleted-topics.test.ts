/** Readers and writers of a topic that is deleted under them, in simulated time. */
import { expect, test } from 'vitest'
import { alterConfigs, committedOffsets, createTopics, deleteTopics } from '#client/admin'
import * as consumer from '#client/consumer'
import { Producer } from '#client/producer'
import { findDeletions } from '../../../src/client/consumer/deleted-topics.ts'
import type { FetchLoopOptions } from '../../../src/client/consumer/fetch-loop.ts'
import { inWorld } from '../../queue/queue-world.fixture.ts'
import type { QueueWorld } from '../../queue/queue-world.fixture.ts'

const KINDS = ['no group', 'classic', 'consumer', 'share'] as const
const AGAIN = "topic 't' was deleted, and created again; going on with the new one"

async function create(world: QueueWorld, values: string, name = 't'): Promise<void> {
  await createTopics(world.client(), [{ name }])
  for (const value of values) await world.produce(name, value)
}

const remove = (world: QueueWorld) => deleteTopics(world.client(), [{ name: 't' }])

/** @param held each batch waits for it, as for a full pipe */
function read(world: QueueWorld, kind: (typeof KINDS)[number], held?: Promise<void>, to?: number) {
  const client = world.client()
  const [values, said] = [[] as string[], [] as string[]]
  const stop = new AbortController()
  const options = {
    isolation: 'read_committed',
    signal: stop.signal,
    take: async ({ records }) => {
      values.push(...records.map(({ value }) => String(value)))
      await held
      return null
    },
    warn: (message) => void said.push(message),
    onWait: (waits) => {
      if (waits.some(({ cause }) => cause === 'no leader')) said.push('no leader')
    },
  } satisfies FetchLoopOptions
  const inGroup = {
    ...options,
    groupId: 'g',
    topics: ['t'],
    from: { kind: 'start' },
    stopsAtEnd: false,
  } as const
  const run = async (): Promise<void> => {
    if (kind === 'classic') return consumer.consumeAsGroup(client, inGroup)
    if (kind === 'consumer') return consumer.consumeAsMember(client, inGroup)
    if (kind === 'share') {
      const changes = [{ name: 'share.auto.offset.reset', value: 'earliest' }]
      await alterConfigs(client, { kind: 'group', name: 'g' }, changes, false)
      return consumer.consumeAsQueue(client, {
        ...inGroup,
        take: async ({ records }) => {
          values.push(...records.map(({ value }) => String(value)))
          return records.map(() => 'accept')
        },
      })
    }
    const found = await consumer.withTopicIds(client, [{ topic: 't', partition: 0 }])
    const plans = found.map((it) => ({ ...it, from: 0, to: to ?? null }))
    const following = to ? {} : consumer.followingTopics(client, null, options)
    return new consumer.FetchLoop(client, plans, { ...options, ...following }).run()
  }
  const ended = run().then(
    () => 'ended',
    (error: Error) => error.message,
  )
  return { values, said, stop, ended }
}

test.for(KINDS)(
  'a reader (%s) says that its topic was deleted, and reads all of a new one',
  (kind) =>
    inWorld(async (world) => {
      await create(world, 'ab')
      const { values, said, stop, ended } = read(world, kind)
      await world.sleep(15_000)
      await remove(world)
      await world.sleep(15_000)
      expect(said).toEqual([expect.stringMatching(/^topic 't' was deleted; /)])
      await create(world, 'cde')
      await world.sleep(20_000)
      stop.abort()
      expect([await ended, values.join(''), said.slice(1)]).toEqual(['ended', 'abcde', [AGAIN]])
    })(),
)

test.for(KINDS.slice(0, 3))(
  'a reader (%s) that misses the deletion neither skips nor commits records of the new topic',
  (kind) =>
    inWorld(async (world) => {
      await create(world, 'ab')
      const held = Promise.withResolvers<void>()
      const { values, said, stop, ended } = read(world, kind, held.promise)
      await world.until(() => values.length > 0)
      await remove(world)
      await create(world, 'cde')
      held.resolve()
      await world.sleep(20_000)
      stop.abort()
      expect([await ended, values.join(''), said.at(-1)]).toEqual(['ended', 'abcde', AGAIN])
      if (kind !== 'no group')
        expect(await committedOffsets(world.client(), 'g', null)).toMatchObject([{ offset: 3 }])
    })(),
)

test(
  'a reader of a range fails soon, one without an end after a minute, and a signal ends the wait',
  inWorld(async (world) => {
    await create(world, 'a')
    const range = read(world, 'no group', undefined, 5)
    const [endless, stopped] = [read(world, 'no group'), read(world, 'no group')]
    await world.sleep(1_000)
    await remove(world)
    const failure = "Cannot read topic 't': It was deleted. (UNKNOWN_TOPIC_OR_PARTITION)"
    expect([await range.ended, range.said]).toEqual([failure, []])
    await world.sleep(5_000)
    stopped.stop.abort()
    expect([await stopped.ended, await endless.ended]).toEqual(['ended', failure])
  }),
)

test(
  'a producer says that its topic was deleted, and goes on with a new one',
  inWorld(async (world) => {
    await create(world, '')
    const said: string[] = []
    const producer = await Producer.open(world.client(), 't', {
      acks: -1,
      codec: 'uncompressed',
      compressionLevel: null,
      idempotence: 'auto',
      warn: (message) => void said.push(message),
    })
    const send = (): Promise<void> => {
      producer.add({ key: null, value: Buffer.from('a'), headers: [] })
      return producer.flush()
    }
    await send()
    await remove(world)
    const sent = send()
    await world.sleep(5_000)
    await create(world, '')
    await sent
    expect(said).toEqual([expect.stringMatching(/^topic 't' was deleted; waiting/), AGAIN])
    expect(await world.countRecords('t')).toBe(1)
  }),
)

test(
  'a topic that the broker did not know at first has not been deleted',
  inWorld(async (world) => {
    const client = world.client()
    const found = await consumer.withTopicIds(client, [{ topic: 't', partition: 0 }])
    await create(world, 'a')
    expect(await findDeletions(client, found)).toEqual([])
  }),
)
