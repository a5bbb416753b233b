/** A Highwater node as a child process, started as a user would start it. */
import { join } from 'node:path'

import { MAIN } from './command.ts'
import { singleNodeSettings, type Broker, type Settings } from './broker.ts'
import { Child, freePorts, temporaryFolder } from './processes.ts'

const START_TIMEOUT_MS = 120_000

export interface HighwaterOptions {
  /** its data; a new temporary folder when not given */
  readonly logDir?: string
  /** Kafka's and our keys, over the ones that every test node gets */
  readonly settings?: Settings
  /** added to the environment of its process */
  readonly env?: Readonly<Record<string, string>>
  /** how many files and sockets its process may open, by `ulimit -n` */
  readonly openFilesMax?: number
  /** the folder of a control group that its process joins */
  readonly cgroup?: string
  /** a configuration file, given by --config; it must name the listener `bootstrap` and its log.dirs */
  readonly config?: { readonly file: string; readonly bootstrap: string; readonly logDir: string }
}

/** One node; it keeps its port and its data over restarts. */
export class HighwaterNode implements Broker {
  readonly title = 'Highwater'
  readonly bootstrap: string
  readonly logDir: string
  readonly #args: readonly string[]
  readonly #env: Readonly<Record<string, string>>
  /** shell commands that the process runs before it becomes a node */
  readonly #preparations: readonly string[]
  #child: Child | undefined

  private constructor(
    bootstrap: string,
    logDir: string,
    args: readonly string[],
    { env = {}, openFilesMax, cgroup }: Omit<HighwaterOptions, 'config'> = {},
  ) {
    this.bootstrap = bootstrap
    this.logDir = logDir
    this.#args = args
    this.#env = env
    this.#preparations = [
      ...(openFilesMax === undefined ? [] : [`ulimit -n ${openFilesMax}`]),
      ...(cgroup === undefined ? [] : [`echo $$ > '${cgroup}/cgroup.procs'`]),
    ]
  }

  /** Prepares a node on a free port without starting it. */
  static async create(options: HighwaterOptions = {}): Promise<HighwaterNode> {
    if (options.config !== undefined) {
      const { file, bootstrap, logDir } = options.config
      const args = ['--config', file, '--set', 'http.listener=']
      return new HighwaterNode(bootstrap, logDir, args)
    }
    const [port] = await freePorts(1)
    const bootstrap = `127.0.0.1:${port}`
    const logDir = options.logDir ?? join(temporaryFolder('node'), 'data')
    const settings: Settings = {
      ...singleNodeSettings,
      'log.dirs': logDir,
      'http.listener': '',
      ...options.settings,
      listeners: `PLAINTEXT://${bootstrap}`,
    }
    const args = Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`])
    return new HighwaterNode(bootstrap, logDir, args, options)
  }

  /** The running process; throws when there is none. */
  get child(): Child {
    if (this.#child === undefined) throw new Error('Highwater node: it was never started')
    return this.#child
  }

  /** @param main the command of another version of Highwater */
  async start(main = MAIN): Promise<void> {
    this.launch(main)
    await this.child.waitForOutput(/^Highwater is ready/m, START_TIMEOUT_MS)
  }

  /** Starts the process without waiting for anything. */
  launch(main = MAIN): void {
    const command = [process.execPath, main, 'start', ...this.#args]
    if (this.#preparations.length > 0) {
      command.unshift('sh', '-c', [...this.#preparations, 'exec "$0" "$@"'].join(' && '))
    }
    const [program = '', ...args] = command
    this.#child = new Child(program, args, { env: { NODE_OPTIONS: undefined, ...this.#env } })
  }

  /** Stops it by SIGTERM; it must end by itself with exit code 0. */
  async stop(): Promise<void> {
    const child = this.child
    if (!child.running) throw new Error(`stop Highwater: it had ended before; ${child.lastWords()}`)
    const ended = await child.stop()
    if (ended.code !== 0) {
      throw new Error(
        `stop Highwater: wanted exit code 0, found ${ended.code} (${ended.signal}); ${child.lastWords()}`,
      )
    }
  }

  /** kill -9, and waits until the process is gone. */
  async kill(): Promise<void> {
    this.child.kill('SIGKILL')
    await this.child.ended
  }
}
