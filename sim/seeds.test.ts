/**
 * The seeds that every test run checks. They run in processes of the lowest priority, so they use
 * the time in which other tests wait. `npm test` has a third worker for this file, which only waits.
 * Each profile has one process, because every process spends ten seconds of CPU on warming up.
 *
 * `npm test` must end within ten minutes, so `.ci/run` checks the later seeds with `SEEDS=later`.
 */
import { execFile } from 'node:child_process'
import { constants, setPriority } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { test } from 'vitest'

const MAIN = join(import.meta.dirname, 'main.ts')
/** On two cores the seeds end only after all other tests. */
const TIMEOUT_MS = 3_600_000

const FIRST = [
  ['storage', 1, 50],
  ['cluster', 1, 20],
  ['groups', 1, 4],
] as const
const LATER = [
  ['storage', 51, 400],
  ['cluster', 21, 200],
  ['outage', 21, 100],
  ['slow', 1, 30],
  ['groups', 5, 40],
  ['backup', 60, 73],
] as const
const IS_LATER = process.env['SEEDS'] === 'later'

/** The rarer things of the groups profile need the later seeds. */
const COMMON = 'new epochs, revocations, commits, accepts, releases, rejects, redeliveries'
const RARE =
  'upgrades, downgrades, static returns, regexes, members fenced, leaves, late commits refused, ' +
  'commits in transactions, added partitions, renews, redeliveries after a failover, ' +
  'aborted records, dead letters, last power cuts, lost tails'
/** What the report of each profile must have counted. */
const REACH: Partial<Record<string, string>> = {
  groups: IS_LATER ? `${COMMON}, ${RARE}` : COMMON,
  backup:
    'exact points, inexact points, gaps, new runs, takeovers, cleaned points, cleaned packs, ' +
    'deleted topics, restores, restores to another size, ' +
    'interrupted restores, restores during the faults, revived topics, ' +
    'wipes, rollbacks, clones, restarts, new lines, damaged objects',
}

test.concurrent.for([...(IS_LATER ? LATER : FIRST)])(
  '%s: seeds %i to %i',
  { timeout: TIMEOUT_MS },
  async ([profile, first, last], { expect, signal }) => {
    const count = last - first + 1
    const args = [`--profile=${profile}`, `--from=${first}`, `--seeds=${count}`, '--lines=40']
    // Not the harness's Child: that starts a new session, and Linux compares priorities only within
    // one.
    const run = promisify(execFile)(process.execPath, [MAIN, ...args], { signal })
    if (run.child.pid !== undefined) setPriority(run.child.pid, constants.priority.PRIORITY_LOW)
    const { stdout } = await run.catch((error: Error & { stdout: string }) => {
      throw new Error(`${error.message}\n${error.stdout}`)
    })
    expect(stdout).toContain(`${profile}: ${count} seeds, 0 failed`)
    for (const what of REACH[profile]?.split(', ') ?? []) {
      expect(stdout).toMatch(new RegExp(` [1-9]\\d* ${what}(,|\n)`))
    }
  },
)
