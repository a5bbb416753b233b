/**
 * `npm run seeds`: plays new seeds of all profiles on all cores. See "A campaign" in `../README.md`.
 * Exits with 1 if a seed has failed, with 2 if it cannot run, and with 130 if it was interrupted.
 */
import { randomInt } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { currentCommit } from '../commit.ts'
import { Journal } from './journal.ts'
import type { Beginning, Goal } from './journal.ts'
import { readOptions, USAGE } from './options.ts'
import type { Options } from './options.ts'
import { Player, STOP_SIGNALS } from './player.ts'
import { failureText, totalsText } from './report.ts'
import { Schedule } from './schedule.ts'
import { changedLines, weightsOf } from './subjects.ts'

/** Above the seeds of the tests, and with room below 2^31. */
const FIRST_SEEDS = [1_000_000_000, 2_000_000_000] as const
const PROGRESS_EVERY_MS = 60_000

try {
  const options = readOptions(process.argv.slice(2))
  const journal = new Journal('.cache/seeds')
  process.exitCode = await run(journal, options).finally(() => journal.close())
} catch (error) {
  console.error(`${(error as Error).message}\n\n${USAGE}`)
  process.exitCode = 2
}

async function run(journal: Journal, options: Options): Promise<number> {
  const beginning = chooseCampaign(journal, options.goal)
  const { profiles, since } = beginning.goal
  const weights = weightsOf(profiles, since === null ? new Map() : changedLines(since))
  if (beginning === journal.beginning) console.log(`Going on after ${journal.played.length} seeds`)
  else journal.add(beginning)
  if (since !== null)
    console.log(`Weights: ${Array.from(weights, ([it, n]) => `${it} ${n.toFixed(1)}`).join(', ')}`)
  const isDone = await play(journal, new Schedule(beginning, journal.played, weights), options)
  const failed = journal.played.filter(({ failure }) => failure !== null)
  if (failed.length > 0) console.log(`\nAll failures:\n${failed.map(failureText).join('\n')}`)
  console.log(`\n${totalsText(profiles, journal.played)}`)
  if (isDone) return failed.length === 0 ? 0 : 1
  console.log('Interrupted: `npm run seeds` goes on')
  return 130
}

/** The last campaign if it is meant, or else a new one. */
function chooseCampaign({ beginning, played, seedEnds }: Journal, goal: Goal | null): Beginning {
  if (beginning !== null) {
    const isOpen = new Schedule(beginning, played).next(played.at(-1)?.elapsedMs ?? 0) !== null
    if (goal === null || (isOpen && isDeepStrictEqual(goal, beginning.goal))) return beginning
  }
  if (goal === null) throw new Error('Cannot go on: no campaign has begun here')
  const firsts = goal.profiles.map((it) => [it, seedEnds.get(it) ?? randomInt(...FIRST_SEEDS)])
  return { goal, firstSeeds: Object.fromEntries(firsts) as Beginning['firstSeeds'] }
}

/** Resolves with false if it was interrupted. */
async function play(journal: Journal, schedule: Schedule, options: Options): Promise<boolean> {
  const commit = currentCommit()
  const startMs = performance.now() - (journal.played.at(-1)?.elapsedMs ?? 0)
  const players = Array.from({ length: options.jobs }, () => new Player(options.hangMs))
  const stop = new AbortController()
  stop.signal.addEventListener('abort', () => players.forEach((it) => it.stop()))
  for (const signal of STOP_SIGNALS) process.on(signal, () => stop.abort())
  const progress = setInterval(() => {
    const failedCount = journal.played.filter(({ failure }) => failure !== null).length
    const minutes = Math.round((performance.now() - startMs) / 60_000)
    console.log(`${journal.played.length} seeds in ${minutes} min, ${failedCount} failed`)
  }, PROGRESS_EVERY_MS)

  let nowMs = performance.now() - startMs
  const keepPlaying = async (player: Player): Promise<void> => {
    while (!stop.signal.aborted) {
      // By the time in the journal, so that a later run finds the campaign ended too.
      const job = schedule.next(nowMs)
      if (job === null) return player.stop()
      const result = await player.play(job)
      if (result === null) return stop.abort()
      nowMs = Math.round(performance.now() - startMs)
      const played = { ...job, ...result, commit, elapsedMs: nowMs }
      journal.add(played)
      if (played.failure !== null) console.log(failureText(played))
    }
  }
  try {
    await Promise.all(players.map(keepPlaying))
    return !stop.signal.aborted
  } finally {
    clearInterval(progress)
    stop.abort()
  }
}
