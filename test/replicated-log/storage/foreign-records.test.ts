/**
 * `NAME.meta` with records that are not the log's own.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { Producer } from '#client/producer'
import { META } from '../../../src/libraries/replicated-log/storage/topics.ts'
import { fill, readTo } from '../history-suite.fixture.ts'
import { LogWorld } from '../log-world.fixture.ts'

test(
  'records of another producer in each partition change neither the state nor the readers',
  LogWorld.with(1, async (world) => {
    const first = await world.openList()
    await fill(first, 'ab')
    await readTo(first, 'reader', 'b')
    await first.close()
    const options = { acks: -1, codec: 'gzip', compressionLevel: null, idempotence: 'off' } as const
    const producer = await Producer.open(world.client(), 'log.meta', options)
    for (const partition of Object.values(META)) {
      for (const text of ['no JSON', '{"id":', '7', '{"offset":"x"}', null]) {
        const value = text === null ? null : Buffer.from(text)
        producer.add({ key: null, value, headers: [], partition })
      }
    }
    await producer.flush()
    const second = await world.openList()
    await fill(second, 'cd')
    await second.close()
    const list = await world.openList()
    expect([list.state.items.join(''), await list.readers(), world.events]).toEqual([
      'abcd',
      [{ name: 'reader', offset: 2, lag: 2, isLost: false }],
      [],
    ])
  }),
)
