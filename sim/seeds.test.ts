/**
 * The seeds that every test run checks. They run in processes of the lowest priority, so they use
 * the time in which other tests wait. `npm test` has a third worker for this file, which only waits.
 */
import { constants, setPriority } from 'node:os'
import { join } from 'node:path'
import { test } from 'vitest'
import { Child } from '../test/harness/processes.ts'

const MAIN = join(import.meta.dirname, 'main.ts')
/** On two cores the seeds end only after all other tests. */
const TIMEOUT_MS = 3_600_000

test.concurrent.for([
  ['storage', 1, 500],
  ['storage', 501, 1000],
  ['cluster', 1, 250],
  ['cluster', 251, 500],
  ['security', 1, 10],
] as const)(
  '%s: seeds %i to %i',
  { timeout: TIMEOUT_MS },
  async ([profile, first, last], { expect, onTestFinished }) => {
    const count = last - first + 1
    const args = [`--profile=${profile}`, `--from=${first}`, `--seeds=${count}`, '--lines=40']
    const child = new Child(process.execPath, [MAIN, ...args])
    setPriority(child.pid, constants.priority.PRIORITY_LOW)
    onTestFinished(() => child.kill('SIGKILL'))
    const { code } = await child.ended
    expect(code, child.stdout + child.stderr).toBe(0)
    expect(child.stdout).toContain(`${profile}: ${count} seeds, 0 failed`)
  },
)
