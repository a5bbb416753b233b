/**
 * Commits wait behind all that an fsync writes, so a large journal keeps its background fsyncs small.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { seeds } from '../../../../test/harness/depth.ts'
import { FIRST_SEGMENT, Lives } from '../flush/processes.fixture.ts'
import { batch, EPOCH } from '../logs.fixture.ts'
import { activeSegment } from '../log-state.ts'
import { journalPath, resizeTempFilePath } from './file.ts'
import type { Journal } from './journal.ts'

const MIB = 1024 * 1024
const JOURNAL_BYTES = 6 * MIB
const SEGMENT = new RegExp(`${FIRST_SEGMENT}.log`)

/** On top of the simulated disk's own 0.1 to 3 ms. */
const SLOW_SYNC_MS = 7

/** A log on a slow disk, whose journal has just begun to grow to its full size. */
async function growing(seed = 1, journalBytes = JOURNAL_BYTES) {
  const lives = new Lives(seed, { segmentBytes: 128 * MIB })
  lives.managerOptions = { journalBytes }
  const log = await lives.open()
  const { volume } = lives.machine
  volume.extraSyncMs = SLOW_SYNC_MS
  const isGrowing = (): boolean => volume.has(resizeTempFilePath('/d/log'))
  const unsyncedBytes = (): number => {
    const { sizeBytes, durability } = activeSegment(log.state)
    return sizeBytes - durability.syncedBytes
  }
  const commit = (valueBytes = 60_000): Promise<unknown> => {
    log.append(batch({ valueBytes }), EPOCH)
    return lives.world.settle(log.flush())
  }
  for (let count = 0; count < 100 && !isGrowing(); count++) await commit()
  expect(isGrowing()).toBe(true)
  return { lives, log, volume, commit, isGrowing, unsyncedBytes }
}

async function grown(seed = 1, journalBytes = JOURNAL_BYTES) {
  const scene = await growing(seed, journalBytes)
  await scene.lives.rest()
  expect(scene.volume.durableBytes(journalPath('/d/log'))?.length).toBeGreaterThan(journalBytes)
  return scene
}

test('on a slow disk, a busy segment is fsynced after about each half MiB, long before the ring is half full', async () => {
  const { commit, unsyncedBytes } = await grown()
  let mostBytes = 0
  for (let count = 0; count < 60; count++) {
    await commit()
    mostBytes = Math.max(mostBytes, unsyncedBytes())
  }
  expect(Math.floor(mostBytes / (MIB / 2))).toBe(1)
})

test('the journal takes larger commits, and fsyncs their segment later, only while the disk is fast', async () => {
  const { log, volume, commit, unsyncedBytes } = await grown(1, 16 * MIB)
  const journal = log.state.env.journal as Journal
  /** Of 40 commits, after those from which the journal learns. */
  const observe = async (extraSyncMs: number, learningCount: number) => {
    volume.extraSyncMs = extraSyncMs
    for (let count = 0; count < learningCount; count++) await commit(120_000)
    const { commits } = journal.stats
    let mostBytes = 0
    for (let count = 0; count < 40; count++) {
      await commit(120_000)
      mostBytes = Math.max(mostBytes, unsyncedBytes())
    }
    return { journaled: journal.stats.commits - commits, unsyncedMib: Math.floor(mostBytes / MIB) }
  }
  const slow = { journaled: 0, unsyncedMib: 0 }
  expect(await observe(SLOW_SYNC_MS, 0)).toEqual(slow)
  expect(await observe(0, 300)).toEqual({ journaled: 40, unsyncedMib: 4 })
  expect(await observe(40, 80)).toEqual(slow)
})

test('a small ring takes no larger commits on a fast disk', async () => {
  const lives = new Lives(1, { segmentBytes: 64 * MIB })
  lives.managerOptions = { journalBytes: MIB }
  const log = await lives.open()
  for (let count = 0; count < 30; count++) {
    log.append(batch({ valueBytes: 100_000 }), EPOCH)
    await lives.world.settle(log.flush())
  }
  expect(log.state.env.writer.device.fsyncSize.bytes).toBeGreaterThanOrEqual(MIB)
  expect((log.state.env.journal as Journal).stats).toMatchObject({ sizeBytes: MIB / 4, commits: 0 })
})

test.each(seeds(1, 4, 100))(
  'the large commits of a fast disk survive a power cut (seed %i)',
  async (seed) => {
    const { lives, log, volume, commit, unsyncedBytes } = await grown(seed)
    volume.extraSyncMs = 0
    for (let count = 0; count < 100 && unsyncedBytes() < MIB; count++) await commit(100_000)
    expect(unsyncedBytes()).toBeGreaterThanOrEqual(MIB)
    const { logEnd } = log
    expect((await lives.reopenAfter('powerCut')).logEnd).toBe(logEnd)
  },
)

test.each(seeds(1, 4, 100))(
  'commits go on during that fsync, and survive a power cut before or after its end (seed %i)',
  async (seed) => {
    const { lives, log, volume, commit, unsyncedBytes } = await grown(seed)
    volume.inject({ operations: ['sync'], path: SEGMENT, effect: { kind: 'delay', delayMs: 1000 } })
    for (let count = 0; count < 30; count++) await commit()
    expect(unsyncedBytes()).toBeGreaterThan(1.5 * MIB)
    expect((log.state.env.journal as Journal).stats.usedBytes).toBeGreaterThan(unsyncedBytes())
    if (seed % 2 === 0) await lives.world.run({ forMs: 1000 })
    await commit()
    const { logEnd } = log
    expect((await lives.reopenAfter('powerCut')).logEnd).toBe(logEnd)
  },
)

test('if that fsync fails, no later commit succeeds', async () => {
  const { volume, commit } = await grown()
  volume.inject({ operations: ['sync'], path: SEGMENT, effect: { kind: 'fail', code: 'NO_SPACE' } })
  const commitMany = async (): Promise<void> => {
    for (let count = 0; count < 35; count++) await commit()
  }
  await expect(commitMany()).rejects.toMatchObject({ code: 'FAILED' })
})

test('a stop does not wait until a slow disk has taken the whole larger journal', async () => {
  const { lives, log, volume, isGrowing } = await growing()
  const effect = { kind: 'delay', delayMs: 1000 } as const
  volume.inject({ operations: ['sync'], path: /part$/, times: Infinity, effect })
  const { logEnd } = log
  const startMs = lives.world.nowMs
  await lives.stop()
  expect(lives.world.nowMs - startMs).toBeLessThan(2000)
  expect([isGrowing(), (await lives.open()).logEnd]).toEqual([false, logEnd])
})
