/**
 * Rounds of a misfortune under load from librdkafka: the frame of every check that kills nodes, cuts their power or their network. What happens in a round, and to
 * whom, is a {@link Scene}.
 */
import { setTimeout as sleep } from 'node:timers/promises'

import { installConfluentKafka } from '../clients/install.ts'
import { installOrReport } from '../harness/install.ts'
import { randomNumbers } from '../harness/random.ts'
import { describeError } from '../harness/eventually.ts'
import type { Suite } from '../harness/suite.ts'
import type { Load } from './kill-load.ts'

export interface RoundsOptions {
  readonly rounds: number
  /** no further round begins after this long; too few rounds are a failure */
  readonly secondsMax: number
  /** records a second at most */
  readonly rate: number
  readonly seed: number
}

/** Brokers that run, and the load on them. */
export interface Scene {
  readonly load: Load
  /** Between two rounds, at most. */
  readonly calmMsMax: number
  /** When the first record is acknowledged. */
  prepare?(): Promise<void>
  /** The misfortune, until all is well again: throws when it is not. */
  round(): Promise<void>
  /** All rounds were good: the brokers stop in order. */
  stop(): Promise<void>
  /** What to say then. */
  notes(rounds: number, acknowledged: number): readonly string[]
  /** Throws what is wrong with all rounds together. */
  judge?(): void
  /** Of the brokers. */
  lastWords(): string
  /** Ends and removes what is left, also after a failure. */
  close(): Promise<void>
}

export interface Trouble {
  /** Of the check. */
  readonly name: string
  /** Why this machine cannot do it; null: it can. */
  readonly obstacle?: () => Promise<string | null>
  /** Starts the brokers, and the load with `command`. */
  readonly create: (command: readonly string[], random: () => number) => Promise<Scene>
}

/** After the last round there is so much time for the end. */
const END_SECONDS_MAX = 180

/** Runs the rounds as one check of `suite`. */
export async function runRounds(
  suite: Suite,
  options: RoundsOptions,
  { name, obstacle, create }: Trouble,
): Promise<void> {
  if (!suite.wants(name)) return
  const command = await installOrReport(suite, name, installConfluentKafka)
  if (command === undefined) return
  const reason = (await obstacle?.()) ?? null
  if (reason !== null) return suite.skip(name, reason)
  const play = async (): Promise<void> => {
    const random = randomNumbers(options.seed)
    await playRounds(suite, options, await create(command, random), random)
  }
  await suite.check(name, play, (options.secondsMax + END_SECONDS_MAX) * 1000)
}

async function playRounds(
  suite: Suite,
  { rounds, secondsMax, seed }: RoundsOptions,
  scene: Scene,
  random: () => number,
): Promise<void> {
  const { load } = scene
  let done = 0
  try {
    const endMs = performance.now() + secondsMax * 1000
    await load.nextAck()
    await scene.prepare?.()
    for (; done < rounds && performance.now() < endMs; done++) {
      await sleep(random() * scene.calmMsMax)
      await scene.round()
    }
    const { acknowledged } = await load.verify('finish')
    await scene.stop()
    for (const note of scene.notes(done, acknowledged)) suite.note(note)
    if (done < rounds) throw new Error(`only ${done} of ${rounds} rounds in ${secondsMax} s`)
    scene.judge?.()
  } catch (error) {
    // The cause first: what brokers have to say may be longer than what is shown.
    const words = `${describeError(error)}\nlibrdkafka: ${load.log}\n${scene.lastWords()}`
    throw new Error(`round ${done + 1}, seed ${seed}: ${words}`, { cause: error })
  } finally {
    await load.stop()
    await scene.close()
  }
}

/** The flags that all of these programs take, for `parseArgs`. */
export function roundsFlags(defaults: Omit<RoundsOptions, 'seed'>) {
  const flag = (value: number) => ({ type: 'string', default: String(value) }) as const
  return {
    rounds: flag(defaults.rounds),
    'seconds-max': flag(defaults.secondsMax),
    rate: flag(defaults.rate),
    seed: flag(Date.now() % 1_000_000),
  }
}

export function roundsOptions(
  values: Readonly<Record<keyof ReturnType<typeof roundsFlags>, string>>,
): RoundsOptions {
  return {
    rounds: Number(values.rounds),
    secondsMax: Number(values['seconds-max']),
    rate: Number(values.rate),
    seed: Number(values.seed),
  }
}
