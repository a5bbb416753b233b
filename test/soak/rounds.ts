/**
 * Rounds of a misfortune under load from librdkafka: the frame of every check that kills nodes, cuts their power or their network. What happens in a round, and to
 * whom, is a {@link Scene}.
 */
import { setTimeout as sleep } from 'node:timers/promises'

import { installConfluentKafka } from '../clients/install.ts'
import { required } from '../harness/install.ts'
import { randomNumbers } from '../harness/random.ts'
import { describeError } from '../harness/eventually.ts'
import type { Load } from './kill-load.ts'

/** Takes a line that is worth reading: `annotate` in a test, `console.log` in a program. */
export type Note = (text: string) => unknown

export interface RoundsOptions {
  readonly rounds: number
  /** No further round begins after this long, and too few rounds are a failure. Tests set none. */
  readonly secondsMax?: number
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

/** Starts the brokers, and the load with `python`, which has librdkafka. */
export type CreateScene = (python: readonly string[], random: () => number) => Promise<Scene>

/** Plays the rounds. Throws what went wrong, with the round and the seed. */
export async function runRounds(
  { rounds, secondsMax = Infinity, seed }: RoundsOptions,
  create: CreateScene,
  note: Note,
): Promise<void> {
  const random = randomNumbers(seed)
  const scene = await create(await required(installConfluentKafka()), random)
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
    for (const text of scene.notes(done, acknowledged)) note(text)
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
