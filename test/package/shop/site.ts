/** The machines and processes of one shop. All of them run from the installed package. */
import assert from 'node:assert/strict'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import manifest from '../../../package.json' with { type: 'json' }
import { longTimeouts } from '../../harness/long-timeouts.ts'
import { pathWithNode } from '../../harness/nodes.ts'
import { Child, freePortRange, runOk } from '../../harness/processes.ts'
import { Project } from '../project.ts'

export const PATIENCE_MS = 180_000
export const ALL = [1, 2, 3]
/** In place of the example's, so that orders leave the state even in a short life. */
export const FINISHED_MAX = 8
/** The rules of the second release, as source text. */
export const V4 = '{ version: 4, previous: v3, initial, apply: applyWithLimit(4000) }'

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

export interface Instance {
  readonly child: Child
  readonly url: string
}

export async function projectWithShop(): Promise<Project> {
  const names = ['fastify', '@platformatic/kafka'] as const
  const packages = names.map((name) => `${name}@${manifest.devDependencies[name]}`)
  return Project.copyOf('shop', await pathWithNode(process.versions.node), ...packages)
}

export class Site {
  /** The ids of the cluster's machines. There are none while everything is embedded. */
  machines: readonly number[] = []
  /** Of every node, with the manual's placeholders. */
  settings = SETTINGS
  /** Whether nodes and the admin use TLS, and whether the shop does. */
  readonly secured = { nodes: false, shop: false }
  release = 'release-1'
  /** The one that gets the requests. */
  instance: Instance | null = null
  /** What has run, by a name for messages. */
  readonly outputs: Array<{ name: string; of: { stdout: string; stderr: string } }> = []
  readonly #folder: string
  readonly #nodes = new Map<number, Child>()
  readonly #firstPorts = new Map<number, number>()

  private constructor(folder: string) {
    this.#folder = folder
  }

  static async create(): Promise<Site> {
    const site = new Site((await projectWithShop()).folder)
    await site.shell('mkdir backups')
    site.addRelease('release-1', 'v3')
    site.addRelease('release-2', V4)
    for (const id of ALL) await site.newAddress(id)
    return site
  }

  path(...parts: string[]): string {
    return join(this.#folder, ...parts)
  }

  remove(name: string): void {
    rmSync(this.path(name), { recursive: true, force: true })
  }

  /** A copy of the example with other rules. */
  addRelease(name: string, rules: string): void {
    cpSync(this.path('node_modules/highwater/examples/shop'), this.path(name), { recursive: true })
    writeFileSync(this.path(name, 'package.json'), '{ "type": "module" }')
    const file = this.path(name, 'rules.ts')
    const source = readFileSync(file, 'utf8')
      .replace('rules = v3', `rules = ${rules}`)
      .replace(/FINISHED_MAX = \d+/, `FINISHED_MAX = ${FINISHED_MAX}`)
    writeFileSync(file, source)
  }

  async newAddress(id: number): Promise<void> {
    this.#firstPorts.set(id, await freePortRange(PORTS.length))
  }

  /** Runs commands as the manual writes them. They must succeed. */
  async shell(commands: string, stdin = ''): Promise<string> {
    const { nodes } = this.secured
    const env = {
      PATH: `${this.path('node_modules/.bin')}:${await pathWithNode(process.versions.node)}`,
      HIGHWATER_BOOTSTRAP: this.#addresses(nodes ? 9096 : 9092),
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
    const list = nodes || this.machines.length > 1 ? this.#addresses(nodes ? 9094 : 9092) : ''
    const own = this.settings.replaceAll('HOST', `host-${id}`).replaceAll('node-N', `node-${id}`)
    const file = `node-${id}.properties`
    writeFileSync(this.path(file), `${this.#localized(own)}node.id=${id}\ncluster.join=${list}\n`)
    return file
  }

  async startNodes(ids = this.machines): Promise<void> {
    const start = (id: number): Promise<void> => {
      const args = ['node_modules/.bin/highwater', 'start', '--config', this.configure(id)]
      const node = this.#spawn(`node ${id}`, args)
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

  spawnShop(release: string): Child {
    return this.#spawn(release, ['--disable-warning=ExperimentalWarning', `${release}/main.ts`], {
      HOST: '127.0.0.1',
      PORT: '0',
      DATA_DIR: 'data-shop',
      SURVEY_MS: '3000',
      BROKERS: this.#addresses(this.secured.shop ? 9094 : 9092),
      ...(this.secured.shop && { CA_FILE: 'secure/ca.pem', PASSWORD_FILE: 'shop.password' }),
    })
  }

  /** On a cluster the new instance starts before the old one stops. */
  async deploy(release = this.release): Promise<void> {
    if (this.machines.length === 0) await this.stopShop()
    const child = this.spawnShop(release)
    const address = /(?<=Server listening at )[^"]+(?=")/
    await child.waitForOutput(address, PATIENCE_MS)
    const old = this.instance
    this.release = release
    this.instance = { child, url: address.exec(child.stdout)?.[0] ?? '' }
    await end(old?.child, 'SIGTERM')
  }

  async stopShop(signal: Signal = 'SIGTERM'): Promise<void> {
    const old = this.instance
    this.instance = null
    await end(old?.child, signal)
  }

  /** A GET, or with a body a POST. */
  async ask<T>(path: string, body?: object): Promise<T> {
    assert(this.instance, 'The shop is closed')
    const headers = { 'content-type': 'application/json', connection: 'close' }
    const response = await fetch(this.instance.url + path, {
      signal: AbortSignal.timeout(PATIENCE_MS),
      ...(body && { method: 'POST', headers, body: JSON.stringify(body) }),
    })
    const text = await response.text()
    assert(response.ok, `${path}: ${response.status} ${text}`)
    return JSON.parse(text) as T
  }

  /** As `ORDER SUBJECT`. The mail service never forgets a key, and drops each mail that repeats one. */
  deliveredMails(): string[] {
    const output = this.outputs.map(({ of }) => of.stdout).join('')
    const sent = output.matchAll(/"order":"([^"]+)","subject":"(\w+)","key":"([^"]+)"/g)
    const byKey = new Map<unknown, string>()
    const orderByChange = new Map<string, unknown>()
    for (const [, id, subject, key = ''] of sent) {
      if (!byKey.has(key)) byKey.set(key, `${id} ${subject}`)
      // By luck, two orders with one id may have different subjects, and lose no mail.
      const change = key.replace(`${subject}-`, '')
      assert.equal(orderByChange.get(change) ?? id, id, `Two orders have the id ${change}`)
      orderByChange.set(change, id)
    }
    return [...byKey.values()]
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

  #spawn(name: string, args: string[], env: Record<string, string> = {}): Child {
    // A node would take that variable for a setting.
    const child = new Child(process.execPath, args, {
      cwd: this.#folder,
      env: { ...env, HIGHWATER_KEEP: undefined },
    })
    this.outputs.push({ name, of: child })
    return child
  }

  #addresses(port: number): string {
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

type Signal = 'SIGTERM' | 'SIGKILL'

async function end(child: Child | undefined, signal: Signal): Promise<void> {
  if (child === undefined) return
  if (signal === 'SIGKILL') child.kill(signal)
  const { code } = await child.stop(PATIENCE_MS)
  if (signal === 'SIGTERM') assert.equal(code, 0, child.lastWords())
}
