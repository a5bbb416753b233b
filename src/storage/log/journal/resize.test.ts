/** A journal is replaced by a larger one while it takes commits. */
import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import type { Machine } from '#foundation/simulated'
import { unflushedBefore } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import { LogError } from '../errors.ts'
import { LogManager } from '../log-manager.ts'
import { batch, EPOCH, SMALL } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { resizeTempFilePath } from './file.ts'
import { initialRingBytes, GROWTH_FACTOR } from './resize.ts'

const KIB = 1024
const MIB = 1024 * KIB
const JOURNAL_BYTES = 256 * KIB
const DIR = '/d/log'
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const CONFIG = { ...SMALL, segmentBytes: MIB }

/** A machine whose process commits to its logs in turn, one record at a time. */
class Run {
  readonly machine: Machine
  /** By partition, the end of the acknowledged records. */
  readonly acknowledged = [0, 0, 0, 0]
  commits = 0
  #manager: LogManager | null = null

  constructor(seed = 1) {
    this.machine = new World({ seed }).machine('a', { disk: { syncMs: [1, 2] } })
    this.machine.process('setup').io.disk.makeDirectory('/d')
  }

  get isGrowing(): boolean {
    return this.machine.volume.has(resizeTempFilePath(DIR))
  }

  get frames(): number {
    return this.#manager?.dirs[0]?.journalStats?.flushes ?? 0
  }

  get hasGrown(): boolean {
    return this.#manager?.dirs[0]?.journalStats?.sizeBytes === JOURNAL_BYTES
  }

  /** Starts to commit, and resolves when the journal begins to grow. */
  async begin(): Promise<void> {
    const { world } = this.machine
    const logs = await world.settle(this.#open())
    world.schedule(0, 'commit', () => {
      this.#commitForever(logs).catch((error: unknown) => world.fail(error))
    })
    await this.until(() => this.isGrowing)
  }

  async until(until: () => boolean): Promise<void> {
    await this.machine.world.run({ forMs: 1000, until })
    expect(until()).toBe(true)
  }

  async commitMore(count: number): Promise<void> {
    const { commits } = this
    await this.until(() => this.commits >= commits + count)
  }

  async expectAllAfterPowerCut(): Promise<void> {
    this.machine.powerCut()
    this.machine.powerOn()
    const logs = await this.machine.world.settle(this.#open())
    const lost = logs.filter(({ logEnd, partition }) => logEnd < this.acknowledged[partition]!)
    expect([lost.length, this.isGrowing]).toEqual([0, false])
  }

  async #open(): Promise<PartitionLog[]> {
    const { io } = this.machine.process('node')
    const options = { dirs: [DIR], clusterId: 'c', nodeId: 1, format: true, configOf: () => CONFIG }
    const manager = await LogManager.open(io, { ...options, journalBytes: JOURNAL_BYTES })
    this.#manager = manager
    return Promise.all(
      this.acknowledged.map((_, index) => manager.openOrCreate('t', index, TOPIC_ID, CONFIG)),
    )
  }

  async #commitForever(logs: readonly PartitionLog[]): Promise<void> {
    for (let turn = 0; ; turn++) {
      const log = logs[turn % logs.length] as PartitionLog
      const { logEnd } = log
      log.append(batch(), EPOCH)
      try {
        await log.flush()
        this.acknowledged[log.partition] = logEnd + 1
        this.commits += 1
      } catch (error) {
        if (!(error instanceof LogError) || error.code !== 'TOO_MANY_FILES') throw error
      }
    }
  }
}

test.each([
  [64 * MIB, 4 * MIB],
  [24 * MIB, 1.5 * MIB],
  [4 * MIB, MIB],
  [128 * KIB, 128 * KIB],
])('a journal of at most %i bytes begins with a ring of %i bytes', (bytesMax, bytes) => {
  expect(initialRingBytes(bytesMax)).toBe(bytes)
})

test('the largest journal stays below 2 GiB, so that a replay can read it', () => {
  const bytesMax = 2 ** 31
  let ringBytes = initialRingBytes(bytesMax)
  while (ringBytes * GROWTH_FACTOR <= bytesMax) ringBytes *= GROWTH_FACTOR
  expect(ringBytes).toBe(bytesMax - 4 * MIB)
})

test('a journal grows without flushing any segment, and the new file has the records that the segments lack', async () => {
  const run = new Run()
  await run.begin()
  const effect = { kind: 'delay', delayMs: 60_000 } as const
  run.machine.volume.inject({
    operations: ['sync'],
    path: /t-[01]\/.*log$/,
    times: Infinity,
    effect,
  })
  await run.until(() => run.hasGrown)
  // These do not fit the old ring.
  await run.commitMore(30)
  await run.expectAllAfterPowerCut()
})

test('the larger journal is on disk before it replaces the old one', async () => {
  const run = new Run()
  await run.begin()
  const early = unflushedBefore(run.machine.volume, 'rename', /part$/, /^content .*part$/)
  await run.until(() => run.hasGrown)
  expect(early()).toEqual([])
})

test('commits continue while the larger journal is written', async () => {
  const run = new Run()
  await run.begin()
  const effect = { kind: 'delay', delayMs: 60_000 } as const
  run.machine.volume.inject({ operations: ['sync'], path: /part$/, effect })
  await run.commitMore(30)
  expect(run.hasGrown).toBe(false)
})

test('a power cut at any moment while the journal grows loses nothing', async () => {
  for (let commits = 0, after = 0; after < 3; commits++) {
    const run = new Run(commits)
    await run.begin()
    await run.machine.world.run({ forMs: commits * 1.5 })
    if (run.hasGrown) after += 1
    await run.expectAllAfterPowerCut()
  }
})

test('the larger journal takes no frame until its name is durable', async () => {
  const run = new Run()
  await run.begin()
  const effect = { kind: 'fail', code: 'TOO_MANY_FILES' } as const
  const removeFault = run.machine.volume.inject({
    operations: ['syncDirectory'],
    times: Infinity,
    effect,
  })
  await run.until(() => run.hasGrown)
  const { frames } = run
  // These sync their segments.
  await run.commitMore(6)
  expect(run.frames).toBe(frames)
  removeFault()
  await run.until(() => run.frames > frames + 1)
  await run.expectAllAfterPowerCut()
})

test.each(['write', 'sync', 'rename'] as const)(
  'if a %s of the larger journal finds no space, the old one stays in use and grows later',
  async (operation) => {
    const run = new Run()
    await run.begin()
    const effect = { kind: 'fail', code: 'NO_SPACE' } as const
    run.machine.volume.inject({ operations: [operation], path: /part$/, effect })
    await run.until(() => !run.isGrowing)
    expect(run.hasGrown).toBe(false)
    await run.until(() => run.hasGrown)
    await run.commitMore(2)
    await run.expectAllAfterPowerCut()
  },
)
