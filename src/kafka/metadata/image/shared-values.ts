/**
 * Interns equal immutable values, such as replica lists, so that the metadata image holds each
 * once.
 */

/** Enough for every order of three among ten brokers. */
const VALUES_MAX = 1024
/** Longer values rarely repeat. */
const KEY_LENGTH_MAX = 512

/**
 * Lets the image hold equal immutable values only once: thousands of partitions have a few lists of
 * replicas between them. It remembers a bounded number of values, so equal ones may still be
 * different objects.
 */
export class SharedValues<T> {
  readonly #byKey = new Map<string, T>()

  /** Returns an earlier value with this key, or else `value`. Only equal values may share a key. */
  share(key: string, value: T): T {
    const known = this.#byKey.get(key)
    if (known !== undefined) return known
    if (this.#byKey.size === VALUES_MAX) this.#byKey.clear()
    if (key.length <= KEY_LENGTH_MAX) this.#byKey.set(key, value)
    return value
  }
}
