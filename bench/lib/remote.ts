import { Child } from '../../test/harness/processes.ts'
import type { CommandsOf } from './remote-commands.ts'

/** Far more than a million jobs need. It ends the wait for a job that was lost. */
const COMMAND_MS_MAX = 600_000

/** A process that calls `serveCommands`. It takes one command at a time. */
export class Remote<Commands extends CommandsOf<Commands>> {
  readonly #child: Child
  #answer: (line: string) => void = () => {}

  /** @param args those of Node */
  constructor(args: readonly string[]) {
    this.#child = new Child(process.execPath, args)
    this.#child.onLine((line) => this.#answer(line))
  }

  get pid(): number {
    return this.#child.pid
  }

  async call<Name extends keyof Commands & string>(
    name: Name,
    ...args: Parameters<Commands[Name]>
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    const answered = new Promise<string>((resolve) => (this.#answer = resolve))
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), COMMAND_MS_MAX)
    this.#child.write(`${JSON.stringify([name, ...args])}\n`)
    const line = await Promise.race([answered, this.#child.ended])
    clearTimeout(timer)
    if (typeof line === 'string') return (JSON.parse(line) as { result: never }).result
    throw new Error(`${this.#child.command} has not answered ${name}: ${this.#child.lastWords()}`)
  }

  /** What it has opened must be closed. */
  async end(): Promise<void> {
    this.#child.endStdin()
    await this.#child.ended
  }
}
