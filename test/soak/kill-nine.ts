/**
 * kill -9 of a node at random moments under load from librdkafka (idempotent, acks=all, several partitions): after
 * every restart nothing acknowledged is missing, nothing is doubled or out of order, no offset has two values, and
 * committed group offsets are where they were.
 *
 *     node test/soak/kill-nine.ts [--rounds 200] [--seconds-max 1200] [--rate 3000] [--seed N] [--page-cache]
 *
 * `--page-cache` acknowledges what no disk has yet; without it a single node flushes first.
 * `TEST_BROKER=apache` kills Apache Kafka instead.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { ApacheNode } from '../harness/apache.ts'
import { testsApache, type Broker } from '../harness/broker.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import type { Child } from '../harness/processes.ts'
import { roundsFlags, roundsOptions } from './flags.ts'
import { Load, summary } from './kill-load.ts'
import { runRounds } from './rounds.ts'
import type { CreateScene, Note, RoundsOptions, Scene } from './rounds.ts'

interface MortalBroker extends Broker {
  readonly child: Child
  /** starts it without waiting for anything */
  launch(): void
  kill(): Promise<void>
}

/** How long the node lives after its first acknowledgement, and how many rounds end before there is one. */
const LIFE_MS_MAX = 700
const EARLY_KILLS = 0.15
const EARLY_KILL_MS_MAX = 300

export interface KillNineOptions extends RoundsOptions {
  /** The node acknowledges what no disk has yet. */
  readonly usesPageCache: boolean
}

export function killNine(options: KillNineOptions, note: Note): Promise<void> {
  const { rate, seed, usesPageCache } = options
  const settings = usesPageCache ? { 'log.flush.before.ack': 'false' } : {}
  const create: CreateScene = async (python, random) => {
    const broker = await (testsApache ? ApacheNode.create() : HighwaterNode.create({ settings }))
    await broker.start()
    return sceneOf(broker, new Load(python, broker.bootstrap, { rate, seed }), random)
  }
  return runRounds(options, create, note)
}

function sceneOf(broker: MortalBroker, load: Load, random: () => number): Scene {
  const recoveriesMs: number[] = []
  return {
    load,
    calmMsMax: LIFE_MS_MAX,
    async round() {
      await broker.kill()
      if (random() < EARLY_KILLS) {
        broker.launch()
        await sleep(random() * EARLY_KILL_MS_MAX)
        await broker.kill()
      }
      recoveriesMs.push(await recover(broker, load))
      await load.verify('verify')
    },
    stop: () => broker.stop(),
    notes: (rounds, acknowledged) => [
      `${rounds} rounds, ${acknowledged} records acknowledged, all there once and in order`,
      `exec to first acknowledged produce: ${summary(recoveriesMs)}`,
    ],
    lastWords: () => `broker: ${broker.child.lastWords()}`,
    close: async () => {
      await broker.child.stop(5_000)
    },
  }
}

/** Starts the broker again: how long it takes until something is acknowledged, in milliseconds. */
async function recover(broker: MortalBroker, load: Load): Promise<number> {
  // What the dead broker had answered is delivered by now, so the next acknowledgement is the new one's.
  await sleep(50)
  const acknowledged = load.nextAck()
  const startedMs = Date.now()
  broker.launch()
  return (await acknowledged) - startedMs
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      ...roundsFlags({ rounds: 200, secondsMax: 1200, rate: 3000 }),
      'page-cache': { type: 'boolean', default: false },
    },
  })
  await killNine({ ...roundsOptions(values), usesPageCache: values['page-cache'] }, console.log)
}
