/**
 * Chooses how many bytes a socket gets in one write. A socket reports only the end of a write, so a
 * slow reader would seem stalled during a long write. But a fast reader gets a quarter more
 * throughput from long writes.
 */

const BYTES_MIN = 256 * 1024
const BYTES_MAX = 2 * 1024 * 1024
/** A piece that takes longer than this marks its reader as slow. */
const SLOW_MS = 1_000
/**
 * A piece is at most this share of what was sent since the last slow one. It is small, because the
 * kernels' buffers take the first megabytes at once, however slow the reader is.
 */
const SHARE_MAX = 1 / 16

export class PieceSize {
  readonly #isEncrypted: boolean
  #promptBytes = 0

  /** @param isEncrypted pieces stay small, because TLS makes a copy of the whole write */
  constructor(isEncrypted: boolean) {
    this.#isEncrypted = isEncrypted
  }

  get bytesMax(): number {
    if (this.#isEncrypted) return BYTES_MIN
    return Math.min(Math.max(BYTES_MIN, Math.floor(this.#promptBytes * SHARE_MAX)), BYTES_MAX)
  }

  noteSent(sizeBytes: number, elapsedMs: number): void {
    this.#promptBytes = elapsedMs > SLOW_MS ? 0 : this.#promptBytes + sizeBytes
  }
}
