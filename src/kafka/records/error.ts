/**
 * Why records could not be read:
 * - `RECORDS_DAMAGED`: the bytes are malformed.
 * - `RECORDS_TOO_LARGE`: the decompressed size exceeds the limit.
 * - `CODEC_UNAVAILABLE`: the codec is unknown, or not available on this platform.
 */
export type RecordsErrorCode = 'RECORDS_DAMAGED' | 'RECORDS_TOO_LARGE' | 'CODEC_UNAVAILABLE'

/** Thrown by readers and codecs. The gateway catches it and returns a refusal. */
export class RecordsError extends Error {
  override readonly name = 'RecordsError'
  readonly code: RecordsErrorCode

  constructor(code: RecordsErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}
