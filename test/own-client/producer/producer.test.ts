import { expect, it } from 'vitest'
import { failureOf, inWorld } from '../../queue/queue-world.fixture.ts'
import { addPartitions } from '../../../src/client/admin/topics.ts'
import { Producer } from '../../../src/client/producer/producer.ts'

const OPTIONS = {
  acks: -1,
  codec: 'uncompressed',
  compressionLevel: null,
  idempotence: 'auto',
} as const

it(
  'writes to new partitions within half a minute',
  inWorld(async (world) => {
    const client = world.client()
    const acked: number[] = []
    const onAcked = (partition: number): void => void acked.push(partition)
    const producer = await Producer.open(client, 't', { ...OPTIONS, onAcked })
    const record = { key: null, value: null, headers: [], partition: 2 }
    await addPartitions(client, [{ name: 't', count: 3 }])
    await world.sleep(1_000)
    expect(() => producer.add(record)).toThrow(/partition 2 of 't': it has 1/)
    await world.sleep(28_000)
    await producer.findNewPartitions()
    producer.add(record)
    await producer.flush()
    expect([producer.partitionCount, acked]).toEqual([3, [2]])
  }),
)

it(
  'lets the broker create no topic if it must not',
  inWorld(async (world) => {
    const opening = Producer.open(world.client(), 't', { ...OPTIONS, mayCreateTopic: false })
    expect((await failureOf(opening))?.code).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  }),
)
