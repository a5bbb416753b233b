/**
 * A snapshot or the log behind it is damaged. The other one keeps the state, and hides nothing.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { LOG_SUFFIX, offsetFileName } from '../../storage/log/names.ts'
import { openLog } from './index.ts'
import type { Log, LogEvent, OpenLogOptions } from './index.ts'

const snapshotFile = (offset: number): string => `/d/snapshot-${offsetFileName(offset, '')}`
const segmentFile = (offset: number): string => `/d/log-0/${offsetFileName(offset, LOG_SUFFIX)}`

/** One simulated machine, whose program keeps the values of all records as its state. */
class Bench {
  readonly world = new World({ seed: 1 })
  readonly machine = this.world.machine('a', { disk: { mayStopLoops: true } })
  readonly events: LogEvent[] = []
  state = ''
  log!: Log

  async start(options: OpenLogOptions = {}): Promise<void> {
    const { io } = this.machine.process('program')
    const onEvent = (event: LogEvent): void => void this.events.push(event)
    this.log = await this.world.settle(openLog('/d', { ...options, io, onEvent }))
    const snapshot = this.log.loadSnapshot()
    this.state = snapshot?.data.toString() ?? ''
    this.state += await this.world.settle(this.valuesFrom(snapshot?.offset ?? 0))
  }

  async valuesFrom(offset: number, skipsDamage = false): Promise<string> {
    const options = skipsDamage ? { onDamage: () => {} } : {}
    let values = ''
    for await (const { value } of this.log.iterate(offset, options)) values += String(value)
    return values
  }

  /** Each letter is a record. */
  async commit(letters: string): Promise<void> {
    for (const letter of letters) {
      await this.world.settle(this.log.commit(letter))
      this.state += letter
    }
  }

  take = () => ({ offset: this.state.length, data: Buffer.from(this.state) })

  cutPower(): void {
    this.machine.powerCut()
    this.machine.powerOn()
  }
}

describe('automatic snapshots', () => {
  /** Lets the log take one snapshot, after these records. */
  async function runWithSnapshot(bench: Bench, letters: string): Promise<void> {
    await bench.start()
    await bench.commit(letters.slice(0, -1))
    await bench.world.settle(bench.log.close())
    await bench.start({ snapshot: { everyBytes: 1, take: bench.take } })
    bench.state += letters.slice(-1)
    bench.log.append(letters.slice(-1))
    await bench.world.run({ forMs: 1000 })
    await bench.world.settle(bench.log.close())
  }

  test.each([[['ab']], [['ab', 'cd']], [['ab', 'cd', 'ef']]])(
    'lose nothing if a bit flips in the newest one after %j',
    async (runs) => {
      const bench = new Bench()
      for (const letters of runs) await runWithSnapshot(bench, letters)
      const { state } = bench
      bench.machine.volume.flipBit(snapshotFile(state.length), 29, 0)
      await bench.start()
      expect([bench.state, bench.log.start]).toEqual([state, state.length - 2])
      expect(bench.events).toMatchObject([{ level: 'warn', event: 'log.snapshot.damaged' }])
    },
  )

  test('do not rely on a damaged snapshot as the fallback of the next one', async () => {
    const bench = new Bench()
    for (const letters of ['ab', 'cd', 'ef', 'gh']) {
      await runWithSnapshot(bench, letters)
      if (letters !== 'ab') bench.machine.volume.flipBit(snapshotFile(bench.state.length), 29, 0)
    }
    await bench.start()
    expect([bench.state, bench.log.start]).toEqual(['abcdefgh', 2])
  })
})

describe('a snapshot whose records are lost in a crash', () => {
  /** Each batch of one letter has this size. */
  const BATCH_BYTES = 69
  type Harm = (bench: Bench) => void
  const shorten: Harm = ({ machine }) =>
    machine.process('other').io.disk.open(segmentFile(2), 'write').truncate(BATCH_BYTES)
  const remove: Harm = ({ machine }) => machine.process('other').io.disk.removeFile(segmentFile(2))
  const removeAll: Harm = (bench) => {
    remove(bench)
    bench.machine.process('other').io.disk.removeFile(segmentFile(0))
  }

  test.each<[string, Harm, string]>([
    ['a flipped bit', ({ machine }) => machine.volume.flipBit(segmentFile(2), 66, 0), 'abdexy'],
    ['a disk that drops flushed writes', shorten, 'abcxy'],
    ['the loss of the last segment', remove, 'abxy'],
    ['the loss of all segments', removeAll, 'xy'],
  ])('by %s is kept, and later records get the offsets after it', async (_, harm, readable) => {
    const bench = new Bench()
    await bench.start({ journalBytes: 0 })
    await bench.commit('ab')
    bench.log.roll()
    await bench.commit('cde')
    await bench.world.settle(bench.log.saveSnapshot(bench.take()))
    bench.cutPower()
    harm(bench)

    await bench.start()
    expect([bench.state, bench.log.end]).toEqual(['abcde', 5])
    await bench.commit('xy')
    bench.cutPower()
    await bench.start()
    expect(bench.state).toBe('abcdexy')
    expect(await bench.world.settle(bench.valuesFrom(bench.log.start, true))).toBe(readable)
  })
})

test('a truncation that cannot remove a snapshot does not let it hide later records', async () => {
  const bench = new Bench()
  await bench.start()
  await bench.commit('abc')
  await bench.world.settle(bench.log.saveSnapshot(bench.take()))
  const effect = { kind: 'fail', code: 'IO' } as const
  bench.machine.volume.inject({ operations: ['remove'], path: /snapshot-/, effect })
  const truncation = bench.world.settle(bench.log.truncateFrom(1))
  await expect(truncation).rejects.toMatchObject({ code: 'SNAPSHOT_FAILED' })

  bench.state = bench.state.slice(0, bench.log.end)
  await bench.commit('xyz')
  const { state } = bench
  bench.cutPower()
  await bench.start()
  expect(bench.state).toBe(state)
})
