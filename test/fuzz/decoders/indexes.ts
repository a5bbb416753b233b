/** The files of a segment beside its batches, and walks over the batches themselves. Indexes are hints: a damaged one may answer anything that is an answer. */
import { writeInt64 } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { nodeClock } from '#foundation/io'
import { buildBatch, verifyBatch } from '#kafka/records'
import { DirWriter } from '../../../src/storage/log/disk/dir-writer.ts'
import { LogFile } from '../../../src/storage/log/disk/log-file.ts'
import { runReadsSync } from '../../../src/storage/log/disk/read-steps.ts'
import type { IndexFile } from '../../../src/storage/log/segments/index-file.ts'
import { OffsetIndex } from '../../../src/storage/log/segments/offset-index.ts'
import { findNextBatch, scanBatches } from '../../../src/storage/log/segments/scan.ts'
import { TimeIndex } from '../../../src/storage/log/segments/time-index.ts'
import { TxnIndex } from '../../../src/storage/log/segments/txn-index.ts'
import { sealBatches } from './batches.ts'
import { MemoryDisk } from './memory-disk.ts'
import { must, same } from './target.ts'
import type { Fate, Target } from './target.ts'

const PATH = 'file'
const BASE_OFFSET = 1000
const QUESTIONS = [-1, 0, BASE_OFFSET, BASE_OFFSET + 7, BASE_OFFSET + 10_000, 2 ** 40, 2 ** 63]
const HOT = true

function filesWith(bytes: Buffer): DirWriter {
  const disk = new MemoryDisk({ [PATH]: Buffer.from(bytes) })
  return new DirWriter({
    disk,
    clock: nodeClock,
    path: '/',
    openFilesMax: 4,
    synchronousWrites: true,
    onFailure: () => {},
  })
}

/** Every question has an answer, and cutting makes it no longer. */
function checkEntries(file: IndexFile, entryBytes: number, sizeBytes: number): void {
  runReadsSync(file.open(HOT))
  must(file.count >= 0 && file.count * entryBytes <= sizeBytes, `${file.count} entries`)
  for (const key of [0, 8, entryBytes - 8]) {
    const at = (buffer: Buffer, position: number): number =>
      buffer.readInt32BE(position + Math.max(Math.min(key, entryBytes - 4), 0))
    const count = runReadsSync(file.countKeysAtMost(5, at, HOT))
    must(count >= 0 && count <= file.count, `${count} of ${file.count} entries`)
  }
}

function ascending(prng: Prng, count: number, step: number): number[] {
  let value = 0
  return Array.from({ length: count }, () => (value += prng.int(1, step)))
}

const offsetIndex: Target = {
  name: 'offset-index',
  seeds: (prng) =>
    [0, 1, 20, 700].map((count) => {
      const bytes = Buffer.alloc(count * 8)
      const offsets = ascending(prng, count, 30)
      const positions = ascending(prng, count, 5000)
      for (let i = 0; i < count; i++) {
        bytes.writeInt32BE(offsets[i] as number, i * 8)
        bytes.writeInt32BE(positions[i] as number, i * 8 + 4)
      }
      return bytes
    }),
  read(input) {
    const files = filesWith(input)
    const index = new OffsetIndex(files, PATH, BASE_OFFSET)
    checkEntries(index.file, 8, input.length)
    const { count } = index.file
    const copy = new OffsetIndex(filesWith(Buffer.alloc(0)), PATH, BASE_OFFSET)
    copy.file.reset()
    for (let i = 0; i < count; i++) {
      const entry = runReadsSync(index.file.readEntry(i, HOT))
      copy.add(BASE_OFFSET + entry.readInt32BE(0), entry.readInt32BE(4))
    }
    copy.file.seal()
    same('the copy', copied(copy.file), input.subarray(0, count * 8))
    for (const question of QUESTIONS) {
      const floor = runReadsSync(index.floor(question, HOT))
      must(floor === null || Number.isInteger(floor.position), 'a floor that is none')
      runReadsSync(index.floorPosition(question, HOT))
    }
    for (const question of QUESTIONS.toReversed()) {
      const before = index.file.count
      index.file.truncateToEntries(runReadsSync(index.countBelow(question, HOT)))
      must(index.file.count <= before, 'longer after a cut')
    }
    return fateOf(count * 8, input)
  },
}

/** Refused: bytes of the file were passed over, a tail of zeros or half an entry. */
function fateOf(readBytes: number, input: Buffer): Fate {
  return readBytes === input.length ? 'read' : 'refused'
}

function copied(file: IndexFile): Buffer {
  return runReadsSync(
    (function* () {
      const parts: Buffer[] = []
      for (let i = 0; i < file.count; i++) parts.push(Buffer.from(yield* file.readEntry(i, HOT)))
      return Buffer.concat(parts)
    })(),
  )
}

