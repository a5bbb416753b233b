/** Enlarges libuv's thread pool, so that one stalled disk cannot occupy all its threads. */

/**
 * Size of libuv's thread pool. With the default of four, calls to one stalled disk would take all
 * threads and block the other log dirs too.
 */
const THREADS = 16

/**
 * Sets the size of the pool, unless the user has. Call it before the first asynchronous file call,
 * which creates the pool.
 */
export function keepThreadsForOthers(): void {
  process.env['UV_THREADPOOL_SIZE'] ??= String(THREADS)
}
