/**
 * Four processes under pm2 share a node's directory, and add and work on jobs. Each round has a
 * `kill -9` of the host and a `pm2 reload` of all four. No confirmed job may be lost, and never may
 * two processes have the metadata log open. As a program it also demands that no `add` takes 3 s.
 *
 *     node test/soak/shared-node.ts [--rounds 50] [--fault both|kill|reload] [--seed N]
 */
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { openQueue } from '#libraries/queue/package'
import { readRunningNode } from '#app/node/address-file'
import { describeError, eventually } from '../harness/eventually.ts'
import { userPath } from '../harness/nodes.ts'
import { Child, runOk, temporaryFolder } from '../harness/processes.ts'
import { randomNumbers } from '../harness/random.ts'
import { pack, Project } from '../package/project.ts'
import { installTool, QUIET_TOOLS } from '../package/recipes/tools.ts'
import { choiceOf, countOf, numberFlag } from './flags.ts'
import type { Note } from './rounds.ts'

export interface SharedNodeOptions {
  readonly rounds: number
  readonly seed: number
  readonly fault?: 'both' | Fault
  /** Tests set none. */
  readonly addMsMax?: number
}

type Fault = 'kill' | 'reload'
type Event =
  | readonly ['started' | 'closed', pid: number, atMs: number]
  | readonly ['confirmed', { readonly id: string; readonly tookMs: number }, atMs: number]
  | readonly ['done' | 'crashed', string, atMs: number]

const PROCESS_COUNT = 4
const PATIENCE_MS = 120_000
const CALM_MS_MAX = 300
const WATCH_MS = 100
const APP = {
  name: 'app',
  script: 'app.mjs',
  exec_mode: 'cluster',
  instances: PROCESS_COUNT,
  wait_ready: true,
  listen_timeout: PATIENCE_MS,
  kill_timeout: PATIENCE_MS,
  // Otherwise pm2 gives up a program that is killed soon after many starts.
  max_restarts: 1000,
}

export async function sharedNode(options: SharedNodeOptions, note: Note): Promise<void> {
  const { rounds, seed, fault: chosen = 'both', addMsMax = Infinity } = options
  const random = randomNumbers(seed)
  const soak = await Soak.start()
  const faults: readonly Fault[] = chosen === 'both' ? ['kill', 'reload'] : [chosen]
  const slowestAddsMs = { kill: [] as number[], reload: [] as number[] }
  try {
    await soak.untilAllWork()
    for (let round = 0; round < rounds; round++) {
      for (const fault of faults) {
        await sleep(random() * CALM_MS_MAX)
        slowestAddsMs[fault].push(await soak.strike(fault))
      }
    }
    note(await soak.judge())
    for (const fault of faults) {
      const all = slowestAddsMs[fault].toSorted((a, b) => a - b)
      const figures = `median ${all[all.length >> 1]} ms, worst ${all.at(-1)} ms`
      note(`the slowest add of each of ${rounds} rounds of ${fault}: ${figures}`)
    }
    const slowestMs = Math.max(...Object.values(slowestAddsMs).flat())
    if (slowestMs > addMsMax)
      throw new Error(`an add took ${slowestMs} ms, allowed are ${addMsMax}`)
  } catch (error) {
    throw new Error(`seed ${seed}: ${describeError(error)}\n${soak.lastWords()}`, { cause: error })
  } finally {
    await soak.close()
  }
}

class Soak {
  readonly #data: string
  readonly #pm2: (...args: string[]) => Promise<unknown>
  readonly #daemon: Child
  readonly #watch = setInterval(() => this.#countNodes(), WATCH_MS)
  readonly #problems: string[] = []
  /** The processes that have started, and have neither closed nor been killed. */
  readonly #alive = new Set<number>()
  readonly #hosts = new Set<number>()
  /** By pid. */
  readonly #lastConfirmedMs = new Map<number, number>()
  readonly #confirmed = new Set<string>()
  readonly #done = new Set<string>()
  readonly #events: number
  #unread = ''
  #lastDoneMs = 0
  #idleMsMax = 0
  #slowestAddMs = 0

  static async start(): Promise<Soak> {
    const path = userPath(dirname(process.execPath))
    const project = await Project.install(await pack(), path)
    project.write('app.mjs', readFileSync(join(import.meta.dirname, 'shared-node-app.js')))
    project.write('pm2.json', JSON.stringify({ apps: [APP] }))
    project.write('events', '')
    return new Soak(project.folder, join(await installTool('pm2'), 'pm2'), path)
  }

  private constructor(cwd: string, pm2: string, path: string) {
    const env = { ...QUIET_TOOLS, PATH: path, PM2_HOME: temporaryFolder('pm2') }
    this.#data = join(cwd, 'data')
    this.#events = openSync(join(cwd, 'events'), 'r')
    this.#pm2 = (...args) => runOk(pm2, args, { cwd, env, timeoutMs: 4 * PATIENCE_MS })
    this.#daemon = new Child(pm2, ['start', 'pm2.json', '--no-daemon'], { cwd, env })
  }

