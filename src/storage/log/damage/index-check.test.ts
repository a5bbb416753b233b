import { expect, test } from 'vitest'
import { Lives } from '../flush/processes.fixture.ts'
import { batch, EPOCH } from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'

test('a search for timestamp 0 finds the first record after a restart', async () => {
  const lives = new Lives(1)
  let log = await lives.open()
  for (let life = 0; life < 2; life++) {
    if (life > 0) log = await lives.reopenAfter('stop')
    for (let i = 0; i < 20; i++) log.append(batch({ timestampMs: 0 }), EPOCH)
  }
  expect(await lives.world.settle(log.offsetForTimestamp(0))).toMatchObject({ offset: 0 })
})

test.each([
  ['all', () => 0],
  ['the first', (offset: number) => (offset < 6 ? 0 : offset)],
])('a scrub finds nothing wrong where %s records have timestamp 0', async (_, timeOf) => {
  const lives = new Lives(1)
  const log = await lives.open()
  while (log.logEnd < 12) log.append(batch({ timestampMs: timeOf(log.logEnd) }), EPOCH)
  log.roll()
  expect(await lives.world.settle(scrub(log, async () => {}))).toEqual([])
})
