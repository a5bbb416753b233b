/** The console lists the right jobs of a queue, and an action takes only the chosen row. */
import { expect, test } from 'vitest'
import { FinalError } from '#libraries/queue'
import { inWorld } from '../queue/queue-world.fixture.ts'
import type { QueueWorld } from '../queue/queue-world.fixture.ts'
import { backEndOf } from './back-end.fixture.ts'

const DAY_MS = 86_400_000
const REUSABLE = { id: 'same', uniqueForMs: 1 }

function consoleOf(world: QueueWorld) {
  const backEnd = backEndOf(world, { queue: 'mails', search: '', limit: 50 })
  const rowsIn = async (state: string, limit = 50) =>
    (await backEnd.read('jobs', { state, limit })).rows
  const valuesIn = async (state: string, limit?: number) =>
    (await rowsIn(state, limit)).map(({ value }) => JSON.parse(String(value?.text)) as unknown)
  return { ...backEnd, rowsIn, valuesIn }
}

/** Runs the jobs that are due, and turns the `failing` ones into dead letters. */
async function workOff(world: QueueWorld, failing: (value: unknown) => boolean): Promise<void> {
  const mails = await world.open('mails')
  mails.work(({ value }) => (failing(value) ? Promise.reject(new FinalError('no')) : undefined))
  await world.sleep(10_000)
  await mails.close()
}

test.for(['a worker', 'no worker'])('"Run now" ends the delay of its row only, with %s', (who) =>
  inWorld(async (world) => {
    const { change, rowsIn, valuesIn } = consoleOf(world)
    const mails = await world.open<number>('mails')
    await mails.pause()
    if (who === 'a worker') mails.work(() => {})
    for (const days of [30, 1, 60]) {
      await mails.add(days, { ...REUSABLE, delayMs: days * DAY_MS })
      await world.sleep(10)
    }
    const [first] = await rowsIn('delayed')
    const choice = { id: 'same', token: first?.token }
    await change('runJob', choice)
    await expect(change('runJob', choice)).rejects.toThrow('no longer delayed')
    // A row without a token is a job without a claim, so it means none of these.
    await expect(change('runJob', { id: 'same' })).rejects.toThrow('no longer delayed')
    await expect(change('cancelJob', { id: 'same' })).rejects.toThrow('no longer in the queue')
    expect([await valuesIn('waiting'), await valuesIn('delayed')]).toEqual([[1], [30, 60]])
  })(),
)

test(
  'a cut list of delayed jobs begins with the next job',
  inWorld(async (world) => {
    const mails = await world.open<number>('mails')
    // All of these delays share one level.
    for (let days = 12; days > 0; days--) await mails.add(days, { delayMs: days * DAY_MS })
    const { read, valuesIn } = consoleOf(world)
    expect(await valuesIn('delayed', 3)).toEqual([1, 2, 3])
    const hasMore = async (limit: number) =>
      (await read('jobs', { state: 'delayed', limit })).hasMore
    expect([await hasMore(11), await hasMore(12)]).toEqual([true, false])
  }),
)

test(
  'a cut list of waiting jobs has the oldest jobs of all partitions',
  inWorld(async (world) => {
    const mails = await world.open<number>('mails', { partitions: 3 })
    for (let index = 0; index < 20; index++) {
      await mails.add(index)
      await world.sleep(10)
    }
    expect(await consoleOf(world).valuesIn('waiting', 4)).toEqual([0, 1, 2, 3])
  }),
)

test(
  'dead letters keep their order when one is deleted or run again',
  inWorld(async (world) => {
    const mails = await world.open<number>('mails', { partitions: 1 })
    await Promise.all(Array.from({ length: 14 }, (_, index) => mails.add(index)))
    await workOff(world, () => true)
    const { change, rowsIn, valuesIn } = consoleOf(world)
    let expected = await valuesIn('dead')
    for (const [name, index] of [
      ['deleteLetters', 4],
      ['retryLetters', 8],
    ] as const) {
      const { id, origin } = (await rowsIn('dead'))[index] ?? {}
      await change(name, { id, origin, ends: [] })
      expected = expected.toSpliced(index, 1)
      expect([await valuesIn('dead'), await valuesIn('dead', 3)]).toEqual([
        expected,
        expected.slice(0, 3),
      ])
    }
  }),
)

test(
  '"Find a job" counts the other jobs with that id which wait, are delayed or are dead',
  inWorld(async (world) => {
    const { read } = consoleOf(world)
    const find = () => read('job', { id: 'same' })
    const mails = await world.open<string>('mails')
    const add = async (value: string, delayMs = 0) => {
      await mails.add(value, { ...REUSABLE, delayMs })
      await world.sleep(10)
    }
    await add('bad')
    await workOff(world, () => true)
    const none = { waiting: 0, delayed: 0, dead: 0 }
    expect(await find()).toMatchObject({ status: { state: 'dead' }, others: none })
    await add('next month', 30 * DAY_MS)
    await add('good')
    await workOff(world, () => false)
    const others = { waiting: 0, delayed: 1, dead: 1 }
    expect(await find()).toMatchObject({ status: { state: 'done' }, others })
    await add('one')
    await add('two')
    expect(await find()).toMatchObject({
      status: { state: 'waiting' },
      others: { ...others, waiting: 1 },
    })
  }),
)

test(
  'a job that has succeeded at its third attempt has two failed attempts',
  inWorld(async (world) => {
    const mails = await world.open<string>('mails', { keepHistoryMs: DAY_MS })
    let calls = 0
    mails.work(() => (++calls < 3 ? Promise.reject(new Error('no')) : undefined))
    await mails.add('x', { id: 'a' })
    await world.sleep(120_000)
    expect(await consoleOf(world).read('job', { id: 'a' })).toMatchObject({
      status: { state: 'done', attempts: 2 },
      history: [{ outcome: 'failed' }, { outcome: 'failed' }, { outcome: 'done' }],
    })
  }),
)
