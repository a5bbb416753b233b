import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { projectRoot, run, temporaryFolder } from '../../test/harness/processes.ts'
import type { Goal, Job, Played } from './journal.ts'
import { Player } from './player.ts'
import { failureText, totalsText } from './report.ts'
import { Schedule } from './schedule.ts'
import { SUBJECTS, weightsOf } from './subjects.ts'

const MAIN = join(import.meta.dirname, 'main.ts')
const profiles = ['queue', 'quorum'] as const

function jobsOf(goal: Partial<Goal>, played: Job[] = [], elapsedMs = 0): Job[] {
  const whole = { profiles, count: null, minutes: null, min: 1, since: null, ...goal }
  const weights = weightsOf(profiles, new Map([['src/libraries/queue/api.ts', 9]]))
  const firstSeeds = { queue: 100, quorum: 500 }
  const schedule = new Schedule({ goal: whole, firstSeeds }, played, weights)
  return Array.from({ length: 100 }, () => schedule.next(elapsedMs) ?? []).flat()
}
const countsOf = (jobs: Job[]) =>
  profiles.map((it) => jobs.filter((job) => job.profile === it).length)

test('the profiles share a count by their weights, and each gets its minimum', () => {
  expect(countsOf(jobsOf({ count: 60 }))).toEqual([50, 10])
  expect(countsOf(jobsOf({ count: 60, min: 20 }))).toEqual([40, 20])
  expect(countsOf(jobsOf({ minutes: 1, min: 3 }, [], 60_000))).toEqual([3, 3])
  expect(jobsOf({ minutes: 1 }, [], 59_000)).toHaveLength(100)
})

test('after an interruption, exactly the seeds without a result are played', () => {
  const all = jobsOf({ count: 30 })
  const played = all.filter((_, index) => index < 12 && index !== 9)
  const rest = jobsOf({ count: 30 }, played)
  const bySeed = (a: Job, b: Job): number => a.seed - b.seed
  expect([...played, ...rest].sort(bySeed)).toEqual(all.sort(bySeed))
})

test('only code within the subject of a profile raises its weight', () => {
  const changes = [
    'src/libraries/queue/a.test.ts',
    'src/libraries/queue/README.md',
    'src/queues/a.ts',
  ]
  const weights = weightsOf(profiles, new Map(changes.map((path) => [path, 50])))
  expect([...weights.values()]).toEqual([1, 1])
  const paths = Object.values(SUBJECTS).flatMap((it) => it.split(' '))
  expect(paths.filter((path) => !existsSync(join(projectRoot, path)))).toEqual([])
})

test('a failure is printed with its command, and the totals count whole nodes apart', () => {
  const seed = { seed: 7, commit: 'abc', cpuMs: 2_000, elapsedMs: 0, failure: null }
  const failed: Played = { ...seed, profile: 'queue', failure: 'lost: a job' }
  expect(failureText(failed)).toBe(
    'queue, seed 7, at abc: lost: a job\n  again: node sim/main.ts --profile queue --seeds 1 --from 7',
  )
  const passed = profiles.map((profile) => ({ ...seed, profile }))
  expect(totalsText(profiles, [failed, ...passed])).toMatch(
    /with whole nodes +2 +1 +4 +2.00\nall +3 +1 .*\nSince the last failure: 2 seeds, 1 with whole/,
  )
})

test(
  'a player outlives a seed that hangs or crashes, and else keeps its process',
  { tags: 'ci' },
  async () => {
    const program = join(import.meta.dirname, 'player.fixture.ts')
    const [hasty, player] = [new Player(1, program), new Player(60_000, program)]
    onTestFinished(() => [hasty, player].forEach((it) => it.stop()))
    const job = (seed: number): Job => ({ profile: 'quorum', seed })
    for (const _ of 'ab') expect((await hasty.play(job(1)))?.failure).toMatch(/^hang: /)
    expect((await player.play(job(2)))?.failure).toMatch(/^crash: .*code 1\n[^]*a stray error/)
    expect((await player.play(job(4)))?.cpuMs).toBeGreaterThan(0)
    // The fixture reports its pid as its CPU time so far.
    expect(await player.play(job(5))).toEqual({ failure: null, cpuMs: 0 })
    await expect(player.play(job(3))).rejects.toThrow(/^Cannot load the profile[^]*no such module/)
  },
)

test(
  'a campaign goes on after an interruption, and the next plays other seeds',
  { tags: 'ci' },
  async () => {
    const cwd = temporaryFolder('campaign')
    const journal = join(cwd, '.cache/seeds/journal.jsonl')
    const seeds = () =>
      existsSync(journal) ? (readFileSync(journal, 'utf8').match(/(?<="seed":)\d+/g) ?? []) : []
    const args = (line: string) => [MAIN, ...`--jobs 1 ${line}`.trim().split(' ')]
    const campaign = (line: string) => run(process.execPath, args(line), { cwd })
    expect(await campaign('')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('no campaign'),
    })

    const first = spawn(process.execPath, args('--profile quorum --count 60'), { cwd })
    onTestFinished(() => void first.kill())
    await expect.poll(() => seeds().length, { timeout: 60_000, interval: 5 }).toBeGreaterThan(0)
    first.kill('SIGINT')
    expect((await once(first, 'exit'))[0]).toBe(130)
    appendFileSync(journal, '{"profile":"quo')
    const second = await campaign('')
    expect(second.code).toBe(0)
    expect(second.stdout).toMatch(/^Going on after \d+ seeds[^]*\nall +60 +0 /)

    expect((await campaign('--profile quorum --count 3')).stdout).toMatch(/\nall +3 +0 /)
    expect([seeds().length, new Set(seeds()).size]).toEqual([63, 63])
  },
)
