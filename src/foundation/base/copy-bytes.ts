/**
 * Copies all of `source` into `target`, which must be large enough. Use it where either may be shared
 * between threads: there `set` and `copy` move one byte at a time, unless both are aligned alike.
 */
export function copyBytes(source: Uint8Array, target: Buffer, targetStart = 0): void {
  if (source.length > 0) target.fill(source, targetStart, targetStart + source.length)
}