  /** Waits until each of four processes has had a job confirmed, and a job is done. */
  async untilAllWork(): Promise<void> {
    const sinceMs = Date.now()
    await this.#until('all processes to add and work', () => {
      const adding = [...this.#alive].filter(
        (pid) => (this.#lastConfirmedMs.get(pid) ?? 0) > sinceMs,
      )
      return adding.length === PROCESS_COUNT && this.#lastDoneMs > sinceMs
    })
  }

  /** Resolves with the time of the slowest `add`, when all is well again. */
  async strike(fault: Fault): Promise<number> {
    this.#slowestAddMs = 0
    if (fault === 'reload') await this.#pm2('reload', APP.name)
    else {
      const { owner } = await eventually('a host', () => readRunningNode(this.#data) ?? undefined)
      if (!this.#alive.delete(owner.pid)) throw new Error(`the host ${owner.pid} is none of ours`)
      process.kill(owner.pid, 'SIGKILL')
    }
    await this.untilAllWork()
    return this.#slowestAddMs
  }

  /** Waits for the jobs that have been confirmed so far. Returns the counts. */
  async judge(): Promise<string> {
    const confirmed = [...this.#confirmed]
    const brokers = readRunningNode(this.#data)?.at?.addresses ?? []
    const queue = await openQueue<string>('jobs', { brokers })
    // A job is a dead letter after five interruptions.
    const dead = new Set<string | undefined>()
    const allEnded = async (): Promise<true> => {
      for await (const { value } of queue.deadLetters()) dead.add(value ?? undefined)
      this.#readEvents()
      const missing = confirmed.filter((id) => !this.#done.has(id) && !dead.has(id))
      if (missing.length > 0) throw new Error(`${missing.length} are missing, first ${missing[0]}`)
      return true
    }
    try {
      await eventually('the end of all jobs', allEnded, PATIENCE_MS)
    } finally {
      await queue.close()
    }
    if (this.#hosts.size < 2) this.#problems.push('the watch for two nodes has seen no takeover')
    if (this.#problems.length > 0) throw new Error(this.#problems.join('\n'))
    return `${confirmed.length} jobs confirmed, ${dead.size} dead, 0 lost; ${this.#hosts.size} hosts, never two at once; at most ${this.#idleMsMax} ms without a finished job`
  }

  lastWords(): string {
    return `pm2: ${this.#daemon.lastWords()}`
  }

  async close(): Promise<void> {
    clearInterval(this.#watch)
    // The four are in the process group of pm2.
    await this.#daemon.stop(0)
    closeSync(this.#events)
  }

  async #until(what: string, isSo: () => boolean): Promise<void> {
    const isOver = (): true | undefined => {
      this.#readEvents()
      if (!this.#daemon.running) this.#problems.push('pm2 has ended')
      return this.#problems.length > 0 || isSo() || undefined
    }
    await eventually(what, isOver, PATIENCE_MS)
    if (this.#problems.length > 0) throw new Error(this.#problems.join('\n'))
  }

  #readEvents(): void {
    const lines = (this.#unread + readFileSync(this.#events, 'utf8')).split('\n')
    this.#unread = lines.pop() ?? ''
    for (const line of lines) {
      const [kind, value, atMs] = JSON.parse(line) as Event
      if (kind === 'started') this.#alive.add(value)
      else if (kind === 'closed') this.#alive.delete(value)
      else if (kind === 'crashed') this.#problems.push(`a process has crashed: ${value}`)
      else if (kind === 'confirmed') {
        this.#confirmed.add(value.id)
        this.#lastConfirmedMs.set(Number.parseInt(value.id, 10), atMs)
        this.#slowestAddMs = Math.max(this.#slowestAddMs, value.tookMs)
      } else if (kind === 'done') {
        this.#done.add(value)
        this.#idleMsMax = Math.max(this.#idleMsMax, atMs - (this.#lastDoneMs || atMs))
        this.#lastDoneMs = atMs
      }
    }
  }

  /** Asks the kernel, and twice, because one node may end and the next begin between two looks. */
  #countNodes(): void {
    this.#readEvents()
    const hosts = [...this.#alive].filter(hasMetadataLogOpen).filter(hasMetadataLogOpen)
    for (const pid of hosts) this.#hosts.add(pid)
    if (hosts.length > 1) this.#problems.push(`${hosts.join(' and ')} run a node at once`)
  }
}

function hasMetadataLogOpen(pid: number): boolean {
  const folder = `/proc/${pid}/fd`
  return unlessGone(() =>
    readdirSync(folder).some((name) =>
      unlessGone(() => /__cluster_metadata-0\/\d+\.log$/.test(readlinkSync(join(folder, name)))),
    ),
  )
}

function unlessGone(look: () => boolean): boolean {
  try {
    return look()
  } catch {
    return false
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      rounds: numberFlag(50),
      seed: numberFlag(Date.now() % 1_000_000),
      fault: { type: 'string', default: 'both' },
    },
  })
  console.log(`seed ${values.seed}`)
  const fault = choiceOf('fault', values.fault, ['both', 'kill', 'reload'])
  const counts = { rounds: countOf(values, 'rounds'), seed: countOf(values, 'seed', 0) }
  await sharedNode({ ...counts, fault, addMsMax: 3000 }, console.log)
}
