/** A step that several tests need. The first that asks runs it, and all get its result. */
export function once<T>(step: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined
  return () => (result ??= step())
}
