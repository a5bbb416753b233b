/** @module-tag ci */
import { describe, expect, it } from 'vitest'
import type { Point } from '../point.ts'
import { HOUR_MS, MINUTE_MS, Rig } from './model.fixture.ts'

const RETENTION_MS = 8 * HOUR_MS
/** Twice the retention, the time between two sweeps, and five times that between two bases. */
const BOUND_MS = 2 * RETENTION_MS + RETENTION_MS / 4 + 5 * HOUR_MS
const OPTIONS = { retentionMs: RETENTION_MS, intervalMs: 10 * MINUTE_MS }
const SECRET = 'ada@example.com'
const LARGE = 'x'.repeat(10_000)

const objectsWith = ({ store }: Rig, text: string): string[] =>
  store.keys().filter((key) => store.peek(key).includes(text))

/** The first pack holds a secret of the log `people`, but far more of the log `kept`. */
async function rigWithSecret(options = {}): Promise<Rig> {
  const rig = new Rig(1, { ...OPTIONS, ...options })
  rig.source.create('kept').append(['k', LARGE])
  rig.source.create('people').append(['ada', SECRET], ['bob', 'bob@example.com'])
  await rig.run(1_000)
  return rig
}

const trim = ({ source }: Rig): void => source.logs.get('people')?.removeBefore(1)
const packOfKept = ({ logs }: Point) => logs.get('kept')?.extents[0]?.pack

describe('deleted bytes leave the store in bounded time, although most of their pack is in use', () => {
  it.each([
    ['a log is trimmed', trim],
    ['a log is deleted', ({ source }: Rig) => source.logs.delete('people')],
  ])('%s', async (_, remove) => {
    const rig = await rigWithSecret()
    await rig.run(3 * RETENTION_MS)
    remove(rig)
    await rig.run(RETENTION_MS)
    expect(objectsWith(rig, SECRET)).toHaveLength(1)
    await rig.run(BOUND_MS - RETENTION_MS)
    expect(objectsWith(rig, SECRET)).toEqual([])
    await rig.checkPoints()
  })

  it('a file is replaced', async () => {
    const rig = new Rig(1, OPTIONS)
    rig.source.create('kept').append(['k', LARGE])
    rig.source.file = SECRET
    await rig.run(1_000)
    rig.source.file = 'second'
    await rig.run(BOUND_MS)
    expect(objectsWith(rig, SECRET)).toEqual([])
  })

  it('only a file uses the rest of the pack', async () => {
    const rig = new Rig(1, OPTIONS)
    rig.source.create('people').append(['ada', SECRET])
    rig.source.file = LARGE
    await rig.run(1_000)
    trim(rig)
    await rig.run(BOUND_MS)
    expect(objectsWith(rig, SECRET)).toEqual([])
    await rig.checkPoints()
  })

  it('the archiver restarts every hour', async () => {
    const rig = await rigWithSecret()
    trim(rig)
    for (let passedMs = 0; passedMs < BOUND_MS; passedMs += HOUR_MS) {
      await rig.restart()
      await rig.run(HOUR_MS)
    }
    expect(objectsWith(rig, SECRET)).toEqual([])
    await rig.checkPoints()
  })

  it('the rest of the pack lies before a hole, where the source is not asked again', async () => {
    const rig = await rigWithSecret()
    const kept = rig.source.logs.get('kept')
    for (const key of 'ab') kept?.append([key, 'v'])
    kept?.damage(1)
    trim(rig)
    await rig.run(BOUND_MS)
    expect(rig.archiver.status.holes).toHaveLength(1)
    expect(objectsWith(rig, SECRET)).toEqual([])
    expect((await rig.restored()).get('kept')).toBe(`0..3 0:k=${LARGE} 2:b=v`)
  })

  it('the archive is encrypted', async () => {
    const key = Buffer.alloc(32, 1)
    const rig = await rigWithSecret({ key })
    const pack = packOfKept(rig.point)
    trim(rig)
    await rig.run(BOUND_MS)
    expect(rig.store.keys(`packs/${pack}`)).toEqual([])
    await rig.checkPoints()
  })
})

describe('a value that compaction has removed leaves the store, although its log does not grow', () => {
  async function rigWithCompacted(): Promise<{ rig: Rig; compact: () => void }> {
    const rig = new Rig(1, OPTIONS)
    rig.source.states = null
    const people = rig.source.create('compacted', HOUR_MS)
    people.append(['bob', LARGE])
    await rig.run(HOUR_MS)
    people.append(['ada', SECRET])
    await rig.run(HOUR_MS)
    people.append(['ada', null])
    people.append(['eve', 'eve@example.com'])
    return { rig, compact: () => people.compact(0) }
  }

  it.for([
    [0, Infinity],
    [3 * RETENTION_MS, Infinity],
    [RETENTION_MS, HOUR_MS],
  ] as const)('compaction after %d ms, restarts every %d ms', async ([afterMs, restartMs]) => {
    const { rig, compact } = await rigWithCompacted()
    await rig.run(HOUR_MS + afterMs)
    compact()
    const boundMs = RETENTION_MS + 2 * HOUR_MS + BOUND_MS
    for (let passedMs = 0; passedMs < boundMs; passedMs += restartMs) {
      if (passedMs > 0) await rig.restart()
      await rig.run(Math.min(restartMs, boundMs))
    }
    expect(objectsWith(rig, SECRET)).toEqual([])
    expect((await rig.restored()).get('compacted')).toContain(LARGE)
    expect(rig.points.filter(({ isExact }) => !isExact)).toEqual([])
  })

  it('for that, the log is copied once in each retention', async () => {
    const { rig } = await rigWithCompacted()
    await rig.run(5 * RETENTION_MS)
    const packs = rig.points.map(({ logs }) => logs.get('compacted')?.extents[0]?.pack)
    expect(new Set(packs).size).toBe(5)
  })
})

it('a pack that cannot be read holds up no point, and the next sweep takes it', async () => {
  const rig = await rigWithSecret()
  const pack = packOfKept(rig.point)
  trim(rig)
  rig.store.intercept = ({ operation, key }) =>
    operation === 'get' && key.endsWith(`packs/${pack}`) ? 'fail' : undefined
  await rig.run(BOUND_MS)
  expect(packOfKept(rig.point)).toBe(pack)
  expect(rig.archiver.status.failures).toBe(0)
  rig.store.intercept = () => undefined
  await rig.run(BOUND_MS - RETENTION_MS)
  expect(objectsWith(rig, SECRET)).toEqual([])
})

it('records that stay are moved once, however long others come and go beside them', async () => {
  const rig = await rigWithSecret()
  rig.source.states = null
  const [queue, lasting] = [rig.source.create('queue'), rig.source.create('lasting')]
  trim(rig)
  await rig.run(10 * MINUTE_MS, (6 * RETENTION_MS) / (10 * MINUTE_MS), () => {
    lasting.append(['k', 'v'])
    queue.append(['k', 'job'])
    queue.removeBefore(queue.end - 2)
  })
  expect(new Set(rig.points.map(packOfKept)).size).toBe(2)
})
