/**
 * Bits flipped in flushed data of a real node: one at a time in a segment, in all segments at once, at random places, headers, bodies and indexes alike. After
 * each round everything is read through the protocol's own read path: what is served must be what was written, only the batches with a flipped bit may be
 * refused, and a scrub must have found what no read has.
 *
 *     node test/soak/bit-flips.ts [--flips 10000] [--seconds-max 1800] [--seed N]
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'

import { nodeIo } from '#foundation/io'
import { buildBatch, readBatchHeader, wholeBatches } from '#kafka/records'
import { LOG_CONFIG_DEFAULTS, LogManager } from '#storage/log'
import type { PartitionLog } from '#storage/log'
import { scrub } from '../../src/storage/log/maintenance.ts'
import { randomNumbers } from '../harness/random.ts'

const BATCHES = 200
const CONFIG = {
  ...LOG_CONFIG_DEFAULTS,
  segmentBytes: 16 * 1024,
  indexIntervalBytes: 1024,
  fileDeleteDelayMs: 0,
}

interface Written {
  readonly bytes: Buffer
  readonly baseOffset: number
  readonly offsetEnd: number
}

export interface FlipTotals {
  flips: number
  /** Of records: the batch was refused by a read. */
  refused: number
  /** Of indexes: nothing was served wrong; the scrub made the index anew. */
  indexes: number
}

/** Throws at the first flip that was not found, at anything wrong that was served, and at anything else that was lost. */
export async function bitFlips(options: {
  readonly flips: number
  /** A slower run fails. Default: no limit. */
  readonly secondsMax?: number
  readonly seed: number
}): Promise<FlipTotals> {
  const random = randomNumbers(options.seed)
  const dir = mkdtempSync(join(tmpdir(), 'highwater-bit-flips-'))
  const totals = { flips: 0, refused: 0, indexes: 0 }
  const endMs = performance.now() + (options.secondsMax ?? Infinity) * 1000
  try {
    const written = await fill(dir, random)
    const manager = await open(dir)
    const log = await manager.get('t', 0)?.open()
    if (log === undefined) throw new Error('Cannot flip bits: the log is not there')
    const segments = segmentsIn(log.dir)
    while (totals.flips < options.flips) {
      if (performance.now() > endMs) {
        throw new Error(`Cannot finish: ${totals.flips} flips in ${options.secondsMax} s`)
      }
      const flips = segments
        .slice(0, options.flips - totals.flips)
        .map((segment) => flipIn(log.dir, segment, random))
      await round(log, written, flips, random)
      for (const { isIndex } of flips) totals[isIndex ? 'indexes' : 'refused'] += 1
      totals.flips += flips.length
    }
    await manager.close()
  } finally {
    rmSync(dir, { recursive: true })
  }
  return totals
}

/** A file with one bit that is wrong. */
interface Flip {
  readonly name: string
  readonly path: string
  readonly isIndex: boolean
  readonly at: number
  readonly right: Buffer
  readonly wrong: Buffer
}

/** The files of each segment in which a flipped bit must be found. */
function segmentsIn(dir: string): string[][] {
  const names = readdirSync(dir).filter((name) => /\.(log|index|timeindex)$/.test(name))
  const segments = [...Map.groupBy(names.toSorted(), (name) => name.slice(0, 20)).values()]
  return segments.map((files, index) => {
    // The active segment's indexes are in memory and may be behind.
    const isActive = index === segments.length - 1
    return files.filter(
      (name) => name.endsWith('.log') || (!isActive && statSync(join(dir, name)).size > 0),
    )
  })
}

function flipIn(dir: string, files: readonly string[], random: () => number): Flip {
  const indexes = files.filter((name) => !name.endsWith('.log'))
  const isIndex = indexes.length > 0 && random() < 0.1
  const some = isIndex ? indexes : files.filter((name) => name.endsWith('.log'))
  const name = some[Math.floor(random() * some.length)] ?? ''
  const path = join(dir, name)
  const right = readFileSync(path)
  const at = Math.floor(random() * right.length)
  const wrong = Buffer.from(right)
  wrong[at] = (wrong[at] ?? 0) ^ (1 << Math.floor(random() * 8))
  writeFileSync(path, wrong)
  return { name, path, isIndex, at, right, wrong }
}

/** Reads everything, takes the flips in records back, and lets the scrub find the rest. */
async function round(
  log: PartitionLog,
  written: readonly Written[],
  flips: readonly Flip[],
  random: () => number,
): Promise<void> {
  const what = `bits flipped: ${flips.map(({ name, at }) => `byte ${at} of ${name}`).join(', ')}`
  const records = flips.filter(({ isIndex }) => !isIndex)
  const damaged = new Set(records.map(({ name, at }) => victim(written, name, at)))
  await check(log, written, damaged, what, random)
  for (const { path, right } of records) writeFileSync(path, right)
  const rebuilt = await scrub(log, atOnce)
  if (log.damage.length > 0) throw new Error(`${what}: damage is still known after its repair`)
  const indexes = flips.filter(({ isIndex }) => isIndex)
  for (const { name, path, wrong } of indexes) {
    const isReported = rebuilt.some((it) => it.startsWith(`segment ${Number.parseInt(name, 10)}:`))
    // A read that was led astray has made it anew already.
    if (!isReported && readFileSync(path).equals(wrong)) {
      throw new Error(`${what}: neither a read nor the scrub found the one in ${name}`)
    }
  }
  const left = indexes.length > 0 ? await scrub(log, atOnce) : []
  if (left.length > 0) throw new Error(`${what}: the index is not true: ${left.join()}`)
}

