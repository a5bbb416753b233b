/** Apache Kafka's tools in one Java machine: the suite calls them hundreds of times, and starting Java is most of what a call costs. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { archiveClasses, compiled, kafkaJars, startJavaTool } from '../../harness/apache.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import type { Child, Finished } from '../../harness/processes.ts'

const TOOL_TIMEOUT_MS = 300_000

/** Its Java machine starts with the first call, and ends with the test file. */
export class ToolHost {
  /** Where the last tool's output lies. */
  readonly #folder = temporaryFolder('tool-host')
  #child: Child | undefined
  #answered = 0
  #last: Promise<unknown> = Promise.resolve()

  /** Runs the `main` of a class; calls wait for one another. */
  run(className: string, args: readonly string[], stdin = ''): Promise<Finished> {
    const result = this.#last.then(() => this.#call([className, stdin, ...args]))
    this.#last = result.catch(() => {})
    return result
  }

  /** A call that has not ended takes its Java machine with it, so the next call starts a new one. */
  async #running(): Promise<Child> {
    if (this.#child?.running === true) return this.#child
    await archiveClasses()
    const classes = await compiled(join(import.meta.dirname, 'ToolHost.java'), await kafkaJars())
    this.#answered = 0
    this.#child = startJavaTool('ToolHost', [this.#folder], { classes })
    return this.#child
  }

  async #call(words: readonly string[]): Promise<Finished> {
    const child = await this.#running()
    child.write(`${words.map((word) => Buffer.from(word).toString('base64')).join(' ')}\n`)
    this.#answered += 1
    try {
      await child.waitForOutput(new RegExp(`^(\\d+\\n){${this.#answered}}`), TOOL_TIMEOUT_MS)
    } catch (error) {
      await child.stop()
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

/** For all tools of a test file that talk to brokers. */
export const toolHost = new ToolHost()
