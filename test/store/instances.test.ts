/** Instances of a replicated store compare their states at each snapshot. */
import { afterEach, expect, test, vi } from 'vitest'
import { dataOf } from '#libraries/state-machine'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { Snapshots } from '../../src/libraries/replicated-log/storage/snapshots.ts'
import { add, answerOf, replicated } from './store-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

/** Answers a snapshot as if another instance had stored an edited one at the same offset. */
function answerIfOtherHas(text: string, replacement: string, expected: unknown) {
  return replicated(async ({ open }) => {
    const store = await open()
    await store.transact(add('ann', 100), { id: 'first', request: null })
    await store.transact(add('bob', 200))
    vi.spyOn(Snapshots.prototype, 'save').mockImplementation(
      async ({ offset, data }, readOther) => {
        let own = ''
        for await (const chunk of data.chunks()) own += chunk.toString('latin1')
        expect(own).toContain(text)
        return readOther({
          offset,
          ...dataOf(Buffer.from(own.replace(text, replacement), 'latin1')),
        })
      },
    )
    expect(await answerOf(store.snapshot())).toBe(expected)
  })
}

test(
  'an instance stops if the stored snapshot has another value in a row',
  answerIfOtherHas('"200"', '"900"', 'DIVERGED'),
)

test(
  'an instance stops if the stored snapshot has another answer for an id',
  answerIfOtherHas('100"]}', '900"]}', 'DIVERGED'),
)

test(
  'an instance goes on if the stored snapshot has the same rows in other chunks',
  answerIfOtherHas(
    '"ann","bob"],"values":["100","200"]',
    '"ann"],"values":["100"]}\n{"table":"cents","keys":["bob"],"values":["200"]',
    undefined,
  ),
)

test(
  'a replicated store keeps no large snapshot after its rows are deleted',
  replicated(async ({ open, world }) => {
    const store = await open({ snapshotBytes: 16 * 1024 })
    const keys = Array.from({ length: 32 }, (_, index) => String(index))
    for (const key of keys) await store.transact((tx) => tx.set('things', key, 'x'.repeat(8192)))
    await store.snapshot()
    await store.transact((tx) => keys.forEach((key) => tx.delete('things', key)))
    await store.close()
    const { snapshots, records } = await openStorage(world.client(), 'log', {})
    expect((await snapshots.list()).map(({ sizeBytes }) => sizeBytes < 1024)).toEqual([true, true])
    expect(records.start).toBeGreaterThan(keys.length)
  }),
)
