/**
 * The segments are the truth: with any index removed, emptied or older, all answers stay the same.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import type { Prng } from '#foundation/base'
import { World } from '#foundation/simulated'
import { buildEndTransactionMarker, isControl } from '#kafka/records'
import { consume } from '../../../../sim/compaction/history.ts'
import { LOG_DIR } from '../../../../sim/compaction/replica.ts'
import { seeds } from '../../../../test/harness/depth.ts'
import { inTransaction, keyed, Rig, withRig } from '../compaction/cleaned-log.fixture.ts'
import { scrub } from '../maintenance.ts'
import { decodeAbortedTxns } from '../segments/txn-index.ts'
import { verifyPartition } from '../verify/verify-partition.ts'

const DIR = `${LOG_DIR}/t-0`
const TIME_MS_MAX = 400

interface Written {
  readonly offset: number
  readonly timestampMs: number
  readonly producerId: number
  readonly isMarker: boolean
  /** The offset of the marker that has aborted the batch. */
  abortedAt?: number
  /** The offset of the marker that has ended its transaction. */
  endedAt?: number
}

/** Writes random transactions of three producers, and remembers what became of each batch. */
class Writer {
  written: Written[] = []
  readonly #rig: Rig
  readonly #prng: Prng
  #clockMs = 10

  constructor(rig: Rig, prng: Prng) {
    this.#rig = rig
    this.#prng = prng
  }

  write(count: number): void {
    const prng = this.#prng
    for (let i = 0; i < count; i++) {
      // Times rise, with a peak now and then.
      const timestampMs = prng.chance(0.05) ? prng.int(1, TIME_MS_MAX) : ++this.#clockMs
      const producerId = prng.int(0, 3) || -1
      if (producerId !== -1 && prng.chance(0.3)) this.#end(producerId, timestampMs)
      else this.#data(producerId, timestampMs)
    }
  }

  endAll(): void {
    for (const producerId of [1, 2, 3]) this.#end(producerId, this.#clockMs)
    this.#rig.log.highWatermark = this.#rig.log.logEnd
  }

  /** Forgets what a truncation has removed. */
  truncateTo(offsetEnd: number): void {
    this.written = this.written.filter(({ offset }) => offset < offsetEnd)
    for (const batch of this.written) {
      if ((batch.endedAt ?? 0) < offsetEnd) continue
      delete batch.endedAt
      delete batch.abortedAt
    }
  }

  #data(producerId: number, timestampMs: number): void {
    const offset = this.#rig.log.logEnd
    const baseSequence = this.#dataOf(producerId).length
    const producer = { producerId, producerEpoch: 0, baseSequence, transactional: true }
    const options = producerId === -1 ? { timestampMs } : { ...producer, timestampMs }
    this.#rig.append([keyed(`k${offset}=v`, options)], 0)
    this.written.push({ offset, timestampMs, producerId, isMarker: false })
  }

  #end(producerId: number, timestampMs: number): void {
    const offset = this.#rig.log.logEnd
    const commit = this.#prng.chance(0.5)
    const what = { commit, coordinatorEpoch: 0, producerId, producerEpoch: 0 }
    this.#rig.append([buildEndTransactionMarker(what, { timestampMs })], 0)
    for (const batch of this.#dataOf(producerId).filter(({ endedAt }) => endedAt === undefined)) {
      batch.endedAt = offset
      if (!commit) batch.abortedAt = offset
    }
    this.written.push({ offset, timestampMs, producerId, isMarker: true })
  }

  #dataOf(producerId: number): Written[] {
    return this.written.filter((batch) => batch.producerId === producerId && !batch.isMarker)
  }
}

const diskOf = ({ machine }: Rig) => machine.process('operator').io.disk

function filesOf(rig: Rig, pattern: RegExp): Map<string, Buffer> {
  const disk = diskOf(rig)
  const paths = disk.list(DIR).map(({ name }) => `${DIR}/${name}`)
  const matching = paths.filter((path) => pattern.test(path)).sort()
  return new Map(matching.map((path) => [path, disk.readFile(path)]))
}

