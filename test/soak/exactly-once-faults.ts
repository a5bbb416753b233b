/**
 * Exactly once under faults. Three nodes run in network namespaces, each on a small disk of its own,
 * under the load of exactly-once-load.py. In the end no record may be repeated or lost. Needs root,
 * iproute2 and nftables.
 *
 *     node test/soak/exactly-once-faults.ts [--fault group-coordinator|transaction-coordinator|full-disk]
 *       [--rounds 10] [--seconds-max 900] [--rate 200] [--seed N] [--checkout DIR] [--logs DIR]
 *
 * Without `--fault` all three run at the same time, each on its own cluster. `--checkout` takes the
 * nodes from another checkout. `--logs` keeps what the nodes and the load have logged.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { HighwaterCluster } from '../harness/cluster.ts'
import { MAIN } from '../harness/command.ts'
import { HostNetwork } from '../harness/network.ts'
import { fillDisk, mountSmallDisks } from '../harness/small-disks.ts'
import { fewCoordinators } from '../harness/transactions.ts'
import { choiceOf, roundsFlags, roundsOptions } from './flags.ts'
import { Load } from './kill-load.ts'
import { needNetwork } from './needs.ts'
import { runRounds } from './rounds.ts'
import type { Note, RoundsOptions, Scene } from './rounds.ts'
import { commandSourceIn } from '../harness/checkouts.ts'

export const exactlyOnceFaults = [
  'group-coordinator',
  'transaction-coordinator',
  'full-disk',
] as const
type Fault = (typeof exactlyOnceFaults)[number]

/** Another node takes over after 9 s, and for the rest of the time clients can reach both. */
const CUT_MS = 20_000
/** Several request timeouts of the producers. */
const FULL_MS = 12_000
const NODES = [1, 2, 3]

export interface ExactlyOnceOptions extends RoundsOptions {
  readonly fault: Fault
  /** Another checkout, whose nodes run instead of this one's. */
  readonly checkout?: string | undefined
  /** A folder for what the nodes and the load have logged. */
  readonly logs?: string | undefined
}

export async function exactlyOnce(options: ExactlyOnceOptions, note: Note): Promise<void> {
  await needNetwork()
  await runRounds(options, (python, random) => createScene(python, random, options, note), note)
}

async function createScene(
  python: readonly string[],
  random: () => number,
  { fault, checkout, logs, rate, seed }: ExactlyOnceOptions,
  note: Note,
): Promise<Scene> {
  const network = await HostNetwork.create(NODES.length)
  const dataDir = await mountSmallDisks(NODES)
  const cluster = await HighwaterCluster.create({
    dataDir,
    settings: fewCoordinators,
    placeOf: (id) => network.placeOf(id),
    program: checkout === undefined ? MAIN : commandSourceIn(checkout),
  })
  await cluster.start()
  const script = join(import.meta.dirname, 'exactly-once-load.py')
  const load = new Load([...network.clients, ...python], cluster.bootstrap, { rate, seed, script })
  const ask = (command: 'leaders' | 'counts'): Promise<Record<string, unknown>> => {
    load.say(command)
    return load.answer()
  }
  const strike = (id: number): Promise<void> =>
    fault === 'full-disk'
      ? fillFor(FULL_MS, join(dataDir, `node-${id}`))
      : network.separateFor(CUT_MS, id)
  let round = 0
  let counts = {}
  return {
    load,
    calmMsMax: 1_000,
    async round() {
      const candidates = (await ask('leaders'))[fault] as number[]
      const victim = candidates[Math.floor(random() * candidates.length)] as number
      const startedAt = new Date().toISOString()
      const before = await ask('counts')
      await strike(victim)
      const commits = Number((await ask('counts'))['commits']) - Number(before['commits'])
      await load.nextAck()
      note(
        `${fault}, round ${++round}: node ${victim} at ${startedAt}, ${commits} commits during the fault`,
      )
    },
    async stop() {
      counts = await ask('counts')
      await cluster.stop()
    },
    notes: () => [`${fault}: ${JSON.stringify(counts)}`],
    lastWords: () => cluster.lastWords(),
    async close() {
      await Promise.all(cluster.nodes.map((node) => node.kill()))
      await network.close()
      if (logs === undefined) return
      mkdirSync(logs, { recursive: true })
      writeFileSync(join(logs, `${fault}-load.log`), load.wholeLog)
      for (const { id, child } of cluster.nodes) {
        writeFileSync(join(logs, `${fault}-node-${id}.log`), child.stderr)
      }
    },
  }
}

async function fillFor(durationMs: number, disk: string): Promise<void> {
  const free = fillDisk(disk)
  await sleep(durationMs)
  free()
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      fault: { type: 'string' },
      checkout: { type: 'string' },
      logs: { type: 'string' },
      ...roundsFlags({ rounds: 10, secondsMax: 900, rate: 200 }),
    },
  })
  const { fault: chosen, checkout, logs } = values
  const faults =
    chosen === undefined ? exactlyOnceFaults : [choiceOf('fault', chosen, exactlyOnceFaults)]
  const options = { ...roundsOptions(values), checkout, logs }
  // A failure must not end the other runs, which have yet to write their logs.
  const runs = faults.map((fault) => exactlyOnce({ ...options, fault }, console.log))
  await Promise.allSettled(runs)
  await Promise.all(runs)
}
