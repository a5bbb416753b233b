/**
 * The floor of the case `limit`: a bare Node server that does the work on bytes, on one thread, and
 * nothing else. It understands only the requests of bench/lib/frames.ts.
 *
 * - Produce: computes each batch's CRC, decompresses it, and writes it through the page cache.
 *   For the loads on default settings, it answers after a flush (floor-flush.ts).
 * - Fetch: reads the batches, computes one CRC over them, and sends them. The last answer of each
 *   partition is kept for all who ask for the same.
 */
import { ftruncateSync, openSync, readSync, writeSync, writevSync } from 'node:fs'
import { createServer } from 'node:net'
import type { AddressInfo, Socket } from 'node:net'
import { join } from 'node:path'
import { BATCH_HEADER_SIZE, decompress } from '#kafka/records'
import { FrameReader } from '#kafka/rpc'
import { MIB } from '../lib/figures.ts'
import { FETCH_BYTES } from '../lib/frames.ts'
import { crc32c } from '../lib/native-crc.ts'
import { AT, CODECS } from './events.ts'
import { FloorFlush } from './floor-flush.ts'
import { fetchedSizeAt, PARTITION_ANSWER_BYTES, producedErrorAt } from './replay.ts'
import type { ProduceVersion } from './replay.ts'

/** Nobody reads these topics, so their files are emptied when they have the size of a segment. */
const SEGMENT_BYTES: Readonly<Record<string, number>> = {
  'limit-written': 128 * MIB,
  'limit-written-default': 128 * MIB,
  'limit-wide': 32 * MIB,
  'limit-wide-default': 32 * MIB,
  'limit-scattered': 32 * MIB,
}
const PRODUCE = 0
/** Behind the API's key and version, the correlation id and the client id. */
const HEADER_END = 2 + 2 + 4 + 2 + 'bench'.length

const [, folder = '.'] = process.argv.slice(2)

let flush: FloorFlush | undefined

/** Null for a topic that is acknowledged from the page cache. */
function flushOf(topic: string): FloorFlush | null {
  if (!topic.endsWith('-default')) return null
  return (flush ??= new FloorFlush(join(folder, 'ring'), writevSync))
}

/** One that is read holds batches of one size. */
class Log {
  end = 0
  readonly #topic: string
  readonly #file: number
  readonly #flush: FloorFlush | null
  #sizeBytes = 0
  #batchBytes = 0
  #batchRecords = 0
  #waiting: Socket[] = []
  #kept = { offset: -1, end: -1, response: Buffer.alloc(0) }

  constructor(topic: string, index: number) {
    this.#topic = topic
    this.#file = openSync(join(folder, `${topic}-${index}.log`), 'a+')
    this.#flush = flushOf(topic)
  }

