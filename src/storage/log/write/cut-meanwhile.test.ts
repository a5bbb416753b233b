/**
 * A follower truncates its log while other work waits for a read. That work is paused at each of
 * its reads in turn. It may fail with LogError, but it must leave the log right.
 *
 * @module-tag ci
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Disk, DiskFile } from '#foundation/io'
import { ignoreLogError } from '../errors.ts'
import {
  batch,
  BY_COORDINATOR,
  crashCopy,
  EPOCH,
  FaultyDisk,
  freshUuid,
  logOf,
  marker,
  numbered,
  openManager,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { applyRetention, scrub } from '../maintenance.ts'
import type { PartitionLog } from '../partition-log.ts'

const NOW_MS = 1_700_000_100_000
const CONFIG = { ...SMALL, retentionMs: 1_000_000 }
/** In the first of three segments. */
const CUT = 10
const PER_SEGMENT = 30
const timeOf = (offset: number): number => NOW_MS - 1000 + offset

/** Pauses one read off the loop: before the disk does it, or before its caller sees the bytes. */
class PausingDisk {
  readonly disk: Disk
  #pause: { reads: number; when: string; reached: (resume: () => void) => void } | null = null

  constructor() {
    const { disk } = new FaultyDisk()
    this.disk = { ...disk, open: (path, mode) => this.#wrap(disk.open(path, mode)) }
  }

  /** Lets `reads` reads pass. Resolves, when the next one is paused, with a way to resume it. */
  pauseAfter(reads: number, when: string): Promise<() => void> {
    return new Promise((reached) => (this.#pause = { reads, when, reached }))
  }

  cancel(): void {
    this.#pause = null
  }

  #wrap(file: DiskFile): DiskFile {
    const readAsync: DiskFile['readAsync'] = async (target, position) => {
      const pause = this.#pause
      if (pause === null || pause.reads-- > 0) return file.readAsync(target, position)
      this.#pause = null
      const early = pause.when === 'after' ? await file.readAsync(target, position) : null
      await new Promise<void>((resume) => pause.reached(resume))
      return early ?? file.readAsync(target, position)
    }
    return { ...file, readAsync }
  }
}

let template = ''

beforeAll(async () => {
  template = temporaryDirectory()
  const { manager } = await openManager(template)
  const log = await manager.openOrCreate('t', 0, freshUuid(), CONFIG)
  for (let offset = 0; offset < 3 * PER_SEGMENT; offset++) {
    if (offset % PER_SEGMENT === 0) log.roll()
    log.append(batch({ timestampMs: timeOf(offset) }), EPOCH)
  }
  await manager.close()
})

afterAll(() => realDisk.removeTree(template))

const works: Record<string, (log: PartitionLog, mayRead: () => Promise<void>) => unknown> = {
  retention: (log) => applyRetention(log, NOW_MS),
  'a scrub': (log, mayRead) => scrub(log, mayRead),
  'a search by time': (log) => log.offsetForTimestamp(timeOf(PER_SEGMENT - 2)),
  'a search for the largest time': (log) => log.offsetOfMaxTimestamp(),
  'a read': (log) =>
    log.read(PER_SEGMENT - 2, { maxBytes: 1, minOneBatch: true, offsetEndMax: Infinity }),
}

async function expectWhole(log: PartitionLog, aborted: unknown[]): Promise<void> {
  expect([log.isUsable, log.logStart, log.damage]).toEqual([true, 0, []])
  const all = { maxBytes: 1e6, minOneBatch: true, offsetEndMax: Infinity }
  expect(await log.read(0, { ...all, abortedTransactions: true })).toMatchObject({
    offsetEnd: log.logEnd,
    abortedTransactions: aborted,
  })
  expect(await log.offsetForTimestamp(timeOf(CUT - 1))).toMatchObject({ offset: CUT - 1 })
  if (aborted.length > 0) return
  expect(await log.offsetOfMaxTimestamp()).toMatchObject({ offset: CUT - 1 })
}

describe.each(Object.entries(works))('a truncation during %s', (_, work) => {
  /** Returns false if the work needs no more than `reads` reads. */
  async function cutAtRead(reads: number, when: string, goesOn: boolean): Promise<boolean> {
    const pausing = new PausingDisk()
    const path = crashCopy(template)
    const { manager } = await openManager(path, { disk: pausing.disk, config: CONFIG })
    try {
      const log = await logOf(manager, 't', 0)
      log.highWatermark = log.logEnd
      const paused = pausing.pauseAfter(reads, when)
      const working = Promise.resolve(work(log, async () => {})).catch(ignoreLogError)
      const resume = await Promise.race([paused, working.then(() => null)])
      if (resume === null) return false
      await log.truncateTo(CUT)
      if (goesOn) await abortDuringLaterRead(log, pausing, resume, working)
      else resume()
      await working
      await expectWhole(log, goesOn ? [{ producerId: 7, firstOffset: CUT }] : [])
      return true
    } finally {
      pausing.cancel()
      await manager.close()
      realDisk.removeTree(path)
    }
  }

  test.each([
    ['before', false],
    ['after', false],
    ['after', true],
  ])(
    'that is paused %s a read leaves the log intact (appends follow: %s)',
    async (when, goesOn) => {
      let reads = 0
      while (await cutAtRead(reads, when, goesOn)) reads += 1
      expect(reads).toBeGreaterThan(0)
    },
  )
})

/** Resumes the work, and aborts a transaction while the work waits for its next read. */
async function abortDuringLaterRead(
  log: PartitionLog,
  pausing: PausingDisk,
  resume: () => void,
  working: Promise<unknown>,
): Promise<void> {
  const paused = pausing.pauseAfter(0, 'after')
  resume()
  const resumeAgain = await Promise.race([paused, working.then(() => null)])
  pausing.cancel()
  log.append(numbered(7, 0, { transactional: true }), EPOCH)
  log.append(marker(7, false), BY_COORDINATOR)
  // A roll writes the abort to the index file.
  log.roll()
  resumeAgain?.()
}
