/** Starts a load program in Python, and reads its answers in order. */
import { join } from 'node:path'

import { Child } from '../harness/processes.ts'
import { eventually } from '../harness/eventually.ts'

const DEFAULT_SCRIPT = join(import.meta.dirname, 'kill-nine-load.py')
const PATIENCE_MS = 180_000

export interface LoadOptions {
  /** Default: kill-nine-load.py. */
  readonly script?: string
  /** records a second at most */
  readonly rate: number
  readonly seed: number
  readonly partitions?: number
  readonly replication?: number
  /** Acknowledged records, and commits of offsets, may be lost: {@link Load.comeBack}. */
  readonly lossy?: boolean
}

/** Numbers of records. */
interface Counts {
  readonly verified: number
  readonly acknowledged: number
  /** Acknowledged only by the success of a later batch. */
  readonly withoutOffset: number
}

export class Load {
  readonly #child: Child
  #read = 0

  constructor(command: readonly string[], bootstrap: string, options: LoadOptions) {
    const [file = '', ...args] = command
    const { script = DEFAULT_SCRIPT, lossy = false, ...figures } = options
    const settings = Object.entries(figures).map(([key, value]) => `--${key}=${value}`)
    if (lossy) settings.push('--lossy')
    this.#child = new Child(file, [...args, script, '--bootstrap', bootstrap, ...settings])
  }

  say(text: string): void {
    this.#child.write(`${text}\n`)
  }

  /** The next answer. */
  async answer(): Promise<Record<string, unknown>> {
    const line = await eventually(
      'an answer of the load program',
      () => {
        const text = this.#child.stdout.split('\n').slice(0, -1)[this.#read]
        if (text === undefined && !this.#child.running) return this.#child.lastWords()
        return text
      },
      PATIENCE_MS,
    )
    if (!line.startsWith('{')) throw new Error(`the load program ended: ${line}`)
    this.#read += 1
    return JSON.parse(line) as Record<string, unknown>
  }

  /** Asks for a check, and throws with what is wrong. */
  async verify(command: 'verify' | 'finish'): Promise<Counts> {
    this.say(command)
    const { verified, acknowledged, withoutOffset = 0, problems } = await this.answer()
    if (Array.isArray(problems) && problems.length > 0) throw new Error(problems.join('\n'))
    return {
      verified: Number(verified),
      acknowledged: Number(acknowledged),
      withoutOffset: Number(withoutOffset),
    }
  }

  /** The brokers are dead: forgets what they have not answered. Resolves with where what they acknowledged ends, by partition. */
  async giveUp(): Promise<readonly number[]> {
    this.say('down')
    const { ends } = await this.answer()
    return ends as readonly number[]
  }

  /**
   * The brokers are back. Checks that each partition lost at most a suffix and nothing below its bound, and goes on from there with a new producer. Throws with what is
   * wrong.
   *
   * @param bounds an offset for each partition
   */
  async comeBack(bounds: readonly number[]): Promise<{ lost: number; ends: readonly number[] }> {
    this.say(`up ${JSON.stringify(bounds)}`)
    const { lost, ends, problems } = await this.answer()
    if (Array.isArray(problems) && problems.length > 0) throw new Error(problems.join('\n'))
    return { lost: Number(lost), ends: ends as readonly number[] }
  }

  /** Resolves with the time of the next acknowledgement, in milliseconds since 1970. */
  async nextAck(): Promise<number> {
    this.say('mark')
    const { acknowledgedAtMs } = await this.answer()
    return Number(acknowledgedAtMs)
  }

  get wholeLog(): string {
    return this.#child.stderr
  }

  /** What librdkafka logged, but that the broker was down. */
  get log(): string {
    const lines = this.wholeLog.split('\n').filter((line) => !/\|(FAIL|ERROR)\|/.test(line))
    return lines.slice(-20).join('\n')
  }

  stop(): Promise<unknown> {
    return this.#child.stop(1000)
  }
}

/** Minimum, median, 99th percentile and maximum, for people. */
export function summary(valuesMs: readonly number[]): string {
  const sorted = valuesMs.toSorted((a, b) => a - b)
  const at = (share: number): string => {
    const index = Math.min(sorted.length - 1, Math.floor(share * sorted.length))
    return `${Math.round(sorted[index] ?? 0)} ms`
  }
  return `min ${at(0)}, p50 ${at(0.5)}, p99 ${at(0.99)}, max ${at(1)}`
}
