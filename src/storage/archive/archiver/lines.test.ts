/**
 * A source continues only the line that it descends from.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { hasStamp, stampsToKeep } from '../format/stamps.ts'
import { HOUR_MS, MINUTE_MS, Rig } from './model.fixture.ts'

/** An archive with two records, whose retention passes within a test. */
async function archived() {
  const rig = new Rig(1, { retentionMs: 4 * MINUTE_MS })
  const log = rig.source.create('plain')
  log.mayBeCut = false
  await rig.run(15_000, 2, (step) => log.append(['k', `${step}`]))
  return { rig, log }
}

const forksOf = ({ events }: Rig) =>
  events.flatMap((event) => (event.kind === 'fork' ? `${event.id} ${event.cause}` : []))

const contentOf = ({ store }: Rig, id: string) =>
  store.keys().flatMap((key) => (key.startsWith(`${id}/`) ? [[key, store.peek(key)]] : []))

test('a source that lacks the newest stamp neither writes to that line nor cleans it', async () => {
  const { rig, log } = await archived()
  const { stamps } = rig.source
  await rig.run(15_000, 1, () => (rig.source.file = 'abandoned'))
  await rig.finish(rig.archiver.stop())
  const before = contentOf(rig, 'a')
  for (const id of ['a.2', 'a.3']) {
    rig.source.stamps = stamps
    await rig.restart()
    await rig.run(MINUTE_MS, 10, () => log.append(['k', id]))
    expect(rig.archiver.status).toMatchObject({ line: { identity: { id } }, troubles: [] })
    expect((await rig.stateAt(rig.point)).get('plain')).toBe(log.state)
    await rig.finish(rig.archiver.stop())
  }
  expect(forksOf(rig)).toEqual(['a.2 rolled back', 'a.3 rolled back'])
  expect(rig.archiver.status.line?.others).toEqual(['a', 'a.2'])
  expect(contentOf(rig, 'a')).toEqual(before)
})

test('the original goes on with its line when it comes back after a stand-in', async () => {
  const { rig } = await archived()
  await rig.finish(rig.archiver.stop())
  const { stamps } = rig.source
  for (const held of [[], stamps]) {
    rig.source.stamps = held
    await rig.restart()
    await rig.run(15_000)
  }
  expect(rig.archiver.status.line).toMatchObject({ identity: { id: 'a' }, others: ['a.2'] })
})

test('a log that has lost archived records begins a line, unless it may be cut', async () => {
  for (const mayBeCut of [false, true]) {
    const { rig, log } = await archived()
    log.mayBeCut = mayBeCut
    log.cut(1)
    log.append(['k', 'other'])
    await rig.finish(rig.archiver.archiveNow())
    await rig.restart()
    await rig.run(15_000)
    expect(forksOf(rig)).toEqual(mayBeCut ? [] : ['a.2 cut'])
    expect((await rig.stateAt(rig.point)).get('plain')).toBe(log.state)
  }
})

test('a log that is out of reach proves nothing: points wait for it, and then nothing is cleaned', async () => {
  const { rig, log } = await archived()
  const other = rig.source.create('other')
  await rig.run(MINUTE_MS, 3, () => log.append(['k', 'abandoned']))
  await rig.finish(rig.archiver.stop())
  const [pointCount, before] = [rig.points.length, contentOf(rig, 'a')]
  log.cut(3)
  log.isReachable = false
  await rig.restart()
  await rig.run(10_000, 5, () => other.append(['k', 'v']))
  expect(rig.points).toHaveLength(pointCount)
  await rig.run(MINUTE_MS, 10, () => other.append(['k', 'v']))
  expect(rig.points.at(-1)?.doubts.join()).toContain('plain may be of another history')
  expect(contentOf(rig, 'a')).toEqual(expect.arrayContaining(before))
  log.isReachable = true
  await rig.run(MINUTE_MS)
  expect(forksOf(rig)).toEqual(['a.2 cut'])
})

test('a batch that is repaired while the copy goes around it is no cut', async () => {
  const { rig, log } = await archived()
  log.append(...Array.from({ length: 50 }, () => ['k', 'v'] as const))
  log.append(['k', 'last'])
  log.damage(2)
  let fetchCount = 0
  rig.source.beforeFetch = () => ++fetchCount === 4 && log.repair()
  await rig.run(MINUTE_MS)
  expect(forksOf(rig)).toEqual([])
  expect((await rig.stateAt(rig.point)).get('plain')).toBe(log.state)
})

test('runs that store a stamp and get no point do not make the source forget its line', async () => {
  const { rig, log } = await archived()
  rig.store.intercept = ({ operation, key }) =>
    operation === 'put' && key.includes('bases/') ? 'fail' : undefined
  await rig.restart()
  await rig.run(HOUR_MS / 6, 1, () => log.append(['k', 'v']))
  expect(rig.archiver.status.failures).toBeGreaterThan(10)
  rig.store.intercept = () => undefined
  await rig.run(MINUTE_MS)
  expect(rig.archiver.status).toMatchObject({ line: { others: [] }, troubles: [] })
})

