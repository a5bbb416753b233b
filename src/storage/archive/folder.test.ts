import { expect, it } from 'vitest'
import { ArchiveReader, ReadRetries } from './index.ts'
import { Shelf } from './shelf.fixture.ts'

/** An archive whose readers wait for two minutes. Each request that fails takes ten seconds. */
async function patient() {
  const shelf = new Shelf()
  const scribe = await shelf.scribe()
  await scribe.append('log')
  await scribe.commit()
  const notices: string[] = []
  const deps = { ...shelf.deps, readRetries: new ReadRetries((it) => notices.push(it), 120_000) }
  const open = () => ArchiveReader.open(deps, shelf.store, {})
  const failFor = (count: number, afterCount = 0): void => {
    let seenCount = 0
    shelf.store.intercept = () => {
      if (++seenCount <= afterCount || seenCount > afterCount + count) return undefined
      shelf.clock.advance(10_000)
      return 'fail'
    }
  }
  return { shelf, notices, open, failFor }
}

it('a reader sits out an outage at any request, and says why', async () => {
  const { shelf, notices, open, failFor } = await patient()
  const [id = ''] = shelf.points.keys()
  for (let afterCount = 0; afterCount === 0 || notices.length > 0; afterCount++) {
    notices.length = 0
    failFor(12, afterCount)
    const reader = await open()
    await shelf.restore(reader, id)
    expect((await reader.verify({})).problems).toEqual([])
    if (afterCount > 0) continue
    expect(notices).toHaveLength(4)
    expect(notices[0]).toMatch(/^Waiting for up to .* Cannot read .*did not answer/)
  }
})

it('gives up when the time is over, and does not wait for its hold', async () => {
  const { shelf, open, failFor } = await patient()
  const reader = await open()
  failFor(Infinity)
  await expect(reader.points()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  expect(shelf.clock.monotonicMs()).toBe(130_000)
  await (await reader.hold(() => {})).release()
  expect(shelf.clock.monotonicMs()).toBe(160_000)
})

it.each(['denied', 'missing'] as const)('does not wait for a store that is %s', async (state) => {
  const { shelf, open } = await patient()
  shelf.store.condition = state
  const { requests } = shelf.store.counts
  await expect(open()).rejects.toMatchObject({ name: 'ObjectStoreError' })
  expect(shelf.store.counts.requests).toBe(requests + 1)
})
