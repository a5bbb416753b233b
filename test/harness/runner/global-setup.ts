/** Runs once before all tests. The workers and every process that they start inherit what it sets. */
import { randomInt } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { isLong } from '../depth.ts'
import { killLeftBehind, unmountLeftBehind } from './left-behind.ts'

export default function setUp(): void {
  const { env } = process
  if (isLong) {
    env['TEST_SEED'] ??= String(randomInt(1, 900_000_000))
    console.log(`Seeds begin at TEST_SEED=${env['TEST_SEED']}`)
  }
  // Whatever tests leave among the temporary files goes with the run.
  const root = mkdtempSync(join(tmpdir(), 'highwater-tests-'))
  env['TEST_RUN_FOLDER'] = root
  env['TMPDIR'] = root
  // Workers and simulations load the sources. A shared cache halves the cost of each start.
  env['NODE_COMPILE_CACHE'] ??= join(root, 'compiled')
  // AWS's libraries would ask a metadata address for keys.
  env['AWS_EC2_METADATA_DISABLED'] = 'true'
  // Also after Ctrl-C, when vitest skips the teardown.
  process.once('exit', () => {
    killLeftBehind(root)
    unmountLeftBehind(root)
    if (env['HIGHWATER_KEEP'] !== '1') rmSync(root, { recursive: true, force: true })
  })
}
