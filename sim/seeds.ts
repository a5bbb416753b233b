/** Runs many seeds of one profile. It shrinks each seed that fails, and prints how to repeat it. */
import { failureOf, Trace } from '#foundation/simulated'
import type { RunBounds, World } from '#foundation/simulated'
import { currentCommit } from './commit.ts'
import { Violation } from './violation.ts'

/** Limits what a seed draws, to shrink a failing run. */
export interface ProfileBounds {
  readonly operationsMax?: number
  readonly faultsMax?: number
}

export interface Outcome {
  readonly hash: string
  readonly virtualMs: number
  readonly events: number
  readonly starts: number
  /** How often something has happened that only some seeds have. The report sums them. */
  readonly counts?: Readonly<Record<string, number>>
  /** Null if all checks passed. */
  readonly failure: Error | null
  readonly lastLines: readonly string[]
}

interface Run {
  readonly world: World
  /** How often a node or a program has started. */
  readonly starts: number
  readonly counts?: Readonly<Record<string, number>>
}

/** Runs the world until the script has ended, or something has failed. */
export async function runToEnd(
  run: Run,
  script: () => Promise<void>,
  bounds: RunBounds,
): Promise<Outcome> {
  return outcomeOf(run, await failureOf(() => run.world.settle(script(), bounds)))
}

export function outcomeOf({ world, starts, counts = {} }: Run, failure: Error | null): Outcome {
  const { trace, nowMs: virtualMs, eventCount: events } = world
  return { hash: trace.hash, virtualMs, events, starts, counts, failure, lastLines: trace.lines }
}

/** A profile of the simulator. `draw` turns a seed into settings, and `run` runs them. */
export interface Simulation<
  Profile extends { readonly operations: number; readonly faults: number },
> {
  readonly name: string
  draw(seed: number, bounds: ProfileBounds): Profile
  /** One line for the report of a failed seed. */
  describe(profile: Profile): string
  run(profile: Profile, options: { readonly trace: Trace }): Promise<Outcome>
}

export interface SeedsOptions {
  readonly from: number
  readonly count: number
  /** No further seed starts after this much CPU time. */
  readonly secondsMax: number
  readonly bounds: ProfileBounds
  /** How many lines of a failed seed's trace are printed. */
  readonly linesMax: number
  /**
   * The mutant whose bug is patched in. The run then stops at the first failure, and does not
   * shrink it.
   */
  readonly mutant: string | null
  readonly print: (line: string) => void
  /** No further seed starts once it is aborted. */
  readonly signal?: AbortSignal
}

export interface SeedsReport {
  readonly seeds: number
  readonly failures: readonly number[]
  /** The sums of the outcomes' counts. */
  readonly counts: ReadonlyMap<string, number>
}

/** One seed in this many runs twice, and must give the same trace hash. */
const TWICE_EVERY = 100
const SHRINKS_MAX = 30
const ALL_LINES = 1_000_000
/** Matches the trace lines of client operations, faults and restarts. */
const HISTORY =
  / (clients\/client \d+: |applications\/app-[^:]+: |(groups|users)\/[^:]+: |nemesis: |program: |kill |power cut |start |node \d+ (ended|crashes|starts|pauses)|cut: )/

export async function runSeeds<
  Profile extends { readonly operations: number; readonly faults: number },
>(simulation: Simulation<Profile>, options: SeedsOptions): Promise<SeedsReport> {
  return new SeedsRun(simulation, options).toEnd()
}

/** Runs one seed without a trace and without stacks in errors, which is much faster. */
export async function runUntraced<
  Profile extends { readonly operations: number; readonly faults: number },
>(simulation: Simulation<Profile>, seed: number, bounds: ProfileBounds = {}): Promise<Outcome> {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  try {
    return await simulation.run(simulation.draw(seed, bounds), { trace: Trace.none })
  } finally {
    Error.stackTraceLimit = stackTraceLimit
  }
}

/** Runs one seed with all checks. One that fails runs again, to get its trace and stack. */
export async function playSeed<
  Profile extends { readonly operations: number; readonly faults: number },
>(
  simulation: Simulation<Profile>,
  seed: number,
  { bounds, linesMax }: Pick<SeedsOptions, 'bounds' | 'linesMax'>,
): Promise<Outcome> {
  const runTraced = (): Promise<Outcome> =>
    simulation.run(simulation.draw(seed, bounds), { trace: new Trace(linesMax) })
  if (seed % TWICE_EVERY !== 0) {
    const outcome = await runUntraced(simulation, seed, bounds)
    if (outcome.failure === null) return outcome
    const traced = await runTraced()
    return traced.failure === null ? outcome : traced
  }
  const outcome = await runTraced()
  if (outcome.failure !== null) return outcome
  const { hash } = await runTraced()
  if (hash === outcome.hash) return outcome
  const failure = new Violation('determinism', `seed ${seed} gave ${outcome.hash}, then ${hash}`)
  return { ...outcome, failure }
}

