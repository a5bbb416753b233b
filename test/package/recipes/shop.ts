/** A user's project with the tarball, some tools, and files of the page of recipes. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { expect, onTestFinished } from 'vitest'

import { eventually } from '../../harness/eventually.ts'
import { NODES, pathWithNode } from '../../harness/nodes.ts'
import { Child, freePorts, runOk, temporaryFolder } from '../../harness/processes.ts'
import type { ChildOptions } from '../../harness/processes.ts'
import { bareProject } from '../installed.ts'
import { recipeCommand, recipeFile } from './page.ts'
import { addTool, QUIET_TOOLS, type Tool } from './tools.ts'

export const PATIENCE_MS = 180_000

/** Each recipe runs on these versions of Node. CI takes at most one of them, `inCi`. */
export function nodeVersions(inCi?: string): Array<{ version: string; tags: string[] }> {
  return [NODES.oldest, NODES.newest].map((version) => ({
    version,
    tags: version === inCi ? [] : ['long'],
  }))
}

type Env = ChildOptions['env']

let mailCount = 0

export class Shop {
  readonly folder: string
  readonly port: number
  readonly #path: string

  private constructor(folder: string, port: number, path: string) {
    this.folder = folder
    this.port = port
    this.#path = path
  }

  static async create(version: string, tools: readonly Tool[], files: readonly string[]) {
    const { folder } = await bareProject()
    for (const tool of tools) await addTool(tool, folder)
    const shop = await Shop.in(folder, version)
    for (const name of files) shop.save(name)
    return shop
  }

  /** A folder that is filled already, with a port of its own. */
  static async in(folder: string, version: string): Promise<Shop> {
    const [port = 0] = await freePorts(1)
    const path = [join(folder, 'node_modules/.bin'), await pathWithNode(version)].join(delimiter)
    return new Shop(folder, port, path)
  }

  /** The recipes' `./data`, which also stands for their `/var/lib/shop`. */
  get data(): string {
    return join(this.folder, 'data')
  }

  get hasStoppedCleanly(): boolean {
    return existsSync(join(this.data, '.kafka_cleanshutdown'))
  }

  /** Writes a file of the page, or another `content`. */
  save(name: string, content = recipeFile(name)): void {
    const path = join(this.folder, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, this.#localize(content))
  }

  edit(name: string, change: (content: string) => string): void {
    const before = readFileSync(join(this.folder, name), 'utf8')
    expect(change(before), `the change of ${name}`).not.toBe(before)
    this.save(name, change(before))
  }

  /** Moves a build's output to a new folder, where it cannot reach the project's packages. Returns that folder. */
  deploy(output: string): string {
    const folder = temporaryFolder('deployed')
    mkdirSync(dirname(join(folder, output)), { recursive: true })
    renameSync(join(this.folder, output), join(folder, output))
    return folder
  }

  /** Runs a line of shell, which must succeed. Returns its stdout. */
  async run(command: string, env?: Env): Promise<string> {
    return (await runOk('bash', this.#argsOf(command), this.#optionsWith(env))).stdout
  }

  /** Starts a line of shell, which ends with the test. */
  start(command: string, env?: Env): Child {
    const child = new Child('bash', this.#argsOf(command), this.#optionsWith(env))
    onTestFinished(async () => {
      await child.stop()
    })
    return child
  }

  /** The page's `curl` for a new recipient. */
  nextMail(): { readonly to: string; readonly curl: string } {
    const to = `user-${++mailCount}@example.com`
    const curl = recipeCommand('curl').replace('ada@example.com', to)
    return { to, curl: `${curl} --silent --show-error --fail-with-body --noproxy localhost` }
  }

  /** Adds a job as soon as the server listens, and waits until `server` has printed that it ran. */
  async expectMailToBeSent(server: Child, words = 'sent to'): Promise<void> {
    const { to, curl } = this.nextMail()
    const add = (): Promise<string> | string => (server.running ? this.run(curl) : '')
    const response = await eventually('the server to add a job', add, PATIENCE_MS)
    expect(response, server.lastWords()).toMatch(/^{"id":".+"}$/)
    await server.waitForOutput(new RegExp(`${words} ${to}`), PATIENCE_MS)
  }

  /** Sends SIGTERM to the server alone, as systemd and Docker do. */
  async expectCleanStop(server: Child): Promise<void> {
    process.kill(server.pid, 'SIGTERM')
    await server.ended
    expect(this.hasStoppedCleanly, server.lastWords()).toBe(true)
  }

  #localize(text: string): string {
    return text.replaceAll('/var/lib/shop', this.data).replaceAll(':3000/', `:${this.port}/`)
  }

  /** The project's programs are on the PATH, which saves the start of `npx`. */
  #argsOf(command: string): string[] {
    return ['-c', `exec env ${this.#localize(command).replace(/^npx (--no-install )?/, '')}`]
  }

  #optionsWith(env: Env): ChildOptions {
    const own = { PATH: this.#path, PORT: String(this.port), PM2_HOME: join(this.folder, '.pm2') }
    // The test runner sets some of these, and a user has none.
    const unset = { NODE_OPTIONS: undefined, NODE_ENV: undefined, HOST: undefined }
    return { cwd: this.folder, env: { ...QUIET_TOOLS, ...unset, NO_COLOR: '1', ...own, ...env } }
  }
}
