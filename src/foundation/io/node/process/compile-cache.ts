/**
 * Writes Node's cache of compiled modules to disk early. `bin/highwater.cjs` switches that cache
 * on. By itself Node writes the cache when the process exits, so the start after a crash would have
 * to compile everything again.
 */
import type * as Module from 'node:module'

/** Writes the cache now. Does nothing if it is up to date or off, or on Bun, which has none. */
export function saveCompileCache(): void {
  const { flushCompileCache }: Partial<typeof Module> = process.getBuiltinModule('node:module')
  flushCompileCache?.()
}
