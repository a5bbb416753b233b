/**
 * Plays one seed after another in a child process, which keeps its compiled code between them. A seed
 * that hangs or ends that process is a failure, and the next seed gets a new process.
 */
import { fork } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { join } from 'node:path'
import type { Job, Played } from './journal.ts'

/** For each job the process sends `loaded`, and then the result with its CPU time so far. */
export type Message = 'loaded' | (Result & { readonly residentBytes: number })
type Result = Pick<Played, 'failure' | 'cpuMs'>

const PROGRAM = join(import.meta.dirname, 'player-process.ts')
/** A seed that leaks ends its own process, and not the machine's others. */
const FLAGS = ['--max-old-space-size=2048']
const RESIDENT_BYTES_MAX = 1_500 * 2 ** 20
const STDERR_CHARS_MAX = 2_000
/** A terminal or a supervisor sends these to the whole process group. */
export const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP']

export class Player {
  readonly #hangMs: number
  readonly #program: string
  #child: ChildProcess | null = null
  #stderr = ''
  #cpuMs = 0

  constructor(hangMs: number, program = PROGRAM) {
    this.#hangMs = hangMs
    this.#program = program
  }

  /** Resolves with null if it was stopped. Rejects if the profile does not load, which no seed causes. */
  play(job: Job): Promise<Result | null> {
    const child = (this.#child ??= this.#start())
    const { promise, resolve, reject } = Promise.withResolvers<Result | null>()
    let timer: NodeJS.Timeout | undefined
    const fail = (failure: string): void => {
      this.stop()
      resolve({ failure, cpuMs: 0 })
    }
    const onMessage = (message: Message): void => {
      if (message === 'loaded') {
        const hang = `hang: the seed has not ended after ${this.#hangMs / 1000} s`
        timer = setTimeout(() => fail(hang), this.#hangMs)
        return
      }
      const { failure, cpuMs, residentBytes } = message
      resolve({ failure, cpuMs: Math.round(cpuMs - this.#cpuMs) })
      this.#cpuMs = cpuMs
      // What a failed seed leaves behind must not fail the next.
      if (failure !== null || residentBytes > RESIDENT_BYTES_MAX) this.stop()
    }
    const onClose = (code: number | null, signal: NodeJS.Signals | null): void => {
      if (this.#child !== child || STOP_SIGNALS.some((it) => it === signal)) return resolve(null)
      const end = `its process ended with ${signal ?? `code ${code}`}\n${this.#stderr}`.trim()
      if (timer === undefined) reject(new Error(`Cannot load the profile ${job.profile}: ${end}`))
      else fail(`crash: ${end}`)
    }
    this.#stderr = ''
    // A failure to send shows as the end of the process.
    child
      .on('message', onMessage)
      .on('close', onClose)
      .send(job, () => {})
    return promise.finally(() => {
      clearTimeout(timer)
      child.off('message', onMessage).off('close', onClose)
    })
  }

  stop(): void {
    this.#child?.kill('SIGKILL')
    this.#child = null
  }

  #start(): ChildProcess {
    const child = fork(this.#program, {
      execArgv: FLAGS,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
    child.stderr?.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-STDERR_CHARS_MAX)
    })
    this.#cpuMs = 0
    return child
  }
}
