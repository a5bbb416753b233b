/**
 * Lazily creates and caches the memory and decoders that decompression reuses from one batch to the
 * next. A full garbage collection may free them.
 */

/**
 * The most output that kept memory takes. Clients fill a batch to about 1 MiB, some of them after
 * compression. The system provides only those pages that a batch has reached.
 */
export const KEPT_BYTES = 8 * 1024 * 1024

/**
 * Returns a function that makes something at its first use, and returns the same afterwards. A full
 * garbage collection frees it, and the next use makes it again. If `make` returns null, that is final.
 */
export function kept<T extends object>(make: () => T | null): () => T | null {
  let reference: WeakRef<T> | null | undefined
  return () => {
    if (reference === null) return null
    let value: T | null | undefined = reference?.deref()
    if (value !== undefined) return value
    value = make()
    reference = value === null ? null : new WeakRef(value)
    return value
  }
}
