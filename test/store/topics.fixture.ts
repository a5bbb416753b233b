/** The topics around a replicated store, as other programs write and read them. */
import { createTopic } from '#client/admin'
import { batchesOf, fetchOnce } from '#client/consumer'
import { Producer } from '#client/producer'
import type { Store } from '../../src/libraries/replicated-log/open-store.ts'
import { ERRORS_TABLE } from '../../src/libraries/store/format.ts'
import type { StoredError } from '../../src/libraries/store/format.ts'
import { loadedState } from './rows.fixture.ts'
import type { StoreSetup, Tables, TestStore } from './store-world.fixture.ts'

export async function addTopic({ world }: StoreSetup, name: string, partitions = 1, configs = {}) {
  await createTopic(world.client(), { name, partitions, configs })
  await world.sleep(500)
}

/** Writes each value as a record of its own. */
export async function produce(
  { world }: StoreSetup,
  topic: string,
  values: Iterable<string>,
  partition = 0,
) {
  const client = world.client()
  const options = {
    acks: -1,
    codec: 'uncompressed',
    compressionLevel: null,
    idempotence: 'off',
  } as const
  const producer = await Producer.open(client, topic, options)
  for (const it of values)
    producer.add({ key: null, value: Buffer.from(it), headers: [], partition })
  await producer.flush()
  await client.close()
}

/** What a `read_committed` consumer gets. */
export async function committed({ world }: StoreSetup, topic: string, partition = 0) {
  const client = world.client()
  const node = await client.any()
  const records = []
  for (let position = 0, last = -1; position > last;) {
    last = position
    const { partitions } = await fetchOnce(
      node,
      [{ topic, partition, position }],
      'read_committed',
      undefined,
      0,
    )
    for (const batch of batchesOf(partitions[0]!, position, 1)) {
      records.push(...batch.records)
      position = batch.offsetEnd
    }
  }
  await client.close()
  return records
}

/** The values in the topic 'out', which are JSON strings, in a row. */
export async function published(place: StoreSetup): Promise<string> {
  return (await committed(place, 'out'))
    .map(({ value }) => JSON.parse(String(value)) as string)
    .join('')
}

export function seekOf(store: TestStore): Store<Tables>['seek'] {
  return (...all) => (store as unknown as Store<Tables>).seek(...all)
}

/** The last errors by their subjects, as an operator reads them from the log. */
export async function storedErrors(store: TestStore): Promise<Record<string, string>> {
  const rows = (await loadedState(store)).tables.get(ERRORS_TABLE)?.from('') ?? []
  return Object.fromEntries(
    Array.from(rows, ([key, text]) => [key, (JSON.parse(text) as StoredError).message]),
  )
}