  append(batch: Buffer): void {
    crc32c(batch.subarray(AT.attributes))
    const codec = CODECS[batch.readInt16BE(AT.attributes) & 7] ?? 'uncompressed'
    if (codec !== 'uncompressed') decompress(codec, batch.subarray(BATCH_HEADER_SIZE), MIB)
    if (this.#sizeBytes > (SEGMENT_BYTES[this.#topic] ?? Infinity)) {
      ftruncateSync(this.#file, 0)
      this.#sizeBytes = 0
    }
    const baseOffset = this.end
    batch.writeUIntBE(baseOffset, 2, 6)
    if (this.#flush === null) writeSync(this.#file, batch)
    else this.#flush.add(this.#file, batch)
    this.#sizeBytes += batch.length
    this.#batchBytes = batch.length
    this.#batchRecords = batch.readInt32BE(AT.recordCount)
    this.end += this.#batchRecords
    for (const socket of this.#waiting.splice(0)) this.send(socket, baseOffset)
  }

  send(socket: Socket, offset: number): void {
    if (offset === this.end) {
      this.#waiting.push(socket)
      return
    }
    if (this.#kept.offset !== offset || this.#kept.end !== this.end)
      this.#kept = { offset, end: this.end, response: this.#read(offset) }
    socket.write(this.#kept.response)
  }

  #read(offset: number): Buffer<ArrayBuffer> {
    const position = (offset / this.#batchRecords) * this.#batchBytes
    const sizeBytes = Math.min(FETCH_BYTES, this.#sizeBytes - position)
    const start = 4 + fetchedSizeAt(this.#topic) + 4
    const response = Buffer.allocUnsafe(start + sizeBytes).fill(0, 0, start)
    response.writeInt32BE(response.length - 4, 0)
    response.writeInt32BE(sizeBytes, start - 4)
    readSync(this.#file, response, start, sizeBytes, position)
    crc32c(response.subarray(start))
    return response
  }
}

const topics = new Map<string, Log[]>()

function logOf(topic: string, index: number): Log {
  const logs = topics.get(topic) ?? []
  if (logs.length === 0) topics.set(topic, logs)
  return (logs[index] ??= new Log(topic, index))
}

/** Version 7 or 9. A partition without records only learns its log end. */
function produce(socket: Socket, request: Buffer): void {
  const version = request.readInt16BE(2) as ProduceVersion
  const tagBytes = version === 9 ? 1 : 0
  // Tags, no transactional id, acks, the timeout, one topic.
  let position = HEADER_END + (version === 9 ? 1 + 1 + 2 + 4 + 1 : 2 + 2 + 4 + 4)
  const length = (sizeBytes: number): number => {
    if (version === 7) return request.readIntBE((position += sizeBytes) - sizeBytes, sizeBytes)
    for (let value = 0, shift = 0; ; shift += 7) {
      const byte = request[position++] as number
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value - 1
    }
  }
  const nameBytes = length(2)
  const topic = request.toString('latin1', position, (position += nameBytes))
  const count = length(4)
  const firstErrorAt = 4 + producedErrorAt(topic, version)
  const answerBytes = PARTITION_ANSWER_BYTES[version]
  const response = Buffer.allocUnsafe(firstErrorAt + count * answerBytes).fill(0)
  response.writeInt32BE(response.length - 4, 0)
  for (let done = 0; done < count; done++) {
    const log = logOf(topic, request.readInt32BE(position))
    position += 4
    const sizeBytes = length(4)
    response.writeUIntBE(log.end, firstErrorAt + done * answerBytes + 2 + 2, 6)
    if (sizeBytes > 0) log.append(request.subarray(position, position + sizeBytes))
    position += sizeBytes + tagBytes
  }
  const topicFlush = flushOf(topic)
  if (topicFlush === null) socket.write(response)
  else topicFlush.after(() => answerTogether(socket, response))
}

/** The answers of one round to one socket share a write. */
function answerTogether(socket: Socket, response: Buffer): void {
  if (socket.writableCorked === 0) {
    socket.cork()
    process.nextTick(() => socket.uncork())
  }
  socket.write(response)
}

/** Version 11. */
function fetch(socket: Socket, request: Buffer): void {
  // The replica, the wait, two sizes, the isolation level, the session, one topic.
  const nameAt = HEADER_END + 4 * 4 + 1 + 8 + 4 + 2
  const nameEnd = nameAt + request.readInt16BE(nameAt - 2)
  const log = logOf(request.toString('latin1', nameAt, nameEnd), request.readInt32BE(nameEnd + 4))
  // One partition, its index, the leader's epoch.
  log.send(socket, request.readUIntBE(nameEnd + 4 + 4 + 4 + 2, 6))
}

const server = createServer({ noDelay: true }, (socket) => {
  const frames = new FrameReader(MIB)
  const serve = (request: Buffer): void =>
    (request.readInt16BE(0) === PRODUCE ? produce : fetch)(socket, request)
  socket.on('error', () => socket.destroy())
  socket.on('data', (chunk: Buffer) => {
    socket.cork()
    frames.push(chunk, serve)
    socket.uncork()
  })
})
server.listen(0, '127.0.0.1', () => {
  process.stdout.write(`port ${(server.address() as AddressInfo).port}\n`)
})
process.once('SIGTERM', () => process.exit(0))
