/**
 * Decodes gzip or zstd with the same native decoder and into the same memory each time.
 *
 * Node's own calls make a stream, a decoder and an output for each batch, which doubles the cost.
 * It has no public way to avoid that, so this drives a stream's handle as `processChunkSync` in
 * Node's lib/zlib.js does. Where the handle is missing, all input is left to the public calls.
 */
import type { Transform } from 'node:stream'
import { kept, KEPT_BYTES } from './kept.ts'

/** Opens a stream, and names its flush mode for the last input. */
type Open = () => [stream: Transform, finish: number]

interface Handle {
  reset(): void
  writeSync(
    flush: number,
    input: Buffer,
    inputStart: number,
    inputBytes: number,
    output: Buffer,
    outputStart: number,
    outputBytes: number,
  ): void
}

interface Decoder {
  /** An error destroys it, and closes the handle. */
  readonly stream: Transform
  readonly handle: Handle
  /** After a write: the bytes of output that are still free, and the bytes of input that are left. */
  readonly left: Uint32Array
  readonly finish: number
}

/** The spare byte tells output that ends at the limit from output that goes on. */
const keptOutput = kept(() => Buffer.allocUnsafeSlow(KEPT_BYTES + 1))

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
    // Nothing of a batch that went wrong may reach the next.
    stream.destroy()
    this.#decoder = kept(() => decoderOf(this.#open))
    return null
  }
}

function decoderOf(open: Open): Decoder | null {
  // These imitate the handle, and promise even less of it.
  if ('bun' in process.versions || 'deno' in process.versions) return null
  const [stream, finish] = open()
  // The public call finds the error again, and reports it.
  stream.on('error', () => {})
  const { _handle: handle, _writeState: left } = stream as {
    _handle?: Partial<Handle>
    _writeState?: unknown
  }
  const isKnown = typeof handle?.writeSync === 'function' && typeof handle.reset === 'function'
  if (!isKnown || !ArrayBuffer.isView(left)) return null
  return { stream, handle: handle as Handle, left: left as Uint32Array, finish }
}
