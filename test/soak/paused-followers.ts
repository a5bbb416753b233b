/**
 * Both followers of a partition stand still for 4 s, so that its leader hears neither them nor a
 * controller. The leader must stay, and librdkafka's producer with default settings, which is not
 * idempotent, must write no record twice.
 *
 *     node test/soak/paused-followers.ts [--rounds 20] [--seconds-max 600] [--rate 50] [--seed N]
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { HighwaterCluster } from '../harness/cluster.ts'
import { roundsFlags, roundsOptions } from './flags.ts'
import { Load } from './kill-load.ts'
import { runRounds } from './rounds.ts'
import type { Note, RoundsOptions, Scene } from './rounds.ts'

const PAUSE_MS = 4_000
const CALM_MS_MAX = 4_000

export function pauseFollowers(options: RoundsOptions, note: Note): Promise<void> {
  return runRounds(options, (python) => createScene(python, options), note)
}

async function createScene(python: readonly string[], options: RoundsOptions): Promise<Scene> {
  const cluster = await HighwaterCluster.create({})
  await cluster.start()
  const script = join(import.meta.dirname, 'paused-followers-load.py')
  const load = new Load(python, cluster.bootstrap, {
    script,
    rate: options.rate,
    seed: options.seed,
  })
  const followers = [cluster.node(2), cluster.node(3)]
  return {
    load,
    calmMsMax: CALM_MS_MAX,
    async round() {
      for (const { child } of followers) child.kill('SIGSTOP')
      await sleep(PAUSE_MS)
      for (const { child } of followers) child.kill('SIGCONT')
      await load.nextAck()
    },
    stop: () => cluster.stop(),
    notes: (rounds, records) => [`${rounds} pauses, ${records} records, each stored once`],
    lastWords: () => cluster.lastWords(),
    close: async () => {
      await Promise.all(cluster.nodes.map(({ child }) => child.stop(5_000)))
    },
  }
}

if (import.meta.main) {
  const { values } = parseArgs({ options: roundsFlags({ rounds: 20, secondsMax: 600, rate: 50 }) })
  await pauseFollowers(roundsOptions(values), console.log)
}
