/**
 * Calls the `highwater` command in this process, which saves a start of Node for each call.
 *
 * The commands reach their streams, environment, signals and exit code through the global `process`.
 * While a call runs, its own code finds a stand-in there, and all other code finds the real one.
 * So calls may overlap with each other, with the test, and with nodes in this process.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { EventEmitter, setMaxListeners } from 'node:events'
import realProcess from 'node:process'
import { PassThrough, Writable } from 'node:stream'

import { runProgram } from '../../src/app/cli/program.ts'
import { MAIN } from './command.ts'
import { testSignal } from './current-test.ts'
import { isLong } from './depth.ts'
import { projectRoot, run } from './processes.ts'
import type { ChildOptions, Finished } from './processes.ts'

export type CommandOptions = Pick<ChildOptions, 'cwd' | 'env' | 'stdin'>

/** These run nodes or other programs, or print through a library that keeps state of its own. */
const TAKES_OVER_PROCESS = /^(start|test-cluster|complet|kafka-script \S*kafka-server-start)/

/** Node reads these from the real environment. */
const READ_BY_NODE = /^(TZ|LANG|LC_\w+|NODE_\w+|FORCE_COLOR)$/

const standIns = new AsyncLocalStorage<NodeJS.Process>()
Object.defineProperty(globalThis, 'process', { get: () => standIns.getStore() ?? realProcess })

/**
 * Runs a command to its end, with pipes as its streams. Options and result are those of `run`.
 *
 * A call that needs what a process has only once, such as another working directory or time zone,
 * gets a real process. At the depth `long` every call does: only a process shows that a command
 * hangs on a socket that it left open, or ends early because nothing keeps it alive.
 */
export function highwater(
  args: readonly string[],
  options: CommandOptions = {},
): Promise<Finished> {
  return isLong || needsProcess(args, options)
    ? run(process.execPath, [MAIN, ...args], options)
    : callHere(args, options)
}

function needsProcess(
  args: readonly string[],
  { cwd = projectRoot, env = {} }: CommandOptions,
): boolean {
  return (
    TAKES_OVER_PROCESS.test(args.join(' ')) ||
    cwd !== process.cwd() ||
    Object.keys(env).some((name) => READ_BY_NODE.test(name) && env[name] !== process.env[name])
  )
}

export async function callHere(
  args: readonly string[],
  options: CommandOptions,
): Promise<Finished> {
  const test = testSignal.getStore()
  test?.throwIfAborted()
  const [stdout, stderr] = [new Output(), new Output()]
  const signals = new EventEmitter()
  const variables = Object.entries({ ...process.env, ...options.env })
  const own = {
    stdin: new PassThrough().end(options.stdin),
    stdout,
    stderr,
    env: Object.fromEntries(variables.filter(([, value]) => value !== undefined)),
    exitCode: undefined,
    on: signals.on.bind(signals),
    once: signals.once.bind(signals),
    off: signals.off.bind(signals),
  }
  const standIn = Object.create(process, Object.getOwnPropertyDescriptors(own)) as NodeJS.Process
  const stop = (): void => void signals.emit('SIGTERM')
  if (test !== undefined) setMaxListeners(0, test)
  test?.addEventListener('abort', stop)
  const code = await standIns.run(standIn, runProgram, args)
  test?.removeEventListener('abort', stop)
  return {
    code,
    signal: null,
    stdout: stdout.bytes.toString(),
    stdoutBytes: stdout.bytes,
    stderr: stderr.bytes.toString(),
  }
}

/** Keeps all that is written to it. */
class Output extends Writable {
  readonly #chunks: Buffer[] = []

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks)
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    // The writer may use its buffer again.
    this.#chunks.push(Buffer.from(chunk))
    done()
  }
}