const atOnce = (): Promise<void> => Promise.resolve()

async function fill(dir: string, random: () => number): Promise<Written[]> {
  const manager = await open(dir)
  const log = await manager.openOrCreate('t', 0, 'AAAAAAAAAAAAAAAAAAAAAQ', CONFIG)
  for (let i = 0; i < BATCHES; i++) {
    const count = 1 + Math.floor(random() * 8)
    const records = Array.from({ length: count }, (_, record) => ({
      key: null,
      value: Buffer.alloc(20 + Math.floor(random() * 200), `${i}.${record} `),
    }))
    const buffer = buildBatch(records, { timestampMs: 1_700_000_000_000 + i })
    log.append({ buffer, header: readBatchHeader(buffer, 0) }, { leaderEpoch: Math.floor(i / 50) })
  }
  const options = { maxBytes: 1 << 20, offsetEndMax: log.logEnd, minOneBatch: true }
  const written: Written[] = []
  for (let offset = 0; offset < log.logEnd;) {
    const result = await log.read(offset, options)
    if (result.kind !== 'batches')
      throw new Error(`Cannot read back offset ${offset}: ${result.kind}`)
    for (const { position, sizeBytes, baseOffset, lastOffsetDelta } of wholeBatches(
      result.buffer,
    )) {
      const bytes = result.buffer.subarray(position, position + sizeBytes)
      written.push({ bytes, baseOffset, offsetEnd: baseOffset + lastOffsetDelta + 1 })
    }
    offset = result.offsetEnd
  }
  await manager.close()
  return written
}

function open(dir: string): Promise<LogManager> {
  // Ten thousand reports of damage are ten thousand lines.
  const metrics = { register: () => () => undefined, all: () => [] }
  const io = { ...nodeIo(), telemetry: { log: () => undefined, metrics } }
  return LogManager.open(io, {
    dirs: [dir],
    clusterId: 'bit-flips',
    nodeId: 1,
    format: true,
    configOf: () => CONFIG,
  })
}

/** The batch in which the byte lies. */
function victim(written: readonly Written[], name: string, at: number): Written {
  const first = written.findIndex(({ baseOffset }) => baseOffset === Number.parseInt(name, 10))
  let position = 0
  for (const batch of written.slice(first)) {
    position += batch.bytes.length
    if (at < position) return batch
  }
  throw new Error(`No batch has byte ${at} of ${name}`)
}

/** Reads from every batch on, with sizes of all kinds. */
async function check(
  log: PartitionLog,
  written: readonly Written[],
  damaged: ReadonlySet<Written>,
  what: string,
  random: () => number,
): Promise<void> {
  // In any order: what is known of the damage must not depend on where the first reader came from.
  const start = Math.floor(random() * written.length)
  for (let turn = 0; turn < written.length; turn++) {
    const index = (start + turn) % written.length
    const asked = written[index] as Written
    const { baseOffset, offsetEnd } = asked
    const offset = baseOffset + Math.floor(random() * (offsetEnd - baseOffset))
    const maxBytes = random() < 0.5 ? 1 : Math.floor(random() * 20_000)
    const result = await log.read(offset, { maxBytes, offsetEndMax: log.logEnd, minOneBatch: true })
    if (damaged.has(asked)) {
      if (result.kind !== 'corrupt') throw new Error(`${what}: offset ${offset} was ${result.kind}`)
      continue
    }
    if (result.kind !== 'batches' || result.buffer.length === 0) {
      throw new Error(`${what}: offset ${offset} is lost: ${result.kind}`)
    }
    let position = 0
    for (let next = index; position < result.buffer.length; next++) {
      const batch = written[next]
      if (batch === undefined || damaged.has(batch)) throw new Error(`${what}: too much was served`)
      const served = result.buffer.subarray(position, position + batch.bytes.length)
      if (!served.equals(batch.bytes)) throw new Error(`${what}: offset ${offset} was served wrong`)
      position += batch.bytes.length
    }
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      flips: { type: 'string', default: '10000' },
      'seconds-max': { type: 'string', default: '1800' },
      seed: { type: 'string', default: '1' },
    },
  })
  const options = {
    flips: Number(values.flips),
    secondsMax: Number(values['seconds-max']),
    seed: Number(values.seed),
  }
  const { flips, refused, indexes } = await bitFlips(options)
  console.log(
    `${flips} bit flips (seed ${options.seed}): ${refused} in records, each refused and nothing else; ${indexes} in indexes, each found and made anew; nothing wrong was served`,
  )
}
