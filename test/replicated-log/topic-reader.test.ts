import { expect, test } from 'vitest'
import { allOf, fill, NEXT_VERSION } from './history-suite.fixture.ts'
import { LogWorld } from './log-world.fixture.ts'
import { TopicReader } from '../../src/libraries/replicated-log/topic-reader.ts'

test(
  'a reader tells changes from an upgrade, a late write and what it has read, in any order',
  LogWorld.with(1, async (world) => {
    const old = await world.openList({ keepChangesMs: Infinity })
    await fill(old, 'ab')
    await old.close()
    const list = await world.openList(NEXT_VERSION)
    const log = await world.openLog()
    await log.commit('"late"')
    await list.commit('c')
    await log.sync()
    const records = await allOf(log.iterate())
    const open = () => TopicReader.open(world.client(), 'log', 'queue:q', {})
    const unread = async (reader: TopicReader, offsets: number[]) => {
      const found: number[] = []
      for (const record of offsets.flatMap((offset) => records[offset] ?? []))
        if (await reader.isUnreadChange(record)) found.push(record.offset)
      return found
    }
    const first = await open()
    expect(await unread(first, [4, 0, 3, 2, 1, 4])).toEqual([4, 0, 1, 4])
    for (const offset of [1, 0, 99]) expect(await first.advance(offset)).toBe(true)
    expect(await unread(await open(), [0, 1, 2, 3, 4])).toEqual([1, 4])
    await list.removeReader('queue:q')
    expect(await first.advance(2)).toBe(false)
  }),
)
