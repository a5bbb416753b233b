/** The processes of one wallet, with its bank and its PostgreSQL. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'

import manifest from '../../../package.json' with { type: 'json' }
import { installFromCondaForge, required } from '../../harness/install.ts'
import { pathWithNode } from '../../harness/nodes.ts'
import { POSTGRES, startPostgres } from '../../harness/postgres.ts'
import type { Postgres } from '../../harness/postgres.ts'
import { runOk } from '../../harness/processes.ts'
import type { Child } from '../../harness/processes.ts'
import { ALL, Deployment, end, PATIENCE_MS } from '../deployment.ts'
import type { Signal } from '../deployment.ts'
import { Project } from '../project.ts'

const PACKAGES = [`fastify@${manifest.devDependencies.fastify}`, 'pg@8.23.1']

/** The bank declines each payout of this amount. */
export const DECLINED_CENTS = 6_001

export type Payout = { id: string; account: string; cents: number; reference: string }
export type Answer = { status: number; body: { reference?: string; message?: string } }

export class Site extends Deployment {
  /** What the bank has paid, by idempotency key. */
  readonly paid = new Map<string, Payout>()
  /** The id of the request in each call that the bank has got. */
  readonly bankCalls: string[] = []
  /** It then answers 503, and decides nothing. */
  isBankDown = false
  readonly #instances: { child: Child; url: string }[] = []
  readonly #programs: string
  readonly #postgres: Postgres
  #askCount = 0
  /** It decides, and then fails one call of ten. */
  readonly #bank = createServer((request, response) => {
    const key = String(request.headers['idempotency-key'])
    const pay = (payout: Payout): void => {
      if (this.isBankDown) return void response.writeHead(503).end()
      const status = payout.cents === DECLINED_CENTS ? 422 : 200
      if (status === 200 && !this.paid.has(key)) this.paid.set(key, payout)
      response.writeHead(this.bankCalls.push(payout.id) % 10 === 0 ? 500 : status).end()
    }
    ;(json(request) as Promise<Payout>).then(pay, () => response.destroy())
  })

  private constructor(folder: string, programs: string, postgres: Postgres) {
    super(folder)
    this.#programs = programs
    this.#postgres = postgres
  }

  static async create(): Promise<Site> {
    const [server = ''] = await required(installFromCondaForge('postgres', [POSTGRES]))
    const { folder } = await Project.copyOf(
      'wallet',
      await pathWithNode(process.versions.node),
      ...PACKAGES,
    )
    const site = new Site(folder, dirname(server), await startPostgres(dirname(server)))
    await once(site.#bank.listen(0, '127.0.0.1'), 'listening')
    await site.shell('mkdir backups')
    for (const id of ALL) await site.newAddress(id)
    return site
  }

  get #databaseUrl(): string {
    return `postgres://postgres@127.0.0.1:${this.#postgres.port}/postgres`
  }

  async sql(text: string): Promise<string> {
    return (await runOk(join(this.#programs, 'psql'), ['-XAtc', text, this.#databaseUrl])).stdout
  }

  /** For the instances that start from now on. */
  editLedger(from: string, to: string): void {
    const file = this.path('wallet-example/ledger.ts')
    const source = readFileSync(file, 'utf8')
    assert(source.includes(from), `The ledger lacks '${from}'`)
    writeFileSync(file, source.replace(from, to))
  }

  async startInstance(env = {}, args = ['wallet-example/main.ts']): Promise<void> {
    const child = this.spawn('wallet', args, {
      HOST: '127.0.0.1',
      PORT: '0',
      DATA_DIR: 'data-wallet',
      BROKERS: this.addresses(9092),
      BANK_URL: `http://127.0.0.1:${(this.#bank.address() as AddressInfo).port}`,
      DATABASE_URL: this.#databaseUrl,
      ...env,
    })
    const address = /(?<=Server listening at )[^"]+(?=")/
    await child.waitForOutput(address, PATIENCE_MS)
    this.#instances.push({ child, url: address.exec(child.stdout)?.[0] ?? '' })
  }

  /** The oldest ones. */
  async stopInstances(signal: Signal, count = Infinity): Promise<void> {
    await Promise.all(this.#instances.splice(0, count).map(({ child }) => end(child, signal)))
  }

  /** A GET, or with a body a POST, to each instance in turn. Rejects if the outcome is unknown. */
  async ask(path: string, body?: object): Promise<Answer> {
    const instance = this.#instances[this.#askCount++ % this.#instances.length]
    assert(instance, 'The wallet is closed')
    const headers = { 'content-type': 'application/json', connection: 'close' }
    const response = await fetch(instance.url + path, {
      signal: AbortSignal.timeout(PATIENCE_MS),
      ...(body && { method: 'POST', headers, body: JSON.stringify(body) }),
    })
    const text = await response.text()
    assert(response.status !== 503, text)
    return { status: response.status, body: JSON.parse(text) as object }
  }

  override async close(): Promise<void> {
    await super.close()
    this.#bank.close().closeAllConnections()
    await this.#postgres.stop()
  }
}
