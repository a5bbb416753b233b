import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const TIMEOUT_MS = 5_000

/**
 * How many bytes of each file are in the page cache, counted in whole pages. Node has no call for
 * this, so it runs util-linux's `fincore`. The result is empty where that fails.
 */
export async function bytesInPageCache(
  dir: string,
  names: readonly string[],
): Promise<Map<string, number>> {
  try {
    const args = ['--json', '--bytes', '--', ...names]
    const { stdout } = await promisify(execFile)('fincore', args, { cwd: dir, timeout: TIMEOUT_MS })
    const { fincore } = JSON.parse(stdout) as { fincore: Array<{ file: string; res: unknown }> }
    return new Map(fincore.map(({ file, res }) => [file, Number(res)]))
  } catch {
    return new Map()
  }
}
