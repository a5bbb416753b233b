/** Registries and files for the tests of `highwater schema`. */
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import type { Finished } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

const folder = temporaryFolder('registry')

/** Returns the path. */
export function save(name: string, content: string | Buffer): string {
  const path = join(folder, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
  return path
}

/** An Avro record. Each field is a string, and one whose name ends in `?` has a default. */
export function avro(name: string, ...names: string[]): string {
  const fields = names.map((it) => ({
    name: it.replace('?', ''),
    type: 'string',
    ...(it.endsWith('?') && { default: '' }),
  }))
  return JSON.stringify({ type: 'record', name, fields })
}

export interface Served {
  readonly url: string
  readonly bootstrap: string
  /** Runs a command that knows only the broker's address. */
  run(line: string, stdin?: string): Promise<Finished>
  /** Like `run`, for a command that must succeed. Resolves with its stdout. */
  ok(line: string, stdin?: string): Promise<string>
  /** Resolves with the JSON of any status. */
  ask(path: string, method?: string, body?: object): Promise<unknown>
  close(): Promise<void>
}

export async function startBuiltIn(): Promise<Served> {
  const config = { 'auto.create.topics.enable': 'true', 'num.partitions': '1' }
  const kafka = await startTestCluster({ brokers: 1, schemaRegistry: true, config })
  const url = String(kafka.schemaRegistryUrl)
  const env = { HIGHWATER_BOOTSTRAP: kafka.bootstrap, XDG_CONFIG_HOME: folder }
  const run: Served['run'] = (line, stdin = '') =>
    highwater([...line.split(' '), '--timeout', '2m'], { env, stdin })
  return {
    url,
    bootstrap: kafka.bootstrap,
    run,
    async ok(line, stdin) {
      const { code, stdout, stderr } = await run(line, stdin)
      expect(code, `${line}: ${stdout}${stderr}`).toBe(0)
      return stdout
    },
    async ask(path, method = 'GET', body) {
      const headers = { 'Content-Type': 'application/json' }
      const request = { method, headers, ...(body && { body: JSON.stringify(body) }) }
      return (await fetch(url + path, request)).json()
    },
    close: async () => {
      await kafka.close()
    },
  }
}

type Answer = readonly [status: number, body: unknown]

export interface Front {
  readonly url: string
  /** Such as `GET /subjects`. */
  readonly requests: string[]
}

interface Manners {
  /** The only `user:password` that it accepts. Without one, it accepts only requests without a login. */
  readonly login?: string
  /** Passes on the configurations that Highwater's registry adds to a list. */
  readonly keepsConfigs?: boolean
  /** Answers in place of the registry, unless it returns nothing. */
  readonly intercept?: (request: string) => Answer | undefined
}

/**
 * Stands before a registry until the test ends, and answers as Confluent's did in version 7: without
 * GUIDs, marks of deletion and levels in lists, with the id alone for a registration, and with a
 * limit on the size of a page.
 */
export async function asConfluent(
  url: string,
  { login, keepsConfigs, intercept }: Manners = {},
): Promise<Front> {
  const requests: string[] = []
  const answer = async (method: string, path: string, body: string): Promise<Answer> => {
    const headers = { 'Content-Type': 'application/json' }
    const response = await fetch(url + path.replace('limit=1000', 'limit=3'), {
      method,
      headers,
      body: body || null,
    })
    const isLeftOut = (key: string, value: unknown): boolean =>
      ['guid', 'deleted'].includes(key) || value === 'AVRO' || (key === 'config' && !keepsConfigs)
    const json = JSON.parse(await response.text(), (key, value: unknown) =>
      isLeftOut(key, value) ? undefined : value,
    ) as { id: number }
    const isRegistration =
      response.ok && /^POST \/subjects\/[^/]+\/versions/.test(`${method} ${path}`)
    return [response.status, isRegistration ? { id: json.id } : json]
  }
  const server = createServer((incoming, outgoing) => {
    const { method = '', url: path = '', headers } = incoming
    const respond = async (body: string): Promise<Answer> => {
      requests.push(`${method} ${path}`)
      if (headers.authorization !== (login && `Basic ${btoa(login)}`)) return [401, {}]
      return intercept?.(`${method} ${path}`) ?? answer(method, path, body)
    }
    text(incoming)
      .then(respond)
      .then(([status, body]) => outgoing.writeHead(status).end(JSON.stringify(body)))
      .catch(() => outgoing.destroy())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}
