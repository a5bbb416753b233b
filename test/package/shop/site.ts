/** The machines and processes of one shop. All of them run from the installed package. */
import assert from 'node:assert/strict'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'

import manifest from '../../../package.json' with { type: 'json' }
import { pathWithNode } from '../../harness/nodes.ts'
import type { Child } from '../../harness/processes.ts'
import { ALL, Deployment, end, PATIENCE_MS } from '../deployment.ts'
import type { Signal } from '../deployment.ts'
import { Project } from '../project.ts'

/** In place of the example's, so that orders leave the state even in a short life. */
export const FINISHED_MAX = 8
/** The rules of the second release, as source text. */
export const V4 = '{ version: 4, previous: v3, initial, apply: applyWithLimit(4000) }'

export interface Instance {
  readonly child: Child
  readonly url: string
}

export async function projectWithShop(): Promise<Project> {
  const names = ['fastify', '@platformatic/kafka'] as const
  const packages = names.map((name) => `${name}@${manifest.devDependencies[name]}`)
  return Project.copyOf('shop', await pathWithNode(process.versions.node), ...packages)
}

export class Site extends Deployment {
  release = 'release-1'
  /** The one that gets the requests. */
  instance: Instance | null = null
  static async create(): Promise<Site> {
    const site = new Site((await projectWithShop()).folder)
    await site.shell('mkdir backups')
    site.addRelease('release-1', 'v3')
    site.addRelease('release-2', V4)
    for (const id of ALL) await site.newAddress(id)
    return site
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

  spawnShop(release: string): Child {
    return this.spawn(release, [`${release}/main.ts`], {
      HOST: '127.0.0.1',
      PORT: '0',
      DATA_DIR: 'data-shop',
      SURVEY_MS: '3000',
      BROKERS: this.addresses(this.secured.service ? 9094 : 9092),
      ...(this.secured.service && { CA_FILE: 'secure/ca.pem', PASSWORD_FILE: 'shop.password' }),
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
}
