/**
 * Decodes gzip or zstd, reusing one native decoder and one output buffer for all batches.
 *
 * Node's public functions create a stream, a decoder and an output buffer for each batch. To avoid
 * that, this file calls the native handle of a zlib stream directly (`foundation/base/private-hooks.ts`). On a
 * runtime without that handle, all input is decoded by the public functions.
 */
import type { Transform } from 'node:stream'
import { zlibDecoderOf } from '#foundation/base'
import type { ZlibDecoder } from '#foundation/base'
import { kept, KEPT_BYTES } from './kept.ts'

/** Opens a stream, and names its flush mode for the last input. */
type Open = () => [stream: Transform, finish: number]

interface Decoder extends ZlibDecoder {
  readonly stream: Transform
  readonly finish: number
}

/** The spare byte tells output that ends at the limit from output that goes on. */
const keptOutput = kept(() => Buffer.allocUnsafeSlow(KEPT_BYTES + 1))

/** Small enough to stay in the processor's cache. */
const MEASURED_CHUNK_BYTES = 256 * 1024

export class KeptInflater {
  readonly #open: Open
  #decoder: () => Decoder | null

  constructor(open: Open) {
    this.#open = open
    this.#decoder = kept(() => decoderOf(open))
  }

  /** Returns null unless all of `bytes` is sound, and gives at most `limitBytes`. */
  inflate(bytes: Buffer, limitBytes: number): Buffer | null {
    const decoder = this.#decoder()
    if (decoder === null) return null
    const { stream, handle, left, finish } = decoder
    const output = keptOutput() as Buffer
    handle.reset()
    handle.writeSync(finish, bytes, 0, bytes.length, output, 0, limitBytes + 1)
    const freeBytes = left[0] as number
    if (!stream.destroyed && freeBytes > 0 && left[1] === 0) {
      return output.subarray(0, limitBytes + 1 - freeBytes)
    }
    this.#discard(stream)
    return null
  }

  /** Counts the output without keeping it. Stops at damage, and soon after `limitBytes`. */
  measure(bytes: Buffer, limitBytes: number): number {
    const decoder = this.#decoder()
    if (decoder === null) return 0
    const { stream, handle, left, finish } = decoder
    const output = keptOutput() as Buffer
    handle.reset()
    let sizeBytes = 0
    for (let rest = bytes.length; sizeBytes <= limitBytes; rest = left[1] as number) {
      handle.writeSync(finish, bytes, bytes.length - rest, rest, output, 0, MEASURED_CHUNK_BYTES)
      if (stream.destroyed) break
      sizeBytes += MEASURED_CHUNK_BYTES - (left[0] as number)
      if (left[0] !== 0) break
    }
    if (stream.destroyed || left[0] === 0 || left[1] !== 0) this.#discard(stream)
    return sizeBytes
  }

  /** Nothing of a batch that went wrong may reach the next. */
  #discard(stream: Transform): void {
    stream.destroy()
    this.#decoder = kept(() => decoderOf(this.#open))
  }
}

function decoderOf(open: Open): Decoder | null {
  const [stream, finish] = open()
  // The public call finds the error again, and reports it.
  stream.on('error', () => {})
  const decoder = zlibDecoderOf(stream)
  return decoder && { ...decoder, stream, finish }
}
