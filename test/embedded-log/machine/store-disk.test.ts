/**
 * The space that an embedded store takes, its way back from a full disk, and power cuts on the way.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { sleep } from '#foundation/io'
import { World } from '#foundation/simulated'
import { openStore } from '#libraries/embedded-log'
import type { Store } from '#libraries/embedded-log'
import { defineBuiltIn } from '#libraries/state-machine'
import { openMachine } from '../../../src/libraries/embedded-log/machine/open.ts'
import { storeEarlierRecord } from '../../../src/libraries/store/earlier-records.fixture.ts'
import { sample } from '../../harness/depth.ts'
import { answerOf } from '../../store/store-world.fixture.ts'

const KIB = 1024
const MIB = 1024 * KIB
const CHANGES = [
  'open',
  'writeFile',
  'makeDirectory',
  'rename',
  'remove',
  'syncDirectory',
  'write',
  'sync',
  'truncate',
] as const
type Rows = Store<{ rows: string }>

function shop({ seed = 1, snapshotBytes = 64 * KIB, rowBytes = 16 * KIB } = {}) {
  const machine = new World({ seed }).machine('a', { disk: { mayStopLoops: true } })
  const events: string[] = []
  const open = (): Promise<Rows> =>
    openStore('/d', {
      io: machine.process('program').io,
      tables: ['rows'],
      journalBytes: 0,
      snapshotBytes,
      onEvent: ({ event }) => events.push(event),
    })
  const set = (store: Rows, index: number) =>
    store.transact((tx) => tx.set('rows', String(index), 'x'.repeat(rowBytes)))
  /** Adds rows until the store refuses ten in a row, and returns how many it has then. */
  const fill = async (store: Rows, countMax = 2000): Promise<number> => {
    for (let refusals = 0; refusals < 10 && store.stats().rowCount < countMax;) {
      const answer = await answerOf(set(store, store.stats().rowCount))
      expect([undefined, 'NO_SPACE']).toContain(answer)
      refusals = answer === undefined ? 0 : refusals + 1
    }
    return store.stats().rowCount
  }
  /** Adds rows to a store of version 1. */
  const fillFirstVersion = (index: number, indexEnd: number): Promise<void> => {
    const writes = Array.from(
      { length: indexEnd - index },
      (_, at) => ['rows', String(index + at), 'x'.repeat(rowBytes)] as const,
    )
    const options = { io: machine.process('earlier').io, journalBytes: 0 }
    return storeEarlierRecord(
      (rules) => openMachine(defineBuiltIn('/d', { ...rules, snapshotBytes }), options),
      { version: 'first', transactions: [{ writes }] },
    )
  }
  const run = (story: () => Promise<void>) => machine.world.settle(story(), { forMs: 600_000 })
  return { machine, volume: machine.volume, events, open, set, fill, fillFirstVersion, run }
}

function remove(store: Rows, index: number, indexEnd = index + 1): Promise<void> {
  return store.transact((tx) => {
    for (let at = index; at < indexEnd; at++) tx.delete('rows', String(at))
  })
}

test.each([1, 128])(
  'the space follows when a program deletes rows, %i at a time, and ends',
  (step) => {
    const { volume, open, fill, run } = shop()
    return run(async () => {
      const store = await open()
      await fill(store, 128)
      expect(volume.usedBytes).toBeGreaterThan(2 * MIB)
      for (let index = 0; index < 128; index += step) await remove(store, index, index + step)
      await store.close()
      // The reserve for a full disk has 256 KiB.
      expect(volume.usedBytes).toBeLessThan(512 * KIB)
      expect((await open()).stats().rowCount).toBe(0)
    })
  },
)

test('a store under updates takes at most five times its size, although its segments are large', () => {
  const { machine, volume, events, open, set, run } = shop()
  const { clock } = machine.process('clerk').io
  return run(async () => {
    const store = await open()
    // A write that is in flight when a snapshot begins would keep one more segment.
    for (let index = 0; index < 32; index++) await set(store, index).then(() => sleep(clock, 200))
    volume.capacityBytes = 5 * store.stats().sizeBytes + 512 * KIB
    for (let index = 0; index < 200; index++) {
      await set(store, index % 32)
      // What is written during a snapshot comes on top.
      await sleep(clock, 200)
    }
    expect(events.filter((it) => it.startsWith('log.snapshot'))).toEqual([])
  })
})

test.each(['at once', 'after a restart'])(
  'a store that has filled its disk deletes, erases and writes again: %s',
  (when) => {
    const { volume, events, open, set, fill, run } = shop()
    volume.capacityBytes = 3 * MIB
    return run(async () => {
      let store = await open()
      let count = await fill(store)
      expect(events).toContain('log.snapshot.single')
      // Updates must not take the room of the deletions either.
      if (when === 'after a restart') {
        await store.close()
        store = await open()
        count = await fill(store)
      }
      for (let index = 0; index < 100; index++)
        expect(await answerOf(set(store, 0))).toBe('NO_SPACE')
      for (let index = 10; index < count; index++) await remove(store, index)
      await store.erase({ dropAnswers: false })
      await set(store, 10)
      await store.close()
      expect(volume.usedBytes).toBeLessThan(MIB)
      expect((await open()).stats().rowCount).toBe(11)
    })
  },
)

test.each(['snapshots', 'an erasure'])(
  'a deletion succeeds when other files have filled the disk after %s',
  (after) => {
    const { volume, open, fill, run } = shop()
    return run(async () => {
      const store = await open()
      await fill(store, 64)
      await (after === 'snapshots' ? store.snapshot() : store.erase({ dropAnswers: false }))
      volume.capacityBytes = volume.usedBytes
      for (let index = 0; index < 64; index++) await remove(store, index)
      await store.erase({ dropAnswers: false })
    })
  },
)

