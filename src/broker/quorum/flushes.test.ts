/** What a quorum has on disk before it relies on it. */
import { expect, test } from 'vitest'
import { unflushed, unflushedBefore } from '../../foundation/simulated/disk/unflushed.fixture.ts'
import { Cluster } from './quorum-cluster.fixture.ts'

test('a fetched snapshot is on disk, under its name, before it replaces the log', async () => {
  const retention = { snapshotAfterBytes: 600, snapshotDelayMs: 0, retainedBytes: 1000 }
  const cluster = await Cluster.start({ voters: 1, observers: 1, overrides: { retention } })
  const away = cluster.members[1]!
  await cluster.propose('first')
  await cluster.converged(1)
  cluster.kill(away)
  for (let i = 0; i < 40; i++) await cluster.propose(`m${i}`)
  const { volume } = away.machine
  const early = unflushedBefore(volume, 'truncate', /\/0+\.log$/, /\.checkpoint$/)
  const { listener } = await cluster.boot(away)
  await cluster.converged(41)
  expect(listener.records.length).toBeLessThan(40)
  expect([early(), unflushed(volume, /\.checkpoint$/)]).toEqual([[], []])
})
