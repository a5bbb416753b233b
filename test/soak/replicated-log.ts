/**
 * Five processes share a state machine of `highwater/log/replicated` on three nodes. Processes and
 * leaders are killed, paused and cut off, and all nodes lose their power. Porcupine must find the
 * history linearizable, and must reject it with a planted stale read.
 *
 * With `--subject store` they share a store, and repeat requests under their ids. Each write also
 * sends a message, whose `done` must book it once.
 * With `--brokers apache` the nodes are Apache Kafka, and there are only kills and pauses.
 *
 *     node test/soak/replicated-log.ts [--operations 100000] [--rounds 1] [--processes 5] [--subject machine|store] [--brokers highwater|apache] [--seed N]
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { present } from '#foundation/base'
import { installPorcupine } from '../clients/install.ts'
import { describeError, eventually } from '../harness/eventually.ts'
import { required } from '../harness/install.ts'
import { Child, runOk, temporaryFolder } from '../harness/processes.ts'
import { randomNumbers } from '../harness/random.ts'
import { choiceOf, countOf, numberFlag } from './flags.ts'
import type { CopyOptions } from './replicated-log-copy.ts'
import { judgeHistory } from './replicated-log-history.ts'
import { COPY_COUNT, LOG_NAME, SITES } from './replicated-log-sites.ts'
import type { Site } from './replicated-log-sites.ts'
import type { Note } from './rounds.ts'

export interface ReplicatedLogOptions {
  /** At least so many are answered. */
  readonly operations: number
  /** Each round has every fault once. */
  readonly rounds: number
  readonly subject: CopyOptions['subject']
  readonly brokers: keyof typeof SITES
  /** Five at most, and by default. */
  readonly processes?: number
  readonly seed: number
}

const COPY = join(import.meta.dirname, 'replicated-log-copy.ts')
const REGISTERS = join(import.meta.dirname, 'replicated-log-registers.ts')
const CALLERS = 8
/** The callers pause so that their operations last through the faults. */
const ROUND_MS = 40_000
const COPY_PAUSE_MS = 3_000
const PATIENCE_MS = 180_000

export async function replicatedLog(options: ReplicatedLogOptions, note: Note): Promise<void> {
  const { operations, rounds, subject, brokers, seed, processes = COPY_COUNT } = options
  const [porcupine = ''] = await required(installPorcupine())
  const random = randomNumbers(seed)
  const site = await SITES[brokers](random)
  const copies = new Copies(
    site,
    subject,
    processes,
    (rounds * ROUND_MS * processes * CALLERS) / operations,
  )
  try {
    const faults = Array.from({ length: rounds }, () => faultsOf(site, copies)).flat()
    for (const [index, [name, strike]] of faults.entries()) {
      await copies.reach((operations * (index + 1)) / (faults.length + 1))
      note(`${name}, after ${copies.answerCount} operations`)
      await strike(await copies.leader(), Math.floor(random() * processes))
    }
    await copies.reach(operations)
    await copies.finish()
    note(await judgeHistory(porcupine, copies.files, random))
    if (subject === 'store') note(await checkBookings(site))
    await site.check?.()
  } catch (error) {
    const words = [describeError(error), copies.lastWords(), site.lastWords()]
    throw new Error(`seed ${seed}: ${words.join('\n')}`, { cause: error })
  } finally {
    await copies.close()
    await site.close()
  }
}

/** In a process of its own, because only the site's hosts reach its nodes. */
async function checkBookings({ brokers, withinOf }: Site): Promise<string> {
  const [program, ...args] = [...withinOf(0), process.execPath, REGISTERS, brokers, LOG_NAME]
  const { stdout } = await runOk(program, args, { timeoutMs: 3 * PATIENCE_MS })
  return stdout.trim()
}

/** Each resolves when its victims run again. */
function faultsOf(site: Site, copies: Copies) {
  const nodeOf = (id: number) => present(site.nodes[id - 1], 'A leader is one of the nodes')
  const faults: Site['faults'] = {
    'kill -9 of a process': (_, copy) => copies.restart(copy),
    async 'kill -9 of the leader'(leader) {
      const node = nodeOf(leader)
      await node.kill()
      node.launch()
      await node.ready()
    },
    'pause of a process': (_, copy) => pause(copies.at(copy), COPY_PAUSE_MS),
    'pause of the leader': (leader) => pause(nodeOf(leader).child, site.failoverMs),
  }
  return Object.entries({ ...faults, ...site.faults })
}

