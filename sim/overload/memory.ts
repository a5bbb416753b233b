/**
 * Counts a node's memory at its seams, without asking the server:
 *
 * - what it has taken from a socket, until it writes the answer to that request
 * - an answer, until the kernel has taken its last byte
 * - the buffer of a read from a segment, until the read ends
 *
 * Only what exceeds an allowance counts, because a node serves small requests without a budget.
 * Decoded requests, buffers that wait in a pool, and what a follower has fetched are not counted.
 */
import type { Connection, DiskFile, Io } from '#foundation/io'
import { KIB } from './profile.ts'

/** For the requests of one connection: one read of the socket. */
const REQUEST_ALLOWANCE_BYTES = 64 * KIB
/** For the answers of one connection, or one read: a short answer behind another, with headers. */
const ANSWER_ALLOWANCE_BYTES = 132 * KIB
const LENGTH_BYTES = 4

/** Adds bytes to one holder's sum, or takes them off when negative. */
type Account = (sizeBytes: number) => void

export class MemoryMeter {
  peakBytes = 0
  readonly #bytes = { requests: 0, answers: 0, reads: 0 }
  readonly #onPeak: () => void

  constructor(onPeak: () => void) {
    this.#onPeak = onPeak
  }

  describe(): string {
    const { requests, answers, reads } = this.#bytes
    return `${requests} bytes of requests, ${answers} of answers and ${reads} of reads`
  }

  /** The same seams, with each accepted connection and each segment watched. */
  watch(io: Io): Io {
    const { network, disk } = io
    const open = disk.open.bind(disk)
    const openAsync = disk.openAsync.bind(disk)
    disk.open = (path, mode) => this.#watchFile(open(path, mode))
    disk.openAsync = async (path, mode) => this.#watchFile(await openAsync(path, mode))
    const listen: Io['network']['listen'] = (options, accept) =>
      network.listen(options, (connection) => accept(this.#watchConnection(connection)))
    return { ...io, network: { ...network, listen } }
  }

  #watchFile(file: DiskFile): DiskFile {
    if (!file.path.endsWith('.log')) return file
    const readAsync = file.readAsync.bind(file)
    file.readAsync = (target, position) => {
      const account = this.#account('reads', ANSWER_ALLOWANCE_BYTES)
      account(target.length)
      return readAsync(target, position).finally(() => account(-target.length))
    }
    return file
  }

  /** Relies on two facts: each request has an answer, and each write is one whole answer. */
  #watchConnection(connection: Connection): Connection {
    const requests = this.#account('requests', REQUEST_ALLOWANCE_BYTES)
    const answers = this.#account('answers', ANSWER_ALLOWANCE_BYTES)
    const frames = new FrameSizes()
    const onData = connection.onData.bind(connection)
    const onClose = connection.onClose.bind(connection)
    const write = connection.write.bind(connection)
    const destroy = connection.destroy.bind(connection)
    const release = (): void => {
      requests(-Infinity)
      answers(-Infinity)
    }
    connection.onData = (handler) =>
      onData((chunk) => {
        frames.push(chunk)
        requests(chunk.length)
        handler(chunk)
      })
    connection.write = (buffers, onSent) => {
      const sizeBytes = buffers.reduce((sum, { length }) => sum + length, 0)
      requests(-frames.shift())
      answers(sizeBytes)
      return write(buffers, () => {
        answers(-sizeBytes)
        onSent?.()
      })
    }
    connection.destroy = () => {
      release()
      destroy()
    }
    connection.onClose = (handler) =>
      onClose((error) => {
        release()
        handler(error)
      })
    return connection
  }

  #account(kind: 'requests' | 'answers' | 'reads', allowanceBytes: number): Account {
    const bytes = this.#bytes
    let heldBytes = 0
    return (sizeBytes) => {
      bytes[kind] -= Math.max(0, heldBytes - allowanceBytes)
      heldBytes = Math.max(0, heldBytes + sizeBytes)
      bytes[kind] += Math.max(0, heldBytes - allowanceBytes)
      const countedBytes = bytes.requests + bytes.answers + bytes.reads
      if (countedBytes <= this.peakBytes) return
      this.peakBytes = countedBytes
      this.#onPeak()
    }
  }
}

/** The sizes of the frames in a stream, each with its length prefix. */
class FrameSizes {
  readonly #sizes: number[] = []
  #prefix: number[] = []
  /** What is missing of the last frame. */
  #restBytes = 0

  push(chunk: Buffer): void {
    let position = this.#restBytes
    while (position < chunk.length) {
      this.#prefix.push(chunk.readUInt8(position++))
      if (this.#prefix.length < LENGTH_BYTES) continue
      const length = Buffer.from(this.#prefix).readInt32BE()
      this.#prefix = []
      this.#sizes.push(LENGTH_BYTES + length)
      position += length
    }
    this.#restBytes = position - chunk.length
  }

  /** Removes the oldest. */
  shift(): number {
    return this.#sizes.shift() ?? 0
  }
}
