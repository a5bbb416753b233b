import { posix, resolve } from 'node:path'

/**
 * A path that begins with one slash stays so on Windows too. It may be a path of the simulated
 * disk, which knows neither drives nor backslashes; a real one leads to the same place either way.
 */
export function absolute(dir: string): string {
  return /^\/(?![/\\])/.test(dir) ? posix.resolve(dir) : resolve(dir)
}