class SeedsRun<Profile extends { readonly operations: number; readonly faults: number }> {
  readonly #simulation: Simulation<Profile>
  readonly #options: SeedsOptions
  readonly #failures: number[] = []
  #seeds = 0
  #virtualMs = 0
  #starts = 0
  readonly #counts = new Map<string, number>()

  constructor(simulation: Simulation<Profile>, options: SeedsOptions) {
    this.#simulation = simulation
    this.#options = options
  }

  async toEnd(): Promise<SeedsReport> {
    const { from, count, secondsMax, mutant, print, signal } = this.#options
    const startedUs = cpuUs()
    for (let seed = from; seed < from + count; seed++) {
      if (cpuUs() - startedUs > secondsMax * 1e6 || signal?.aborted === true) break
      if (mutant !== null && this.#failures.length > 0) break
      await this.#one(seed)
    }
    const cpuSeconds = (cpuUs() - startedUs) / 1e6
    const virtualSeconds = this.#virtualMs / 1000
    print(
      `${this.#simulation.name}: ${this.#seeds} seeds, ${this.#failures.length} failed; ${Math.round(virtualSeconds)} virtual seconds in ${cpuSeconds.toFixed(1)} CPU seconds (${Math.round(virtualSeconds / cpuSeconds)} to 1), ${this.#starts} starts of a node`,
    )
    const counts = [...this.#counts].map(([what, sum]) => `${sum} ${what}`)
    if (counts.length > 0) print(`  ${counts.join(', ')}`)
    return { seeds: this.#seeds, failures: this.#failures, counts: this.#counts }
  }

  async #one(seed: number): Promise<void> {
    const outcome = await playSeed(this.#simulation, seed, this.#options)
    this.#seeds += 1
    this.#virtualMs += outcome.virtualMs
    this.#starts += outcome.starts
    for (const [what, count] of Object.entries(outcome.counts ?? {})) {
      this.#counts.set(what, (this.#counts.get(what) ?? 0) + count)
    }
    if (outcome.failure === null) return
    this.#failures.push(seed)
    await this.#report(seed, outcome)
  }

  async #report(seed: number, outcome: Outcome): Promise<void> {
    const { bounds, mutant, linesMax, print } = this.#options
    const simulation = this.#simulation
    const { failure, lastLines } = outcome
    print(`seed ${seed}: ${failure instanceof Violation ? failure.message : failure?.stack}`)
    print(`  at ${currentCommit()}: ${simulation.describe(simulation.draw(seed, bounds))}`)
    if (mutant !== null) {
      for (const line of lastLines) print(`  ${line}`)
      print(`  again: node sim/main.ts --mutant ${mutant} --seeds 1 --from ${seed} --lines 500`)
      return
    }
    const small = await this.#shrink(seed, outcome)
    const again = await simulation.run(simulation.draw(seed, small), {
      trace: new Trace(ALL_LINES),
    })
    print(`  the same with ${small.operationsMax} operations and ${small.faultsMax} faults:`)
    for (const line of again.lastLines.filter((line) => HISTORY.test(line))) print(`  ${line}`)
    print('  and at last:')
    for (const line of linesMax === 0 ? [] : again.lastLines.slice(-linesMax)) print(`  ${line}`)
    const size = flag('operations', small.operationsMax) + flag('faults', small.faultsMax)
    print(
      `  again: node sim/main.ts --profile ${simulation.name} --seeds 1 --from ${seed}${size} --lines 500`,
    )
  }

  /** Lowers the number of operations, then of faults, while the same checker still fails. */
  async #shrink(seed: number, { failure }: Outcome): Promise<Required<ProfileBounds>> {
    const drawn = this.#simulation.draw(seed, this.#options.bounds)
    let best = { operationsMax: drawn.operations, faultsMax: drawn.faults }
    const stillFails = async (candidate: typeof best): Promise<boolean> => {
      const outcome = await runUntraced(this.#simulation, seed, candidate)
      return checkerOf(outcome.failure) === checkerOf(failure)
    }
    for (let tries = 0, step = 0.5; tries < SHRINKS_MAX && step > 0.02; tries++) {
      if (best.operationsMax === 0) break
      const fewer = { ...best, operationsMax: Math.floor(best.operationsMax * (1 - step)) }
      if (await stillFails(fewer)) best = fewer
      else step /= 2
    }
    while (best.faultsMax > 0 && (await stillFails({ ...best, faultsMax: best.faultsMax - 1 }))) {
      best = { ...best, faultsMax: best.faultsMax - 1 }
    }
    return best
  }
}

function flag(name: string, value: number | undefined): string {
  return value === undefined || value === Infinity ? '' : ` --${name} ${value}`
}

function checkerOf(failure: Error | null): string | null {
  return failure instanceof Violation ? failure.checker : (failure?.name ?? null)
}

function cpuUs(): number {
  const { user, system } = process.cpuUsage()
  return user + system
}
