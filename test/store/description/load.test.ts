/** A store is loaded without its program, from either log. */
import { describe, expect, test } from 'vitest'
import { readStoreInDirectory } from '#libraries/embedded-log/description'
import { readStoreInCluster } from '#libraries/replicated-log/inspect/store'
import type { SnapshotReader } from '#libraries/state-machine'
import { loadStore } from '#libraries/store/description'
import type { LoadLimits, StoreContents } from '#libraries/store/description'
import { OpenedReadOnlyLog } from '../../../src/libraries/embedded-log/read-only/log.ts'
import { codeOf } from '../../replicated-log/log-world.fixture.ts'
import { add, embedded, replicated } from '../store-world.fixture.ts'
import type { StoreSetup, TestStore } from '../store-world.fixture.ts'

const UNLIMITED = { sizeBytesMax: Infinity, replayBytesMax: Infinity, advice: 'Look elsewhere' }
const KIB = 1024

type Read = (place: StoreSetup, limits?: Partial<LoadLimits>) => Promise<StoreContents>
const inDirectory: Read = ({ io }, limits) =>
  readStoreInDirectory(io, '/log', { ...UNLIMITED, ...limits })
const inCluster: Read = ({ world }, limits) =>
  readStoreInCluster(world.client(), 'log', { ...UNLIMITED, ...limits })

function setAll(store: TestStore, count: number, value: unknown): Promise<void> {
  return store.transact((tx) => {
    for (let index = 0; index < count; index++) tx.set('things', String(index), value)
  })
}

describe.each([
  ['a directory', embedded, inDirectory],
  ['a cluster', replicated, inCluster],
] as const)('a store in %s', (_, run, read) => {
  test(
    'has the rows and sizes that its running program has, from a snapshot and the records after it',
    run(async (place) => {
      const store = await place.open()
      expect((await read(place)).summarize()).toMatchObject({ sizeBytes: 0, tables: [] })
      await setAll(store, 30, { name: 'Zoë' })
      await store.transact(add('ada', 5), { id: 'first', request: null })
      await store.erase({ dropAnswers: false })
      expect((await read(place)).summarize().sizeBytesMax).toBeNull()
      await store.transact((tx) => tx.delete('things', '12'))
      await store.transact(add('ada', 2))
      const { end } = store.log

      const contents = await read(place)
      const { sizeBytes, idCount } = store.stats()
      expect(contents.summarize()).toMatchObject({
        end,
        sizeBytes,
        sizeBytesMax: 256 * KIB * KIB,
        idCount,
        idBytes: 46,
        tables: [
          { name: 'cents', rowCount: 1, sizeBytes: 68 },
          { name: 'things', rowCount: 29, sizeBytes: sizeBytes - 46 - 68 },
        ],
      })
      expect([contents.rowAt('cents', 'ada')?.text, contents.rowAt('things', '12')?.text]).toEqual([
        '7',
        undefined,
      ])
      for (const range of [
        {},
        { prefix: '1' },
        { after: '27' },
        { prefix: '2', after: '1', before: '27', reverse: true },
      ]) {
        const listed = store.read((view) => view.list('things', range))
        expect([...contents.rowsOf('things', range)]).toEqual(
          listed.map(({ key, value }) => ({ key, text: JSON.stringify(value), message: null })),
        )
      }
      await store.sync()
      expect(store.log.end).toBe(end)
    }),
  )

  test(
    'is refused above each limit, also if its snapshot is far smaller than its rows or ids',
    run(async (place) => {
      const store = await place.open()
      const limits = { sizeBytesMax: 16 * KIB }
      const refusal = 'its rows and ids have more than 16 KiB. Look elsewhere'
      await setAll(store, 200, 0)
      expect((await read(place, limits)).names).toEqual(['things'])
      await expect(read(place, { replayBytesMax: KIB })).rejects.toThrow('since the last snapshot')
      for (let id = 0; id < 100; id++)
        await store.transact(() => {}, { id: `${id}`, request: null })
      await expect(read(place, limits)).rejects.toThrow(refusal)
      await store.snapshot()
      await expect(read(place, limits)).rejects.toThrow(refusal)
      expect(await codeOf(read(place, limits))).toBe('TOO_LARGE')
    }),
  )

  test(
    'is told from a state machine, with and without a snapshot',
    run(async (place) => {
      const machine = await place.openMachine()
      await expect(read(place)).rejects.toThrow('it is no store')
      await machine.commit('tea')
      await expect(read(place)).rejects.toThrow('it is no store')
      await machine.snapshot()
      await expect(read(place)).rejects.toThrow('it is no store')
    }),
  )
})

test(
  'a loading begins again if the writer deletes the records after its snapshot meanwhile',
  embedded(async ({ open, io }) => {
    const store = await open()
    await store.transact(add('ada', 1))
    const log = await OpenedReadOnlyLog.open('/log', io)
    let attempts = 0
    async function newestSnapshot<T>(reader: SnapshotReader<T>) {
      const snapshot = await log.readSnapshot(reader)
      if (++attempts > 1) return snapshot
      await store.transact(add('ada', 1))
      await store.erase({ dropAnswers: false })
      return snapshot
    }
    const source = {
      name: 'log',
      clock: io.clock,
      newestSnapshot,
      records: (at: number) => log.iterate(at),
    }
    expect((await loadStore(source, UNLIMITED)).rowAt('cents', 'ada')?.text).toBe('2')
    expect(attempts).toBe(2)
  }),
)
