/** AppendAtEnd by itself, on a topic that no registry uses. */
import { expect, test } from 'vitest'
import { present, ZERO_UUID } from '#foundation/base'
import { errorName } from '#kafka/protocol'
import { AppendAtEndRequest, AppendAtEndResponse } from '#kafka/protocol/extensions'
import { buildBatch, readRecords, wholeBatches } from '#kafka/records'
import { AppendAtEndClient } from '#broker/partition-leader'
import { createTopic } from '#client/admin'
import { RegistryWorld } from './nodes.fixture.ts'

const ci = { tags: 'ci' }
/** What the registry sends and reads, which is version 0. */
type Request = Parameters<AppendAtEndClient['send']>[0] & { readonly reservingId: number }
type Response = Awaited<ReturnType<AppendAtEndClient['send']>>

const batchOf = (value: string): Buffer => buildBatch([{ key: null, value: Buffer.from(value) }])

/** The values that it has, or the name of its error. */
function textOf({ errorCode, records }: Response): string {
  if (records === null) return errorName(errorCode)
  const all = [...wholeBatches(records)].flatMap((header) => readRecords(records, header))
  return all.map(({ value }) => String(value)).join(' ')
}

class Log extends RegistryWorld {
  /** The first replica leads. */
  static with(replicas: number[], story: (log: Log) => Promise<void>): Promise<void> {
    const log = new Log()
    return log.run(async () => {
      await Promise.all(replicas.map((id) => log.start(id)))
      const configs = { 'flush.before.ack': 'true', 'max.message.bytes': '1000' }
      await createTopic(log.client, { name: 't', assignments: [replicas], configs })
      await log.sleep(500)
      await story(log)
    })
  }

  request(offset: number, value: string | null): Request {
    const { id } = present(this.node(1).running.metadata.image.topics.byName('t'), 'It exists')
    const batch = value === null ? null : batchOf(value)
    return { topicId: id, partitionIndex: 0, offset, lastEpoch: -1, batch, reservingId: -1 }
  }

  async send(
    offset: number,
    value: string | null,
    more: Partial<Request> = {},
    to = this.leaderOf('t'),
  ) {
    const connection = await this.connectTo(to)
    const request = { ...this.request(offset, value), ...more }
    const response = await connection.send(AppendAtEndRequest, AppendAtEndResponse, request)
    connection.close()
    return textOf(response)
  }
}

test('it appends only at the end, and the loser gets the records that have won', () =>
  Log.with([1], async (log) => {
    expect(await log.send(-1, null)).toBe('')
    expect(await log.send(0, 'a')).toBe('a')
    expect(await log.send(0, 'late')).toBe('a')
    const [first, second] = await Promise.all([log.send(1, 'b'), log.send(1, 'c')])
    expect(first).toBe(second)
    expect(await log.send(-1, null)).toBe(`a ${first}`)
  }))

test('it refuses another history, another topic and a bad batch', ci, () =>
  Log.with([1], async (log) => {
    await log.send(0, 'a')
    expect(await log.send(2, 'b')).toBe('OFFSET_OUT_OF_RANGE')
    expect(await log.send(1, 'b', { lastEpoch: 5 })).toBe('OFFSET_OUT_OF_RANGE')
    expect(await log.send(1, 'b', { topicId: ZERO_UUID })).toBe('UNKNOWN_TOPIC_ID')
    expect(await log.send(1, 'b'.repeat(2_000))).toBe('MESSAGE_TOO_LARGE')
    expect(await log.send(1, null, { batch: Buffer.from('no batch') })).toBe('INVALID_RECORD')
    expect(await log.read('t')).toEqual(['null a'])
  }),
)

test('a sender on the leader may repeat its batch', ci, () =>
  Log.with([1], async (log) => {
    const { running, process } = log.node(1)
    const node = {
      io: process.io,
      nodeId: 1,
      partitions: present(running.parts.membership.partitions, 'It is a broker'),
      image: () => running.metadata.image,
      brokerSettings: () => expect.unreachable(),
    }
    const client = new AppendAtEndClient(node, () => expect.unreachable())
    await log.send(0, 'a')
    const request = log.request(1, 'b')
    expect(textOf(await client.send(request))).toBe('b')
    expect(request.batch).toEqual(batchOf('b'))
  }),
)

test('a leader answers nothing while a replica that could replace it is silent', ci, () =>
  Log.with([2, 1], async (log) => {
    await log.send(0, 'a')
    expect(await log.send(0, null, {}, 1)).toBe('NOT_LEADER_OR_FOLLOWER')
    log.world.network.partition([log.node(1).machine], [log.node(2).machine])
    const answers = await Promise.all([log.send(0, null), log.send(1, 'b')])
    for (const answer of answers)
      expect(answer).toMatch(/^(NOT_LEADER_OR_FOLLOWER|REQUEST_TIMED_OUT)$/)
  }),
)

test('a loser that reserves the end wins its next try, unless it stays away', ci, () =>
  Log.with([1], async (log) => {
    await log.send(0, 'a')
    expect(await log.send(0, 'slow', { reservingId: 7 })).toBe('a')
    const quick = log.send(1, 'quick')
    await log.sleep(100)
    expect(await log.send(1, 'slow', { reservingId: 7 })).toBe('slow')
    expect(await quick).toBe('slow')

    await log.send(0, 'never again', { reservingId: 7 })
    expect(await log.send(2, 'quick')).toBe('quick')
  }),
)
