/**
 * Under load, one node grows to three, and `cluster grow` is killed once on the way. Then the first
 * machine is wiped, and nothing may be missing. It comes back with its unchanged command, and must
 * be able to stand in for the second.
 *
 *     node test/soak/grow.ts [--rounds 500] [--embedded 1,3] [--old path/to/older/highwater]
 */
import { deepStrictEqual, equal, match } from 'node:assert'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'

import { MAIN } from '../harness/command.ts'
import { describeError, eventually } from '../harness/eventually.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { Child, freePortRange, runOk, temporaryFolder } from '../harness/processes.ts'
import { countOf, numberFlag } from './flags.ts'
import { GrowLoad } from './grow-load.ts'
import type { Note } from './rounds.ts'

export interface GrowOptions {
  /** Rounds of the load in each phase. */
  readonly rounds: number
  /** The ids of the nodes that use `highwater/node`. The others use `highwater start`. */
  readonly embedded: readonly number[]
  /** The command of an older version, which runs the single node. */
  readonly old?: string | undefined
}

const EMBEDDED = join(import.meta.dirname, 'grow-embedded.ts')
const PATIENCE_MS = 180_000
const SETTINGS = {
  ...longTimeouts,
  'http.listener': '',
  'schema.registry.listener': '127.0.0.1:0',
  'offsets.topic.num.partitions': '2',
  'share.coordinator.state.topic.num.partitions': '2',
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.heartbeat.interval.ms': '500',
  'group.consumer.min.heartbeat.interval.ms': '500',
  'group.consumer.heartbeat.interval.ms': '500',
}

class Machine {
  registry: string | null = null
  child: Child | null = null
  readonly #data = join(temporaryFolder('grow'), 'data')
  readonly #id: number
  readonly #isEmbedded: boolean

  constructor(id: number, isEmbedded: boolean) {
    this.#id = id
    this.#isEmbedded = isEmbedded
  }

  /** Resolves with its address. @param members null for a single node on a free port */
  async start(members: string | null, old?: string): Promise<string> {
    const args = this.#isEmbedded && !old ? this.#program(members) : this.#command(members, old)
    const child = (this.child = new Child(process.execPath, args))
    await child.waitForOutput(/^Schema registry: \S+\n/m, PATIENCE_MS)
    this.registry = /^Schema registry: (\S+)/m.exec(child.stdout)?.[1] ?? null
    return /Kafka on ([\d.:]+)/.exec(child.stdout)?.[1] ?? ''
  }

  #program(members: string | null): string[] {
    const joining = members === null ? {} : { 'cluster.join': members, 'node.id': this.#id }
    return [EMBEDDED, JSON.stringify({ data: this.#data, settings: { ...SETTINGS, ...joining } })]
  }

  #command(members: string | null, main = MAIN): string[] {
    const settings = Object.entries(SETTINGS).flatMap((pair) => ['--set', pair.join('=')])
    const place =
      members === null
        ? ['--set', 'listeners=PLAINTEXT://127.0.0.1:0']
        : ['--join', members, '--node-id', String(this.#id)]
    return [main, 'start', '--data', this.#data, ...settings, ...place]
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    this.registry = null
    this.child?.kill(signal)
    await this.child?.ended
  }

  async wipe(): Promise<void> {
    await this.end('SIGKILL')
    rmSync(this.#data, { recursive: true })
  }
}

export async function grow({ rounds, embedded, old }: GrowOptions, note: Note): Promise<void> {
  const machineOf = (id: number): Machine => new Machine(id, embedded.includes(id))
  const machines = [machineOf(1), machineOf(2), machineOf(3)] as const
  const [first, second] = machines
  const load = new GrowLoad(() => machines.flatMap(({ registry }) => registry ?? []))
  try {
    const alone = await first.start(null, old)
    await load.during(alone, (more) => more(rounds))
    const workOffBacklog = await load.addBacklog(alone)
    await first.end('SIGTERM')

    const port = await freePortRange(6)
    const members = [0, 2, 4].map((shift) => `127.0.0.1:${port + shift}`).join(',')
    await first.start(members)
    await load.during(members, async (more) => {
      await Promise.all(machines.slice(1).map((it) => it.start(members)))
      await killGrowWhileCopying(members)
      note(await runGrow(members))
      await more(rounds)
      await first.wipe()
      await more(rounds)
    })
    await load.verify(members)
    await workOffBacklog(members)
    note(`the first machine is wiped, and all ${load.rounds} rounds are there`)

    await load.during(members, async (more) => {
      await first.start(members)
      note(await runGrow(members))
      await second.wipe()
      await more(rounds)
    })
    await load.verify(members)
    note(`it is back, the second is wiped, and all ${load.rounds} rounds are there`)
  } catch (error) {
    const words = machines.map(({ child }) => child?.lastWords())
    throw new Error([describeError(error), ...words].join('\n'), { cause: error })
  } finally {
    await Promise.all(machines.map((it) => it.end('SIGKILL')))
  }
}

/** The low rate keeps the copies from ending first. The next run raises it. */
async function killGrowWhileCopying(brokers: string): Promise<void> {
  const args = [MAIN, 'cluster', 'grow', '-b', brokers, '--throttle', '1KB']
  const command = new Child(process.execPath, args)
  const isCopying = (): true | undefined => command.stderr.includes('copying') || undefined
  await eventually('the copies', () => (command.running ? isCopying() : true), PATIENCE_MS)
  command.kill('SIGKILL')
  equal((await command.ended).signal, 'SIGKILL', command.lastWords())
}

async function runGrow(brokers: string): Promise<string> {
  const options = { timeoutMs: PATIENCE_MS }
  const args = [MAIN, 'cluster', 'grow', '-b', brokers]
  const { stdout } = await runOk(process.execPath, [...args, '--throttle', '1GB'], options)
  match(stdout, /survives the loss of any one node/)
  const again = await runOk(process.execPath, [...args, '--dry-run', '--format', 'json'], options)
  const { moves, voters, minimums } = (JSON.parse(again.stdout) as { plan: Record<string, []> })
    .plan
  deepStrictEqual([moves, voters, minimums], [[], [], []])
  return stdout
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      rounds: numberFlag(500),
      embedded: { type: 'string', default: '1,3' },
      old: { type: 'string' },
    },
  })
  const embedded = values.embedded.split(',').map(Number)
  await grow({ rounds: countOf(values, 'rounds'), embedded, old: values.old }, console.log)
}
