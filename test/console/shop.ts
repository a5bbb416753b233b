/** Orders in Avro as a shop would write them, for the checks and the measurement of searching. */
import type { ClusterClient, ProducedRecord } from '#client'
import { writeFrame } from '#client/decoding'
import { Producer } from '#client/producer'
import { avroCodec } from '../../src/client/decoding/codecs/avro.ts'

const SCHEMA_ID = 35
const STATES = ['NEW', 'PAID', 'SHIPPED']
const CITIES = ['Graz', 'Lyon', 'Porto', 'Malmö', 'Gdańsk']
const DAY_MS = 86_400_000

const record = (name: string, fields: Record<string, unknown>): object => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
})
const ORDER = {
  namespace: 'com.shop',
  ...record('Order', {
    id: 'long',
    placed: { type: 'long', logicalType: 'timestamp-millis' },
    state: { type: 'enum', name: 'State', symbols: STATES },
    customer: ['null', record('Customer', { id: 'string', city: 'string' })],
    lines: { type: 'array', items: record('Line', { sku: 'string', count: 'int' }) },
    total: 'double',
    note: ['null', 'string'],
  }),
}
const ENTRY = {
  subject: 'shop-orders-value',
  version: 1,
  id: SCHEMA_ID,
  schema: JSON.stringify(ORDER),
}

/** What a registry answers about the orders' schema, by path. */
export const SHOP_ROUTES = {
  [`/schemas/ids/${SCHEMA_ID}`]: ENTRY,
  [`/subjects/${ENTRY.subject}/versions/1`]: ENTRY,
  [`/subjects/${ENTRY.subject}/versions/latest`]: ENTRY,
}

/**
 * Orders of the last three days, some of them an hour late. Order N has the key `order-N`, the total
 * N + 0.5, and the customer `customer-M`, where M is N modulo a third of `count`: one order a day each.
 */
export function* shopOrders(count: number, nowMs: number): Generator<ProducedRecord> {
  const codec = avroCodec({ type: 'AVRO', text: JSON.stringify(ORDER), references: [] })
  for (let id = 0; id < count; id++) {
    const lateMs = id % 100 === 99 ? 3_600_000 : 0
    const timestampMs = Math.round(nowMs - 3 * DAY_MS * (1 - id / count)) - lateMs
    const json = JSON.stringify({
      id,
      placed: timestampMs,
      state: STATES[id % STATES.length],
      customer: { id: `customer-${id % Math.ceil(count / 3)}`, city: CITIES[id % CITIES.length] },
      lines: [1, 2, 3].slice(id % 3).map((it) => ({ sku: `sku-${(id * it) % 997}`, count: it })),
      total: id + 0.5,
      note: id % 10 === 0 ? 'Leave it at the door' : null,
    })
    yield {
      key: Buffer.from(`order-${id}`),
      value: Buffer.from(writeFrame(SCHEMA_ID, codec.encode(json, true))),
      headers: [{ key: 'source', value: Buffer.from(id % 2 === 0 ? 'web' : 'app') }],
      timestampMs,
    }
  }
}

export async function produceAll(
  client: ClusterClient,
  topic: string,
  records: Iterable<ProducedRecord>,
): Promise<void> {
  const producer = await Producer.open(client, topic, {
    acks: -1,
    codec: 'uncompressed',
    compressionLevel: null,
    idempotence: 'auto',
    onAcked: () => {},
  })
  let added = 0
  for (const it of records) {
    producer.add(it)
    // Batches of a few hundred records, as an application's are.
    if (++added % 2_000 === 0) await producer.flush()
  }
  await producer.flush()
}