const timeIndex: Target = {
  name: 'time-index',
  seeds: (prng) =>
    [0, 1, 20, 500].map((count) => {
      const bytes = Buffer.alloc(count * 12)
      const times = ascending(prng, count, 1000)
      const offsets = ascending(prng, count, 30)
      for (let i = 0; i < count; i++) {
        writeInt64(bytes, 1_700_000_000_000 + (times[i] as number), i * 12)
        bytes.writeInt32BE(offsets[i] as number, i * 12 + 8)
      }
      return bytes
    }),
  read(input) {
    const index = new TimeIndex(filesWith(input), PATH, BASE_OFFSET)
    runReadsSync(index.open(HOT))
    checkEntries(index.file, 12, input.length)
    const { count } = index.file
    for (const question of [...QUESTIONS, 1_700_000_005_000]) {
      const floor = runReadsSync(index.floor(question, HOT))
      must(floor === null || Number.isInteger(floor.offset), 'a floor that is none')
    }
    must((runReadsSync(index.last(HOT)) === null) === (count === 0), 'the last of none')
    for (const question of QUESTIONS.toReversed()) {
      const before = index.file.count
      index.truncate(runReadsSync(index.entriesBelow(question, HOT)))
      must(index.file.count <= before, 'longer after a cut')
    }
    return fateOf(count * 12, input)
  },
}

const TXN_BYTES = 34

const txnIndex: Target = {
  name: 'txn-index',
  seeds: (prng) =>
    [0, 1, 20, 200].map((count) => {
      const index = new TxnIndex(filesWith(Buffer.alloc(0)), PATH)
      index.file.reset()
      for (const last of ascending(prng, count, 50)) {
        const firstOffset = BASE_OFFSET + Math.max(last - prng.int(1, 100), 0)
        const lastOffset = BASE_OFFSET + last
        index.add({
          producerId: prng.int(0, 9),
          firstOffset,
          lastOffset,
          lastStableOffset: lastOffset + 1,
        })
      }
      return copied(index.file)
    }),
  read(input) {
    const index = new TxnIndex(filesWith(input), PATH)
    checkEntries(index.file, TXN_BYTES, input.length)
    const { count } = index.file
    for (const from of QUESTIONS) {
      const found = runReadsSync(index.entriesBetween(from, from + 1000, HOT))
      must(found.length <= count, `${found.length} of ${count} transactions`)
    }
    for (const question of QUESTIONS.toReversed())
      index.file.truncateToEntries(runReadsSync(index.countBelow(question, HOT)))
    must(index.file.count <= count, 'longer after a cut')
    return fateOf(count * TXN_BYTES, input)
  },
}

/** A segment's file: walked over with and without checking, and searched for what comes behind damage. */
const segment: Target = {
  name: 'segment',
  seeds: (prng) =>
    [1, 3, 20].map((count) => {
      let offset = BASE_OFFSET
      return Buffer.concat(
        Array.from({ length: count }, () => {
          const records = Array.from({ length: prng.int(1, 4) }, () => ({
            key: null,
            value: prng.bytes(20),
          }))
          const batch = buildBatch(records, { baseOffset: offset, leaderEpoch: 1, timestampMs: 1 })
          offset += records.length
          return batch
        }),
      )
    }),
  seal: sealBatches,
  memoryMax: (sizeBytes) => 8 * 1024 * 1024 + sizeBytes * 512,
  read(input) {
    const file = new LogFile(filesWith(input), PATH)
    const range = { file, from: 0, end: input.length, baseOffset: BASE_OFFSET }
    for (const verify of [false, true]) {
      let next = BASE_OFFSET
      let endOfLast = 0
      const end = runReadsSync(
        scanBatches(range, { verify, inPageCache: HOT }, (header, position) => {
          must(position === endOfLast, `a batch at ${position} behind ${endOfLast}`)
          must(header.baseOffset >= next, `offset ${header.baseOffset} after ${next}`)
          if (verify) same('what is wrong', verifyBatch(input, position, input.length), null)
          endOfLast = position + header.sizeBytes
          next = header.baseOffset + header.lastOffsetDelta + 1
          return true
        }),
      )
      must(end.position === endOfLast && end.offsetEnd === next, 'the end is not that of the last')
      must((end.problem === null) === (end.position === input.length), 'an end without a reason')
    }
    const found = runReadsSync(findNextBatch({ ...range, from: 1 }))
    if (found !== null) same('what is wrong', verifyBatch(input, found, input.length), null)
    return input.length > 0 && verifyBatch(input, 0, input.length) === null ? 'read' : 'refused'
  },
}

export const indexTargets: readonly Target[] = [offsetIndex, timeIndex, txnIndex, segment]