async function pause(child: Child, forMs: number): Promise<void> {
  child.kill('SIGSTOP')
  await sleep(forMs)
  child.kill('SIGCONT')
}

/** The processes. */
class Copies {
  /** One for each start of a process. They lie on none of the nodes' disks. */
  readonly files: string[] = []
  answerCount = 0
  readonly #site: Site
  readonly #subject: CopyOptions['subject']
  readonly #pauseMs: number
  readonly #folder = temporaryFolder('history')
  readonly #children: Child[]
  #leader: number | undefined

  constructor(site: Site, subject: CopyOptions['subject'], count: number, pauseMs: number) {
    this.#site = site
    this.#subject = subject
    this.#pauseMs = pauseMs
    this.#children = Array.from({ length: count }, (_, index) => this.#start(index))
  }

  at(index: number): Child {
    return present(this.#children[index], 'There are so many processes')
  }

  /** Waits for that many answers, and for some new ones, so that a fault meets a log that works. */
  async reach(count: number): Promise<void> {
    const wanted = Math.max(count, this.answerCount + 10 * COPY_COUNT)
    const hasEnded = (): boolean => this.#children.some(({ running }) => !running)
    while (this.answerCount < wanted) {
      const before = this.answerCount
      await eventually(
        'answers',
        () => this.answerCount > before || hasEnded() || undefined,
        PATIENCE_MS,
      )
      if (hasEnded()) throw new Error('A process has ended by itself')
    }
  }

  leader(): Promise<number> {
    this.#leader = undefined
    const ask = (): number | undefined => {
      if (this.#leader === undefined) this.at(0).write('who leads?\n')
      return this.#leader
    }
    return eventually('a leader', ask, PATIENCE_MS)
  }

  async restart(index: number): Promise<void> {
    const child = this.at(index)
    if (!child.running) throw new Error('A process has ended by itself')
    child.kill('SIGKILL')
    await child.ended
    this.#children[index] = this.#start(index)
  }

  /** Each process reads all registers once more. */
  async finish(): Promise<void> {
    for (const child of this.#children) await child.waitForOutput(/^open$/m, PATIENCE_MS)
    const ends = await Promise.all(this.#children.map((child) => child.stop(PATIENCE_MS)))
    if (ends.some(({ code }) => code !== 0)) throw new Error('A process has not closed in order')
  }

  lastWords(): string {
    return this.#children
      .map(({ stderr }, index) => `process ${index}: ${stderr.slice(-2500)}`)
      .join('\n')
  }

  async close(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop(0)))
  }

  #start(index: number): Child {
    const { brokers, usesIfEnd, withinOf } = this.#site
    const name = String(this.files.length)
    const file = join(this.#folder, `${name}.jsonl`)
    writeFileSync(file, '')
    this.files.push(file)
    const calls = { subject: this.#subject, callers: CALLERS, pauseMs: this.#pauseMs, usesIfEnd }
    const options: CopyOptions = { brokers, log: LOG_NAME, name, file, ...calls }
    const [program, ...args] = [...withinOf(index), process.execPath, COPY, JSON.stringify(options)]
    const child = new Child(program, args)
    child.onLine((line) => {
      if (line === 'ten answers') this.answerCount += 10
      else if (/^leader \d/.test(line)) this.#leader = Number(line.slice('leader '.length))
    })
    return child
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      operations: numberFlag(100_000),
      rounds: numberFlag(1),
      processes: numberFlag(COPY_COUNT),
      subject: { type: 'string', default: 'machine' },
      brokers: { type: 'string', default: 'highwater' },
      seed: numberFlag(Date.now() % 1_000_000),
    },
  })
  console.log(`seed ${values.seed}`)
  const counts = {
    operations: countOf(values, 'operations'),
    rounds: countOf(values, 'rounds'),
    processes: Math.min(COPY_COUNT, countOf(values, 'processes')),
  }
  const brokers = choiceOf('brokers', values.brokers, ['highwater', 'apache'])
  const subject = choiceOf('subject', values.subject, ['machine', 'store'])
  await replicatedLog(
    { ...counts, subject, brokers, seed: countOf(values, 'seed', 0) },
    console.log,
  )
}
