/** Decides which seed comes next. */
import type { ProfileName } from '../simulations.ts'
import type { Beginning, Job } from './journal.ts'

interface Lane {
  readonly profile: ProfileName
  readonly weight: number
  /** Those that have been played or given out. */
  readonly seeds: Set<number>
  nextSeed: number
}

export class Schedule {
  readonly #goal: Beginning['goal']
  readonly #lanes: readonly Lane[]

  /** A seed that an interruption has cut short is not among `played`, and so comes again. */
  constructor(
    { goal, firstSeeds }: Beginning,
    played: readonly Job[],
    weights: ReadonlyMap<ProfileName, number> = new Map(),
  ) {
    this.#goal = goal
    this.#lanes = goal.profiles.map((profile) => ({
      profile,
      weight: weights.get(profile) ?? 1,
      seeds: new Set(played.filter((it) => it.profile === profile).map(({ seed }) => seed)),
      nextSeed: firstSeeds[profile] ?? 1,
    }))
  }

  /** Null when the goal is reached. The minimums come first. */
  next(elapsedMs: number): Job | null {
    const { count, minutes, min } = this.#goal
    const short = this.#lanes.filter(({ seeds }) => seeds.size < min)
    const total = this.#lanes.reduce((sum, { seeds }) => sum + seeds.size, 0)
    const isOver = total >= (count ?? Infinity) || elapsedMs >= (minutes ?? Infinity) * 60_000
    if (isOver && short.length === 0) return null
    const shareOf = ({ seeds, weight }: Lane): number => seeds.size / weight
    const lane = (short.length > 0 ? short : this.#lanes).reduce((least, it) =>
      shareOf(it) < shareOf(least) ? it : least,
    )
    while (lane.seeds.has(lane.nextSeed)) lane.nextSeed += 1
    lane.seeds.add(lane.nextSeed)
    return { profile: lane.profile, seed: lane.nextSeed }
  }
}
