/**
 * Consumers reset their connections in the middle of long responses. Meanwhile the node gives the
 * freed descriptors to new connections, and to the files of a topic whose segments roll.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished } from 'vitest'
import { encodeRequest, errorCodes, FetchRequest } from '#kafka/protocol'
import { createTopic } from '#client/admin'
import { connectTo, consume, produce } from '../harness/client.ts'
import { startOn } from '../harness/hooked-node.ts'
import { temporaryFolder } from '../harness/processes.ts'

const MARK = 'for-the-consumer'
const RECORD = Buffer.alloc(512 * 1024, MARK)
const RECORDS = 8
const CONSUMERS = 8
const BYSTANDERS = 8
/** Each write rolls a segment, so this bounds the number of files. */
const ROLLS_MAX = 2_000

/**
 * A preload that makes the runtime's thread pool late, as a busy machine or a slow disk does: every
 * other write to a socket begins after the event loop has gone on. Without it a stray write is rare.
 */
const LATE_WRITES = `
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
const { writev } = fs
let count = 0
fs.writev = (...args) => {
  if (fs.fstatSync(args[0]).isSocket() && count++ % 2 === 0) setTimeout(writev, 2, ...args)
  else writev(...args)
}
syncBuiltinESMExports()
`

const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 2 ** 30 }]
const FETCH = Buffer.concat(
  encodeRequest(
    FetchRequest,
    // Its response has no varints, so all before the records has a fixed size.
    4,
    { correlationId: 1, clientId: 'consumer' },
    { maxWaitMs: 0, minBytes: 1, topics: [{ topic: 'long', partitions }] },
  ),
)
/** Where the records begin in the response to {@link FETCH}. */
const RECORDS_POSITION = 56

/** Runs a node with `program`, causes `count` resets, and fails if any byte has gone to a wrong place. */
export async function checkResets(program: string, count: number): Promise<void> {
  const preload = join(temporaryFolder('preload'), 'late-writes.mjs')
  writeFileSync(preload, LATE_WRITES)
  const node = await startOn(program, '--import', preload)
  const client = await connectTo(node.plainPort, 120_000)
  onTestFinished(() => client.close())
  const long = await createTopic(client, { name: 'long' })
  const configs = { 'internal.segment.bytes': '100' }
  const rolling = await createTopic(client, { name: 'rolling', configs })
  for (let index = 0; index < RECORDS; index++) {
    expect(await produce(client, long, RECORD, { timeoutMs: 60_000 })).toBe(errorCodes.NONE)
  }
  const response = await fetchBytes(node.plainPort, Infinity)
  expect(response.length).toBeGreaterThan(RECORDS * RECORD.length)
  expect(response.readInt32BE(RECORDS_POSITION - 4)).toBe(response.length - RECORDS_POSITION)

  const wrong = { responses: 0, bystanders: 0 }
  const written: string[] = []
  let [begun, cutShort, isOver] = [0, 0, false]
  const consumer = async (): Promise<void> => {
    while (begun < count) {
      // Most reset at the first bytes, and some later.
      const readBytes = 1 + (begun++ % 4 === 0 ? (begun * 7_919) % RECORD.length : 0)
      const bytes = await fetchBytes(node.plainPort, readBytes)
      if (!isStartOf(response, bytes)) wrong.responses += 1
      if (bytes.length < readBytes) cutShort += 1
    }
  }
  const bystander = async (): Promise<void> => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the consumers end it
    while (!isOver) if (await getsBytesUnasked(node.plainPort)) wrong.bystanders += 1
  }
  const producer = async (): Promise<void> => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the consumers end it
    while (!isOver) {
      if (written.length > (begun / count) * ROLLS_MAX) await sleep(5)
      else {
        const value = `record ${written.length}`
        expect(await produce(client, rolling, value, { timeoutMs: 60_000 })).toBe(errorCodes.NONE)
        written.push(value)
      }
    }
  }
  await Promise.all([
    Promise.all(Array.from({ length: CONSUMERS }, consumer)).finally(() => (isOver = true)),
    ...Array.from({ length: BYSTANDERS }, bystander),
    producer(),
  ])

  expect(wrong, 'connections that got bytes of another').toEqual({ responses: 0, bystanders: 0 })
  // A node that is short of memory may close on a slow reader.
  expect(cutShort, 'connections that ended before their reset').toBeLessThan(count / 10)
  expect((await fetchBytes(node.plainPort, Infinity)).equals(response)).toBe(true)
  expect(await consume(client, rolling)).toEqual(written)
  expect(await node.process.stop(120_000)).toMatchObject({ code: 0 })
  expect(filesWithMark(node.dataDir)).toEqual([join('long-0', `${'0'.repeat(20)}.log`)])
}

/** Ignores the sizes of the frame and of the records: a node that is short of memory sends fewer batches. */
function isStartOf(response: Buffer, bytes: Buffer): boolean {
  const isSame = (start: number, end: number): boolean =>
    bytes.subarray(start, end).equals(response.subarray(start, Math.min(end, bytes.length)))
  return isSame(4, RECORDS_POSITION - 4) && isSame(RECORDS_POSITION, Infinity)
}

/** Fetches, and resets the connection when it has `readBytes` of the response, or all. */
function fetchBytes(port: number, readBytes: number): Promise<Buffer> {
  const socket = open(port)
  const chunks: Buffer[] = []
  let sizeBytes = 0
  socket.write(FETCH)
  socket.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    sizeBytes += chunk.length
    const frameBytes = sizeBytes < 4 ? Infinity : 4 + Buffer.concat(chunks, 4).readInt32BE(0)
    if (sizeBytes >= Math.min(readBytes, frameBytes)) socket.resetAndDestroy()
  })
  return new Promise((resolve) => socket.once('close', () => resolve(Buffer.concat(chunks))))
}

/** Connects for a moment, and sends nothing. */
function getsBytesUnasked(port: number): Promise<boolean> {
  const socket = open(port).resume()
  // A reset leaves no port in TIME_WAIT.
  socket.once('connect', () => setTimeout(() => socket.destroyed || socket.resetAndDestroy(), 10))
  return new Promise((resolve) => socket.once('close', () => resolve(socket.bytesRead > 0)))
}

function open(port: number): Socket {
  return connect(port, '127.0.0.1').on('error', () => {})
}

function filesWithMark(dataDir: string): string[] {
  return readdirSync(dataDir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((path) => readFileSync(path).includes(MARK))
    .map((path) => path.slice(dataDir.length + 1))
}
