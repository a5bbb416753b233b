/**
 * Size of libuv's thread pool. With the default of four, calls to one stalled disk would take all
 * threads and block the other log dirs too. `bin/highwater.cjs` has the same number.
 */
const THREADS = 16

/**
 * Sets the size of the pool, unless the user has. Call it before the first asynchronous file call,
 * which creates the pool.
 *
 * Node 20 and 24.0 make such calls themselves to load ES modules, so there this comes too late and
 * only the launcher can set the size.
 */
export function keepThreadsForOthers(): void {
  process.env['UV_THREADPOOL_SIZE'] ??= String(THREADS)
}
