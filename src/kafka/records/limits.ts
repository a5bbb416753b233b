/**
 * Limits on the memory and time that one batch may cost (docs/reference/limits.md). Kafka has none of these.
 * We need them because the event loop that checks a batch also sends heartbeats and votes.
 */

const MIB = 1024 * 1024

/** Any batch may expand to this size. Repetitive JSON can compress by a factor of a thousand. */
const PRODUCED_ALWAYS_BYTES = 16 * MIB
/** A batch above the default `max.message.bytes` may expand further, in proportion to its size. */
const PRODUCED_RATIO = 16
const PRODUCED_RATIO_UP_TO_BYTES = 64 * MIB

/**
 * Maximum number of records in a produced batch; the gateway checks each one. An uncompressed batch
 * of 1 MiB cannot hold this many. Java's producer splits a refused batch and sends it again.
 */
export const PRODUCED_RECORDS_MAX = 200_000

/**
 * The gateway renumbers records whose offset deltas are not 0, 1, 2 … only up to this total size.
 * Current clients never send such records, and a large batch would block the loop for a second.
 */
export const RENUMBERED_BYTES_MAX = 128 * 1024

/** Each zstd frame needs a new native decoder, which is slow to create. Most clients send one frame. */
export const ZSTD_FRAMES_MAX = 256

/** Default limit for decompressing a stored batch, which we or Apache Kafka accepted earlier. */
export const READ_LIMIT_BYTES = 256 * MIB

/**
 * Maximum decompressed size of a produced batch of `sizeBytes`. It is at least `maxMessageBytes`, so
 * that a topic never refuses compressed records that it would accept uncompressed.
 */
export function producedLimitBytes(sizeBytes: number, maxMessageBytes: number): number {
  const byRatio = Math.min(PRODUCED_RATIO * sizeBytes, PRODUCED_RATIO_UP_TO_BYTES)
  return Math.max(PRODUCED_ALWAYS_BYTES, maxMessageBytes, byRatio)
}