test('a store that refuses writes takes them again as soon as the disk has grown', () => {
  const { volume, open, set, fill, run } = shop()
  volume.capacityBytes = 2 * MIB
  return run(async () => {
    const store = await open()
    const count = await fill(store)
    volume.capacityBytes = 4 * MIB
    await set(store, count)
  })
})

test('a full disk keeps the older snapshot while the newest is damaged', () => {
  const { volume, events, open, set, fill, run } = shop({ snapshotBytes: 64 * MIB })
  return run(async () => {
    const store = await open()
    for (const count of [32, 33]) {
      await fill(store, count)
      await store.snapshot()
    }
    volume.flipBit(`/d/snapshot-${String(store.log.end).padStart(20, '0')}`, 100, 0)
    volume.capacityBytes = volume.usedBytes
    expect(await answerOf(set(store, 33))).toBe('NO_SPACE')
    await store.close()
    expect(events).not.toContain('log.snapshot.single')
    volume.capacityBytes = 64 * MIB
    expect((await open()).stats().rowCount).toBe(33)
  })
})

test('a power cut at any disk call loses no transaction beside snapshots, a full disk, an erasure and a close', async () => {
  const play = async (nth: number): Promise<boolean> => {
    const { machine, volume, open, set, fill, run } = shop({
      seed: nth,
      snapshotBytes: KIB,
      rowBytes: 2 * KIB,
    })
    const { world } = machine
    const store = await world.settle(open())
    await run(async () => {
      await fill(store, 6)
    })
    /** The key 'last' tells which rows there must be. */
    const step = (number: number) =>
      store.transact((tx) => {
        tx.set('rows', 'last', String(number))
        tx.delete('rows', String(number))
      })
    let confirmed = -1
    let isDone = false
    const story = async (): Promise<void> => {
      await set(store, 0)
      const noSpace = { kind: 'fail', code: 'NO_SPACE' } as const
      volume.inject({ operations: ['write'], path: /snapshot-.*tmp$/, effect: noSpace })
      const background = [store.snapshot().then(() => store.erase({ dropAnswers: false }))]
      for (let number = 0; number < 6; number++) confirmed = await step(number).then(() => number)
      await Promise.allSettled(background)
      await Promise.allSettled([store.snapshot(), store.close()])
      isDone = true
    }
    const undo = volume.inject({
      nth,
      effect: { kind: 'powerCut', when: nth % 2 ? 'after' : 'midway' },
    })
    story().catch(() => {})
    await world.run({ until: () => isDone || !machine.isOn })
    undo()
    if (machine.isOn) machine.powerCut()
    machine.powerOn()
    const rows = (await world.settle(open())).read((view) => view.list('rows'))
    const last = Number(rows.find(({ key }) => key === 'last')?.value ?? -1)
    expect(last, `call ${nth}`).toBeGreaterThanOrEqual(confirmed)
    expect(
      rows.map(({ key }) => key).filter((key) => key !== 'last'),
      `call ${nth}`,
    ).toEqual(['0', '1', '2', '3', '4', '5'].slice(last + 1))
    return isDone
  }
  const calls = Array.from({ length: 600 }, (_, index) => index + 1)
  for (const nth of sample(calls, 20, 600)) if (await play(nth)) break
  expect(await play(600)).toBe(true)
})

test('a store of version 1 opens on a full disk, and makes room for its migration and for deletions', () => {
  const { volume, open, fillFirstVersion, run } = shop()
  return run(async () => {
    for (const index of [0, 16, 32]) await fillFirstVersion(index, index + 16)
    volume.capacityBytes = volume.usedBytes
    // The rest of the segment's last block must not take the upgrade, at the opening or after it.
    const undo = volume.inject({
      operations: ['write'],
      path: /\.log$/,
      effect: { kind: 'fail', code: 'NO_SPACE' },
      times: 2,
    })
    const store = await open()
    expect(store.stats().rowCount).toBe(48)
    for (let index = 0; index < 48; index++) await remove(store, index)
    undo()
    await store.close()
    expect((await open()).stats().rowCount).toBe(0)
  })
})

test('a power cut at any disk call of a migration loses no row, and the next opening goes on', async () => {
  const play = async (nth: number, when: 'after' | 'midway'): Promise<boolean> => {
    const { machine, volume, open, set, fillFirstVersion, run } = shop({ seed: nth, rowBytes: KIB })
    const { world } = machine
    await world.settle(fillFirstVersion(0, 3))
    let confirmedCount = 3
    const undo = volume.inject({ operations: CHANGES, nth, effect: { kind: 'powerCut', when } })
    open()
      .then((store) => set(store, 3))
      .then(
        () => (confirmedCount = 4),
        () => {},
      )
    const { clock } = world.machine('clerk').process('clerk').io
    const isOver = (): boolean => confirmedCount === 4 || !machine.isOn
    await run(async () => {
      while (!isOver()) await sleep(clock, 1)
    })
    undo()
    if (machine.isOn) machine.powerCut()
    machine.powerOn()
    const store = await world.settle(open())
    const { rowCount } = store.stats()
    expect([confirmedCount, 4], `call ${nth}`).toContain(rowCount)
    await world.settle(set(store, 4).then(() => store.close()))
    expect((await world.settle(open())).stats().rowCount).toBe(rowCount + 1)
    return confirmedCount === 4
  }
  const calls = Array.from({ length: 100 }, (_, index) => index + 1)
  for (const nth of sample(calls, 6, 100)) {
    if (await play(nth, 'midway')) break
    await play(nth, 'after')
  }
  expect([await play(10, 'after'), await play(100, 'after')]).toEqual([false, true])
})
