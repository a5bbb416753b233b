/** The limits of a job's history. `rows-suite.fixture.ts` has its entries. */
import { expect, it } from 'vitest'
import { Producer } from '#client/producer'
import { QueueAdmin } from '../../../src/libraries/queue/admin/queue-admin.ts'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { inWorld } from '../queue-world.fixture.ts'

it(
  "a history omits large results and other producers' records, and lasts as long as the last program has said",
  inWorld(async (world) => {
    const layout = layoutOf('q')
    await world.open('q')
    const admin = new QueueAdmin(world.client(), layout)
    expect((await admin.describeJob('a')).notes).toEqual([expect.stringContaining('no history')])

    const queue = await world.open<number>('q', { keepHistoryMs: 3_600_000 })
    queue.work(({ value }) => 'x'.repeat(value))
    // JSON adds two quotes.
    const [small, large] = [await queue.add(4_094), await queue.add(4_095)]
    await queue.idle()
    const options = { acks: -1, codec: 'gzip', compressionLevel: null, idempotence: 'off' } as const
    const producer = await Producer.open(world.client(), layout.history, options)
    for (let partition = 0; partition < 16; partition++) {
      for (const text of ['no JSON', 'null', '{"outcome":"done"}'])
        producer.add({ key: Buffer.from(small), value: Buffer.from(text), headers: [], partition })
    }
    await producer.flush()
    expect([await queue.history(small), await queue.history(large)]).toMatchObject([
      [{ result: 'x'.repeat(4_094), isResultOmitted: false }],
      [{ result: null, isResultOmitted: true }],
    ])
    expect((await admin.describeJob(large)).notes).toEqual([])

    world.clientMachine.jumpWall(600_000)
    expect(await queue.history(small)).toHaveLength(1)
    await world.open('q', { keepHistoryMs: 300_000 })
    await world.sleep(100)
    expect(await queue.history(small)).toEqual([])
  }),
)
