/** Calls of the Java client that wait for their answers. Calls.java makes them, and bench/README.md describes them. */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { alterConfigs } from '#client/admin'
import { startJavaLoad } from '../../test/harness/apache.ts'
import { TestClient } from '../../test/harness/client.ts'
import { cpuSecondsOf } from '../lib/figures.ts'
import { DEFAULT_LOADS } from '../limit/loads.ts'
import type { Stage } from '../limit/stage.ts'
import type { Turn } from '../limit/turn.ts'

export interface CallLoad {
  readonly name: string
  readonly title: string
  /** Of Calls.java, if it has another name there. */
  readonly kind?: string
  readonly callers?: number
}

export const CALL_LOADS: readonly CallLoad[] = [
  { name: 'send', title: 'one record, sent and confirmed' },
  { name: 'write-read', title: 'one record, written and then read' },
  { name: 'transaction', title: 'the same in a transaction' },
  { name: 'transaction-offsets', title: 'a transaction with a record and an offset' },
  { name: 'share', title: 'one record through a share group' },
  { name: 'commit', title: 'one consumer commits offsets' },
  { name: 'commit-16', title: '16 consumers commit offsets', kind: 'commit', callers: 16 },
]

/** Of the case `limit`. Here they share the warm-up, and can run on the volume. */
export const BATCH_LOADS = DEFAULT_LOADS.filter(({ name }) => /^(plain|wide)-/.test(name))

export const TUNINGS = ['default', 'tuned'] as const
export type Tuning = (typeof TUNINGS)[number]

export function tuningNamed(name: string): Tuning {
  const tuning = TUNINGS.find((it) => it === name)
  if (tuning !== undefined) return tuning
  throw new Error(`--settings ${name}: allowed are ${TUNINGS.join(' and ')}`)
}

/** Both products get the same. */
const CLIENT_SETTINGS: Readonly<Record<Tuning, readonly string[]>> = {
  default: [],
  tuned: [
    'producer.linger.ms=0',
    'producer.retry.backoff.ms=1',
    'producer.retry.backoff.max.ms=1',
    'consumer.fetch.max.wait.ms=10',
  ],
}

/** A call counts as a record. The times are those of single calls. */
export interface CallTurn extends Omit<Turn, 'recordsPerAnswer' | 'peakBytes'> {
  readonly p50Ms?: number
  readonly p99Ms?: number
}

/** Runs a load unmeasured for `leadInMs`, measures it, and checks its results. */
export type TakeTurn = (leadInMs: number, durationMs: number) => Promise<CallTurn>

/** One JVM for all loads and servers, so that it warms up only once. It needs `kafkaJars`. */
export class JavaCallers {
  readonly #child = startJavaLoad(join(import.meta.dirname, 'Calls.java'), [])
  readonly #waiting = new Map<string, (words: string[]) => void>()

  constructor() {
    this.#child.onLine((line) => {
      const [name = '', ...words] = line.split(' ')
      this.#waiting.get(name)?.(words)
    })
  }

  /** Makes a new topic and its clients, and the first calls. `pids` are the server's. */
  async open(
    load: CallLoad,
    tuning: Tuning,
    stage: Stage,
    pids: readonly number[],
  ): Promise<TakeTurn> {
    const name = `calls-${load.name}-${randomBytes(4).toString('hex')}`
    const [partition] = await stage.topic(name, 1, {})
    const bootstrap = `127.0.0.1:${partition?.port}`
    if (load.name === 'share') await shareFromEarliest(bootstrap, name)
    const { kind = load.name, callers = 1 } = load
    await this.#ask(name, 'open', kind, callers, bootstrap, ...CLIENT_SETTINGS[tuning])
    const cpuSeconds = () => [cpuSecondsOf(pids), cpuSecondsOf([this.#child.pid])] as const
    return async (leadInMs, durationMs) => {
      if (leadInMs > 0) await this.#ask(name, 'run', leadInMs)
      const [serverBefore, clientBefore] = cpuSeconds()
      const figures = await this.#ask(name, 'run', durationMs)
      const [server, client] = cpuSeconds()
      await this.#ask(name, 'check')
      const [calls = NaN, seconds = NaN, recordsPerSecond = NaN, p50Ms = NaN, p99Ms = NaN] = figures
      return {
        recordsPerSecond,
        cpuMicros: ((server - serverBefore) * 1e6) / calls,
        serverCores: (server - serverBefore) / seconds,
        clientCores: (client - clientBefore) / seconds,
        p50Ms,
        p99Ms,
      }
    }
  }

  async stop(): Promise<void> {
    await this.#child.stop()
  }

  async #ask(name: string, ...command: (string | number)[]): Promise<number[]> {
    const answer = Promise.race([
      new Promise<string[]>((resolve) => this.#waiting.set(name, resolve)),
      this.#child.ended.then(() => ['ended', this.#child.lastWords()]),
    ])
    this.#child.write(`${name} ${command.join(' ')}\n`)
    const [outcome, ...words] = await answer
    if (outcome !== 'ok') throw new Error(`Cannot ${command[0]} ${name}: ${words.join(' ')}`)
    return words.map(Number)
  }
}

/** The first record is written before the member has joined. */
async function shareFromEarliest(bootstrap: string, group: string): Promise<void> {
  const client = new TestClient(bootstrap)
  const change = { name: 'share.auto.offset.reset', value: 'earliest' }
  try {
    await alterConfigs(client, { kind: 'group', name: group }, [change], false)
  } finally {
    await client.close()
  }
}