/** Returns true if a transaction index has lost an entry that its segment needs. */
function spoil(rig: Rig, prng: Prng, copies: readonly Map<string, Buffer>[]): boolean {
  const disk = diskOf(rig)
  const pattern = prng.pick([/index$/, /(index|snapshot)$/, /txnindex$/, /timeindex$/, /\.index$/])
  const share = prng.pick([0.3, 1])
  let hasLostAborts = false
  for (const [path, bytes] of filesOf(rig, pattern)) {
    if (!prng.chance(share)) continue
    const spoiled = prng.pick([undefined, Buffer.alloc(0), prng.pick(copies).get(path)])
    if (spoiled === undefined) disk.removeFile(path)
    else disk.writeFile(path, spoiled)
    hasLostAborts ||= path.endsWith('.txnindex') && (spoiled?.length ?? 0) < bytes.length
  }
  return hasLostAborts
}

async function wrongTxnIndexes(rig: Rig, firstDirtyOffset: number | null): Promise<string[]> {
  const offsets = { recoveryPoint: null, logStart: null, highWatermark: null, firstDirtyOffset }
  const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
  const findings = verifyPartition(diskOf(rig), DIR, { ...offsets, isCleanShutdown: true }, totals)
  const wrong: string[] = []
  for await (const { file, message } of findings)
    if (file.endsWith('.txnindex')) wrong.push(`${file}: ${message}`)
  return wrong
}

async function expectAnswers({ log }: Rig, { written }: Writer, prng: Prng, isCompacted: boolean) {
  const data = written.filter(({ isMarker }) => !isMarker)
  // Readers that begin anywhere, all at once.
  const starts = Array.from({ length: 20 }, () => prng.pick(data))
  await Promise.all(
    starts.map(async ({ offset, producerId, abortedAt }) => {
      if (isCompacted && abortedAt !== undefined) return
      const one = { maxBytes: 1, minOneBatch: true, offsetEndMax: log.logEnd }
      const read = await log.read(offset, { ...one, abortedTransactions: true })
      const listed = read.kind === 'batches' ? read.abortedTransactions : null
      const isListed = listed?.some((txn) => txn.producerId === producerId)
      expect(isListed, `offset ${offset}`).toBe(abortedAt !== undefined)
    }),
  )
  const visible = (await consume(log)).filter(
    ({ header, isAborted }) => !isControl(header) && !isAborted && header.recordCount > 0,
  )
  expect(visible.map(({ header }) => header.baseOffset)).toEqual(
    data.filter(({ abortedAt }) => abortedAt === undefined).map(({ offset }) => offset),
  )
  if (isCompacted) return
  for (let ms = prng.int(0, 9); ms <= TIME_MS_MAX; ms += 10) {
    const first = written.find(({ timestampMs }) => timestampMs >= ms)
    expect((await log.offsetForTimestamp(ms))?.offset, `time ${ms}`).toBe(first?.offset)
  }
  const latestMs = Math.max(...written.map(({ timestampMs }) => timestampMs))
  expect((await log.offsetOfMaxTimestamp())?.timestampMs).toBe(latestMs)
}

