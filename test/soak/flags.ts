/** The flags that the soaks share when they run as programs. */
import type { RoundsOptions } from './rounds.ts'

/** A number for `parseArgs`. */
export function numberFlag(fallback: number) {
  return { type: 'string', default: String(fallback) } as const
}

export function roundsFlags(defaults: Required<Omit<RoundsOptions, 'seed'>>) {
  return {
    rounds: numberFlag(defaults.rounds),
    'seconds-max': numberFlag(defaults.secondsMax),
    rate: numberFlag(defaults.rate),
    seed: numberFlag(Date.now() % 1_000_000),
  }
}

/** Also prints the seed, which repeats the run's choices. */
export function roundsOptions(
  values: Readonly<Record<keyof ReturnType<typeof roundsFlags>, string>>,
): RoundsOptions {
  console.log(`seed ${values.seed}`)
  return {
    rounds: countOf(values, 'rounds'),
    secondsMax: countOf(values, 'seconds-max'),
    rate: countOf(values, 'rate'),
    seed: countOf(values, 'seed', 0),
  }
}

export function countOf<Flag extends string>(
  values: Readonly<Record<NoInfer<Flag>, string>>,
  flag: Flag,
  least = 1,
): number {
  const count = Number(values[flag])
  if (Number.isInteger(count) && count >= least) return count
  throw new Error(`Cannot use --${flag} ${values[flag]}: wanted a whole number from ${least} on`)
}

export function choiceOf<Choice extends string>(
  flag: string,
  value: string,
  choices: readonly Choice[],
): Choice {
  const choice = choices.find((it) => it === value)
  if (choice !== undefined) return choice
  throw new Error(`Cannot use --${flag} ${value}: allowed are ${choices.join(', ')}`)
}