test('a node that has not yet heard of the newest stamp asks before it begins a line', async () => {
  const { rig } = await archived()
  const { ancestry, stamps } = rig.source
  rig.source.stamps = []
  ancestry.keep = async (own) => Boolean((rig.source.stamps = [...own, ...stamps]))
  await rig.restart()
  await rig.run(15_000)
  expect(forksOf(rig)).toEqual([])
})

test('so does one whose archive has no stamps', async () => {
  const rig = new Rig()
  const { ancestry } = rig.source
  let isBehind = false
  ancestry.keep = async () => (isBehind = false)
  ancestry.compare = async () => (isBehind ? 'rolled back' : null)
  await rig.run(15_000)
  isBehind = true
  await rig.restart()
  await rig.run(15_000)
  expect(forksOf(rig)).toEqual([])
})

test('no point is written while its stamp cannot be stored', async () => {
  const { rig } = await archived()
  const { point } = rig
  rig.source.ancestry.keep = () => Promise.reject(new Error('There is no controller'))
  await rig.run(MINUTE_MS, 1, () => (rig.source.file = 'later'))
  expect(rig.points.at(-1)).toBe(point)
  expect(rig.archiver.status.troubles).toEqual(['There is no controller'])
})

test.each(['up', 'down'] as const)(
  'a process that was rolled back with its memory overwrites nothing, with the store %s at first',
  async (condition) => {
    // Both worlds draw the same numbers, so the twin's run has the same name.
    const [{ rig, log }, twin] = [await archived(), await archived()]
    await twin.rig.run(15_000, 3, () => twin.log.append(['k', 'abandoned']))
    const before = contentOf(twin.rig, 'a')
    for (const key of twin.rig.store.keys()) rig.store.plant(key, twin.rig.store.peek(key))
    rig.store.condition = condition
    await rig.run(MINUTE_MS, 1, () => 'abcd'.split('').forEach((key) => log.append([key, 'v'])))
    rig.store.condition = 'up'
    await rig.run(MINUTE_MS)
    expect(forksOf(rig)).toEqual(['a.2 rolled back'])
    expect(contentOf(rig, 'a')).toEqual(before)
    expect((await rig.stateAt(rig.point)).get('plain')).toBe(log.state)
  },
)

test('a new source that has begun in an unmounted folder leaves the archive that the mount brings', async () => {
  const { rig, log } = await archived()
  await rig.finish(rig.archiver.stop())
  const before = contentOf(rig, 'a')
  rig.store.condition = 'unmounted'
  rig.isBegun = false
  rig.source.stamps = []
  // Its second run sorts after the first of the mounted archive.
  for (let runCount = 0; runCount < 2; runCount++) {
    await rig.restart()
    await rig.run(15_000)
  }
  // The mount comes at the worst moment, after the writer's last look.
  rig.store.intercept = ({ operation, key }) => {
    if (operation === 'put' && key.includes('changes/')) rig.store.condition = 'up'
  }
  await rig.run(MINUTE_MS, 10, () => log.append(['k', 'v']))
  expect(forksOf(rig)).toEqual(['a.2 rolled back'])
  expect(contentOf(rig, 'a')).toEqual(before)
})

test('a line whose points cannot be read is left alone', async () => {
  const { rig } = await archived()
  await rig.finish(rig.archiver.stop())
  for (const key of rig.store.keys('bases/')) rig.store.plant(key, Buffer.from('damaged'))
  await rig.restart()
  await rig.run(15_000)
  expect(rig.archiver.status).toMatchObject({ line: { others: ['a'] }, troubles: [] })
})

test('a folder that is unmounted for a moment while a writer opens it keeps its line', async () => {
  let requestCount = 1
  for (let away = 1; away <= requestCount; away++) {
    const { rig, log } = await archived()
    await rig.finish(rig.archiver.stop())
    requestCount = 0
    let isOpen = false
    rig.store.intercept = ({ key, operation }) => {
      isOpen ||= operation === 'put' && key.includes('claims/')
      rig.store.condition = !isOpen && ++requestCount === away ? 'unmounted' : 'up'
    }
    await rig.restart()
    await rig.run(15_000, 2, () => log.append(['k', 'later']))
    expect(forksOf(rig), `unmounted at request ${away}`).toEqual([])
    expect((await rig.restored()).get('plain')).toBe(log.state)
  }
  expect(requestCount).toBeGreaterThan(5)
})

test('a stamp stands for the earlier ones of its run', () => {
  const kept = stampsToKeep(['b.1', 'a.9', 'a.10', 'b.0'])
  expect(kept).toEqual(['b.1', 'a.10'])
  const known = ['a.9', 'a.10', 'a.11', 'c.1'].map((stamp) => hasStamp(kept, stamp))
  expect(known).toEqual([true, true, false, false])
})
