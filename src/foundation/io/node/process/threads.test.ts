/** @module-tag ci */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const MODULE = JSON.stringify(join(import.meta.dirname, 'threads.ts'))
/** The first asynchronous file call creates the pool. */
const PRINT_THREADS = `
  fs.stat('.', () => {})
  fs.writeSync(1, String(fs.readdirSync('/proc/self/task').length))
  process.exit()
`

test.runIf(process.platform === 'linux')('a process gets threads for more than one disk', () => {
  const threadsOf = (size: string | undefined): number => {
    const env = { ...process.env, UV_THREADPOOL_SIZE: size }
    const args = ['--eval', `require(${MODULE}).keepThreadsForOthers(); ${PRINT_THREADS}`]
    const { stdout } = spawnSync(process.execPath, args, { env, encoding: 'utf8' })
    return Number(stdout)
  }
  // A size that the user has set wins.
  expect(threadsOf(undefined)).toBe(threadsOf('4') + 12)
})
