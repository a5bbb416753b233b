import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** For the test runner: whatever tests and the processes that they start leave in the folder for temporary files goes with the run. */
export default function setUp(): () => void {
  const root = mkdtempSync(join(tmpdir(), 'highwater-tests-'))
  process.env['TMPDIR'] = root
  // Tests start hundreds of processes from the sources. A shared cache halves the cost of each start.
  process.env['NODE_COMPILE_CACHE'] ??= join(root, 'compiled')
  return () => rmSync(root, { recursive: true, force: true })
}
