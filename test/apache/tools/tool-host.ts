/** Apache Kafka's tools in one Java machine: the suite calls them hundreds of times, and starting Java is most of what a call costs. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { startJavaTool } from '../../harness/apache.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import type { Child, Finished } from '../../harness/processes.ts'

const TOOL_TIMEOUT_MS = 120_000
const program = join(import.meta.dirname, 'ToolHost.java')

export class ToolHost {
  /** Where the last tool's output lies. */
  readonly #folder = temporaryFolder('tool-host')
  /** Undefined before the first call, and after one that did not end: the next call starts a new one. */
  #child: Child | undefined
  #answered = 0
  #last: Promise<unknown> = Promise.resolve()

  /** Runs the `main` of a class; calls wait for one another. */
  run(className: string, args: readonly string[], stdin = ''): Promise<Finished> {
    const result = this.#last.then(() => this.#call([className, stdin, ...args]))
    this.#last = result.catch(() => {})
    return result
  }

  async stop(): Promise<void> {
    const child = this.#child
    this.#child = undefined
    this.#answered = 0
    await child?.stop()
  }

  async #call(words: readonly string[]): Promise<Finished> {
    const child = (this.#child ??= startJavaTool(program, [this.#folder]))
    child.write(`${words.map((word) => Buffer.from(word).toString('base64')).join(' ')}\n`)
    this.#answered += 1
    try {
      await child.waitForOutput(new RegExp(`^(\\d+\\n){${this.#answered}}`), TOOL_TIMEOUT_MS)
    } catch (error) {
      await this.stop()
      throw new Error(`run ${words.join(' ').slice(0, 400)}`, { cause: error })
    }
    const stdoutBytes = readFileSync(join(this.#folder, 'stdout'))
    return {
      code: Number(child.stdout.split('\n')[this.#answered - 1]),
      signal: null,
      stdout: stdoutBytes.toString(),
      stdoutBytes,
      stderr: readFileSync(join(this.#folder, 'stderr'), 'utf8'),
    }
  }
}
