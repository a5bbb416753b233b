/**
 * Power cuts of three nodes with default settings, under a consumer group (KIP-848) and a share
 * group. After one more cut, a node has lost its disk. No acknowledged record or commit is lost, no
 * accepted record comes again, and none is skipped.
 *
 *     node test/soak/power-cut-groups.ts [--rounds 20] [--seconds-max 600] [--rate 1000] [--seed N]
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { randomNumbers } from '../harness/random.ts'
import { describeError } from '../harness/eventually.ts'
import { roundsFlags, roundsOptions } from './flags.ts'
import { GroupLoad } from './group-load.ts'
import { summary } from './kill-load.ts'
import { needPoweredDisks } from './needs.ts'
import { NODE_IDS, PoweredCluster } from './powered-cluster.ts'
import type { Note, RoundsOptions } from './rounds.ts'

const CALM_MS_MAX = 700

export async function powerCutGroups(
  { rounds, secondsMax = Infinity, rate, seed }: RoundsOptions,
  note: Note,
): Promise<void> {
  await needPoweredDisks()
  const random = randomNumbers(seed)
  const power = await PoweredCluster.start(random, { hasDefaults: true })
  const load = new GroupLoad(power.cluster.bootstrap, rate, random)
  const endMs = performance.now() + secondsMax * 1000
  const recoveriesMs: number[] = []
  try {
    await load.start()
    await load.progress()
    while (recoveriesMs.length < rounds) {
      if (performance.now() > endMs) throw new Error(`the ${secondsMax} s are over`)
      await sleep(random() * CALM_MS_MAX)
      await power.cut()
      await power.maybeCutDuringStart()
      const startMs = Date.now()
      power.launch()
      await load.progress()
      recoveriesMs.push(Date.now() - startMs)
    }
    await power.cut()
    power.launchWithoutDiskOf(1 + Math.floor(random() * NODE_IDS.length))
    await load.progress()
    note(`${rounds} rounds and a lost disk, ${await load.finish()}`)
    note(`start to a commit and an acceptance in each partition: ${summary(recoveriesMs)}`)
  } catch (error) {
    const words = `${describeError(error)}\n${power.cluster.lastWords()}`
    throw new Error(`round ${recoveriesMs.length + 1}, seed ${seed}: ${words}`, { cause: error })
  } finally {
    await load.stop()
    await power.close()
  }
}

if (import.meta.main) {
  const options = roundsFlags({ rounds: 20, secondsMax: 600, rate: 1000 })
  await powerCutGroups(roundsOptions(parseArgs({ options }).values), console.log)
}
