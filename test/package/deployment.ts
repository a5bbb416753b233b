/** The machines of a project, with its nodes and commands. All run from the installed package. */
import assert from 'node:assert/strict'
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { longTimeouts } from '../harness/long-timeouts.ts'
import { pathWithNode } from '../harness/nodes.ts'
import { Child, freePortRange, runOk } from '../harness/processes.ts'

export const PATIENCE_MS = 180_000
export const ALL = [1, 2, 3]

/** As a node, Fastify, a command and Node.js write a warning. */
export const WARNING = /^.*("level":("warn"|"error"|[456]0)|\bwarning:).*\n/gim

/** The ports that the manual names. Each machine has free ones in their place. */
const PORTS = [9092, 9093, 9094, 9095, 9096, 9644]

/** The last four save the wait for a consumer that has died. */
const SETTINGS = `
log.dirs=node-N
listeners=PLAINTEXT://HOST:9092
http.listener=HOST:9644
backup.url=file:///etc/highwater/backups
backup.interval.ms=2000
${Object.entries(longTimeouts)
  .map((entry) => entry.join('='))
  .join('\n')}
group.consumer.heartbeat.interval.ms=1000
group.consumer.min.heartbeat.interval.ms=1000
group.consumer.session.timeout.ms=20000
group.consumer.min.session.timeout.ms=20000
`

export class Deployment {
  /** The ids of the cluster's machines. There are none while everything is embedded. */
  machines: readonly number[] = []
  /** Of every node, with the manual's placeholders. */
  settings = SETTINGS
  /** Whether nodes and the admin use TLS, and whether the service does. */
  readonly secured = { nodes: false, service: false }
  /** What has run, by a name for messages. */
  readonly outputs: Array<{ name: string; of: { stdout: string; stderr: string } }> = []
  readonly #folder: string
  readonly #nodes = new Map<number, Child>()
  readonly #firstPorts = new Map<number, number>()

  protected constructor(folder: string) {
    this.#folder = folder
  }

  path(...parts: string[]): string {
    return join(this.#folder, ...parts)
  }

  remove(name: string): void {
    rmSync(this.path(name), { recursive: true, force: true })
  }

  async newAddress(id: number): Promise<void> {
    this.#firstPorts.set(id, await freePortRange(PORTS.length))
  }

  /** Runs commands as the manual writes them. They must succeed. */
  async shell(commands: string, stdin = ''): Promise<string> {
    const { nodes } = this.secured
    const env = {
      PATH: `${this.path('node_modules/.bin')}:${await pathWithNode(process.versions.node)}`,
      HIGHWATER_BOOTSTRAP: this.addresses(nodes ? 9096 : 9092),
      HIGHWATER_COMMAND_CONFIG: nodes ? this.path('secure/clients/admin.properties') : undefined,
    }
    const options = { cwd: this.#folder, env, stdin, timeoutMs: PATIENCE_MS }
    const { stdout, stderr } = await runOk('sh', ['-ec', this.#localized(commands)], options)
    this.outputs.push({ name: commands, of: { stdout: '', stderr } })
    return stdout
  }

  async json<T>(command: string): Promise<T> {
    return JSON.parse(await this.shell(`${command} --format json`)) as T
  }

  async healthy(): Promise<void> {
    await this.shell(`highwater cluster health --nodes ${this.machines.length} --wait 170s`)
  }

  /** Writes the node's file, and returns its name. */
  configure(id: number): string {
    const { nodes } = this.secured
    const list = nodes || this.machines.length > 1 ? this.addresses(nodes ? 9094 : 9092) : ''
    const own = this.settings.replaceAll('HOST', `host-${id}`).replaceAll('node-N', `node-${id}`)
    const file = `node-${id}.properties`
    writeFileSync(this.path(file), `${this.#localized(own)}node.id=${id}\ncluster.join=${list}\n`)
    return file
  }

  async startNodes(ids = this.machines): Promise<void> {
    const start = (id: number): Promise<void> => {
      const args = ['node_modules/.bin/highwater', 'start', '--config', this.configure(id)]
      const node = this.spawn(`node ${id}`, args)
      this.#nodes.set(id, node)
      return node.waitForOutput(/Highwater is ready/, PATIENCE_MS)
    }
    await Promise.all(ids.map(start))
  }

  async stopNodes(ids = this.machines, signal: Signal = 'SIGTERM'): Promise<void> {
    await Promise.all(ids.map((id) => end(this.#nodes.get(id), signal)))
  }

  /** Copies the disk of a running node as it is at one moment. */
  copyDisk(id: number, to: string): void {
    this.#nodes.get(id)?.kill('SIGSTOP')
    cpSync(this.path(`node-${id}`), this.path(to), { recursive: true })
    this.#nodes.get(id)?.kill('SIGCONT')
  }

  /** Ends everything, and leaves its output in `processes.log`, for `HIGHWATER_KEEP=1`. */
  async close(): Promise<void> {
    const children = this.outputs.flatMap(({ of }) =>
      of instanceof Child && of.running ? [of] : [],
    )
    await Promise.all(children.map((child) => end(child, 'SIGKILL')))
    const texts = this.outputs.map(({ name, of }) => `== ${name}\n${of.stdout}${of.stderr}`)
    writeFileSync(this.path('processes.log'), texts.join(''))
  }

  protected spawn(name: string, args: string[], env: Record<string, string> = {}): Child {
    // A node would take that variable for a setting.
    const child = new Child(process.execPath, args, {
      cwd: this.#folder,
      env: { ...env, HIGHWATER_KEEP: undefined },
    })
    this.outputs.push({ name, of: child })
    return child
  }

  protected addresses(port: number): string {
    return this.#localized(this.machines.map((id) => `host-${id}:${port}`).join())
  }

  #localized(text: string): string {
    const portOf = (id: string, port: string): number =>
      (this.#firstPorts.get(Number(id)) ?? NaN) + PORTS.indexOf(Number(port))
    return text
      .replaceAll(/(?<=host-(\d):)\d+/g, (port, id: string) => String(portOf(id, port)))
      .replaceAll(/\bhost-(?=\d)/g, '127.0.3.')
      .replaceAll('/etc/highwater', this.#folder)
  }
}

export type Signal = 'SIGTERM' | 'SIGKILL'

export async function end(child: Child | undefined, signal: Signal): Promise<void> {
  if (child === undefined) return
  if (signal === 'SIGKILL') child.kill(signal)
  const { code } = await child.stop(PATIENCE_MS)
  if (signal === 'SIGTERM') assert.equal(code, 0, child.lastWords())
}
