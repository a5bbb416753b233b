/**
 * Power cuts of three nodes at once, under a consumer group (KIP-848) and a share group. Only their
 * topic sets `flush.before.ack`, as the manual advises. No acknowledged commit is lost, no accepted
 * record comes again, and none is skipped.
 *
 *     node test/soak/power-cut-groups.ts [--rounds 20] [--seconds-max 600] [--rate 1000] [--seed N]
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { PoweredDisks } from '../harness/powered-disks.ts'
import { randomNumbers } from '../harness/random.ts'
import { runSuite } from '../harness/suite.ts'
import { describeError } from '../harness/eventually.ts'
import type { Suite } from '../harness/suite.ts'
import { GroupLoad } from './group-load.ts'
import { summary } from './kill-load.ts'
import { PoweredCluster } from './powered-cluster.ts'
import { roundsFlags, roundsOptions } from './rounds.ts'
import type { RoundsOptions } from './rounds.ts'

const CALM_MS_MAX = 700
/** After the last round there is so much time for the end. */
const END_SECONDS_MAX = 180
const SETTINGS = {
  'log.flush.before.ack': 'false',
  'offsets.topic.num.partitions': '3',
  'share.coordinator.state.topic.num.partitions': '3',
}

async function cutPower(suite: Suite, { rounds, secondsMax, rate, seed }: RoundsOptions) {
  const random = randomNumbers(seed)
  const power = await PoweredCluster.start(random, { settings: SETTINGS })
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
    suite.note(`${rounds} rounds, ${await load.finish()}`)
    suite.note(`start to a commit and an acceptance in each partition: ${summary(recoveriesMs)}`)
  } catch (error) {
    const words = `${describeError(error)}\n${power.cluster.lastWords()}`
    throw new Error(`round ${recoveriesMs.length + 1}, seed ${seed}: ${words}`, { cause: error })
  } finally {
    await load.stop()
    await power.close()
  }
}

const { values } = parseArgs({ options: roundsFlags({ rounds: 20, secondsMax: 600, rate: 1000 }) })
await runSuite('power cuts under groups', {}, async (suite) => {
  const options = roundsOptions(values)
  const name = `${options.rounds} rounds of a power cut of three nodes, under both kinds of group`
  const obstacle = await PoweredDisks.obstacle()
  if (obstacle !== null) return suite.skip(name, obstacle)
  suite.note(`seed ${options.seed}`)
  const timeoutMs = (options.secondsMax + END_SECONDS_MAX) * 1000
  await suite.check(name, () => cutPower(suite, options), timeoutMs)
})