describe('with indexes that are removed, emptied or replaced by older copies', () => {
  test.each(seeds(12, 100, 2000))('a log gives the same answers (seed %i)', (seed) => {
    const world = new World({ seed })
    const prng = world.prng('test')
    const isCompacted = prng.chance(0.3)
    const rig = new Rig(world, 'a', {
      cleanupCompact: isCompacted,
      deleteRetentionMs: 2000,
      segmentBytes: prng.pick([600, 3000, 100_000]),
      indexIntervalBytes: prng.pick([1, 300]),
    })
    const writer = new Writer(rig, prng)
    const copies: Map<string, Buffer>[] = []

    async function round(): Promise<void> {
      const committedEnd = rig.log.logEnd
      writer.write(prng.int(5, 40))
      await rig.sleep(prng.pick([0, 10_000]))
      copies.push(filesOf(rig, /index$/))
      if (prng.chance(0.3)) {
        await rig.log.truncateTo(prng.int(committedEnd, rig.log.logEnd))
        writer.truncateTo(rig.log.logEnd)
      }
      writer.write(prng.int(5, 40))
      writer.endAll()
      await rig.sleep(10_000)
      const isClean = prng.chance(0.6)
      const { firstDirtyOffset } = rig.log.state.compaction
      if (isClean) await rig.manager.close()
      else rig.kill()
      const wereRight = isClean && (await wrongTxnIndexes(rig, firstDirtyOffset)).length === 0
      const hasLostAborts = spoil(rig, prng, copies)
      if (wereRight && hasLostAborts && !isCompacted)
        expect(await wrongTxnIndexes(rig, firstDirtyOffset)).not.toEqual([])
      await rig.start()
      rig.log.highWatermark = rig.log.logEnd
      if (prng.chance(0.7)) await expectAnswers(rig, writer, prng, isCompacted)
    }

    async function run(): Promise<void> {
      await rig.start()
      for (let i = 0; i < 3; i++) await round()
      await expectAnswers(rig, writer, prng, isCompacted)
      // The scrub restores the files, on which Apache Kafka would rely.
      await rig.sleep(10_000)
      await scrub(rig.log, async () => {})
      expect(await scrub(rig.log, async () => {})).toEqual([])
      const { firstDirtyOffset } = rig.log.state.compaction
      await rig.manager.close()
      expect(await wrongTxnIndexes(rig, firstDirtyOffset)).toEqual([])
      const indexed = [...filesOf(rig, /txnindex$/).values()].flatMap(decodeAbortedTxns)
      if (isCompacted) return
      const aborts = Map.groupBy(writer.written, ({ abortedAt }) => abortedAt ?? -1)
      aborts.delete(-1)
      expect(indexed.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset])).toEqual(
        [...aborts].sort(([a], [b]) => a - b).map(([marker, [first]]) => [first?.offset, marker]),
      )
    }
    return world.settle(run(), { forMs: 3_600_000 })
  })
})

test.each([
  ['at once', 0],
  ['at the first lookup, if times have long stood still', 20],
])('an older time index of the active segment is rebuilt %s', (_, plateauBatches) =>
  withRig({ cleanupCompact: false, segmentBytes: 2 ** 24, indexIntervalBytes: 1 }, async (rig) => {
    const append = (timestampMs: number, value = 'v'): void =>
      rig.append([keyed(`k=${value}`, { timestampMs })], 0)
    for (let i = 0; i < 3; i++) append(100)
    for (let i = 0; i < plateauBatches; i++) append(100, 'v'.repeat(100_000))
    await rig.sleep(10_000)
    const [[path, older] = ['', Buffer.alloc(0)]] = filesOf(rig, /timeindex$/)
    const peak = rig.log.logEnd
    for (const timestampMs of [900, 200, 300, 400]) append(timestampMs)
    await rig.manager.close()
    diskOf(rig).writeFile(path, older)
    await rig.start()
    for (const timestampMs of [500, 600]) append(timestampMs)
    expect(await rig.log.offsetForTimestamp(550)).toMatchObject({ offset: peak })
  })(),
)

test(
  'recovery adds the aborts that it replays to a transaction index that lacks them',
  withRig({ cleanupCompact: false }, async (rig) => {
    const abort = { commit: false, coordinatorEpoch: 0, producerId: 1, producerEpoch: 0 }
    rig.append([inTransaction('a=1', 1), buildEndTransactionMarker(abort, { timestampMs: 1 })], 0)
    await rig.sleep(200_000)
    rig.kill()
    const before = filesOf(rig, /txnindex$/)
    for (const path of before.keys()) diskOf(rig).removeFile(path)
    await rig.start()
    expect(rig.log.recovery.warnings).toEqual([expect.stringContaining('lacked 1 aborted')])
    await rig.manager.close()
    expect(filesOf(rig, /txnindex$/)).toEqual(before)
  }),
)
