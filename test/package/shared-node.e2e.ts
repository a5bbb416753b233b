/** `startNode({ shared: true })` and `--data`, from the tarball. test/soak/shared-node.ts adds load. */
import { once } from 'node:events'
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'

import type * as Api from '#app/node/embedded'
import type { AddressFile } from '../../src/app/node/address-file/format.ts'
import { lockFile } from '../../src/foundation/io/node/disk/lock.ts'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { Child, freePorts, temporaryFolder } from '../harness/processes.ts'
import { bareProject } from './installed.ts'
import type { Project } from './project.ts'

const PATIENCE_MS = 120_000
const SMALL = { 'log.dir.reserve.bytes': 0, 'log.flush.journal.bytes': 0 }

/** Says where the node is and what goes wrong. It ends as a line on stdin tells it to. */
const MEMBER = `
import { startNode } from 'highwater/node'
const [data, settings] = process.argv.slice(2)
const onError = ({ code }) => console.log(code, node.addresses.join())
const node = await startNode({ data, shared: true, settings: JSON.parse(settings), onError })
const threads = process.report.getReport().workers.length
console.log(JSON.stringify({ ...node, threads }))
process.stdin.once('data', (line) => {
  if (String(line) === 'exit') process.exit()
  process.stdin.destroy()
  void node.close()
})`

type Said = Pick<Api.EmbeddedNode, 'addresses' | 'httpUrl' | 'isHost'> & { threads: number }

let project: Project
let api: typeof Api
let data: string

const packageFile = (name: string): string => join(project.folder, 'node_modules/highwater', name)

beforeAll(async () => {
  project = await bareProject()
  project.write('member.mjs', MEMBER)
  api = (await import(pathToFileURL(packageFile('dist/node.js')).href)) as typeof Api
})

beforeEach(() => {
  data = temporaryFolder('shared')
})

async function start(options: Api.NodeOptions = {}, copy = api): Promise<Api.EmbeddedNode> {
  const settings = { ...SMALL, ...options.settings }
  const node = await copy.startNode({ data, shared: true, ...options, settings })
  onTestFinished(() => node.close())
  return node
}

const memberArgs = (settings = {}): string[] => [data, JSON.stringify({ ...SMALL, ...settings })]

async function startMember(settings = {}): Promise<{ child: Child } & Said> {
  const args = ['member.mjs', ...memberArgs(settings)]
  const child = new Child(process.execPath, args, { cwd: project.folder })
  onTestFinished(() => child.kill('SIGKILL'))
  await child.waitForOutput(/}\n/, PATIENCE_MS)
  return { child, ...(JSON.parse(child.stdout) as Said) }
}

function clientOf({ addresses }: Pick<Said, 'addresses'>): TestClient {
  const client = new TestClient(addresses.join())
  onTestFinished(() => client.close())
  return client
}

const takeover = (node: Api.EmbeddedNode) =>
  eventually('the takeover', () => node.isHost || undefined)

function changeAddressFile(change: (file: AddressFile) => object): void {
  const path = join(data, 'highwater.address')
  const file = JSON.parse(readFileSync(path, 'utf8')) as AddressFile
  writeFileSync(path, JSON.stringify({ ...file, ...change(file) }))
}

describe('when the host ends', () => {
  const asProcess = (end: (child: Child) => void) => async () => {
    const { child } = await startMember()
    return () => end(child)
  }
  /** Each starts a host, and returns what ends it. */
  const HOSTS: Readonly<Record<string, () => Promise<() => unknown>>> = {
    'close()': asProcess((child) => child.write('close')),
    'process.exit()': asProcess((child) => child.write('exit')),
    'kill -9': asProcess((child) => child.kill('SIGKILL')),
    async 'the termination of its worker thread'() {
      const options = { argv: memberArgs(), execArgv: [], stdout: true, stdin: true }
      const worker = new Worker(join(project.folder, 'member.mjs'), options)
      await once(worker.stdout, 'data')
      return () => worker.terminate()
    },
  }

  test.for(Object.entries(HOSTS))(
    'by %s, a guest takes over and clients go on',
    async ([, host]) => {
      const end = await host()
      const guest = await start()
      const { addresses, httpUrl, isHost } = guest
      expect(isHost).toBe(false)
      const client = clientOf(guest)
      await client.createTopic('notes')
      await client.mustWrite('notes', 'before')
      await end()
      await takeover(guest)
      expect(guest).toMatchObject({ addresses, httpUrl })
      await client.mustWrite('notes', 'after')
      expect(await client.read('notes')).toEqual(['before', 'after'])
    },
  )

  test('and its port is taken, the guests learn the new address, and keep the other port', async () => {
    const host = await start()
    const { addresses, httpUrl } = host
    const { child } = await startMember()
    child.kill('SIGSTOP')
    await host.close()
    const stranger = createServer().listen(Number(addresses[0]?.split(':')[1]), '127.0.0.1')
    onTestFinished(() => void stranger.close())
    await once(stranger, 'listening')
    child.kill('SIGCONT')
    await child.waitForOutput(/ADDRESS_CHANGED .*\n/, PATIENCE_MS)
    const guest = await start()
    expect(guest.addresses).not.toEqual(addresses)
    expect(guest.httpUrl).toBe(httpUrl)
    expect(child.stdout).toContain(`ADDRESS_CHANGED ${guest.addresses.join()}\n`)
  })
})

test('of four processes that start at once, one runs the node and three have no thread', async () => {
  const members = await Promise.all([1, 2, 3, 4].map(() => startMember()))
  const roles = members.map(({ isHost, threads }) => `${isHost ? 'host' : 'guest'} ${threads}`)
  expect(roles.toSorted()).toEqual(['guest 0', 'guest 0', 'guest 0', 'host 1'])
  expect(new Set(members.map(({ addresses }) => addresses.join())).size).toBe(1)
  for (const { child } of members) child.write('close')
  for (const { child } of members) {
    expect([await child.ended, child.stderr]).toEqual([{ code: 0, signal: null }, ''])
  }
})

test("a guest loads none of the server's files", () => {
  expect(readFileSync(packageFile('dist/node.js'), 'utf8')).not.toMatch(/^import .*"\.\.?\//m)
})

test('two copies of the module in one process get the same node, which the last close() stops', async () => {
  const commonJs = createRequire(import.meta.url)(packageFile('dist/node.cjs')) as typeof Api
  const [first, second] = await Promise.all([start(), start({ data: `${data}/.` }, commonJs)])
  expect([first.isHost, second.isHost]).toEqual([true, true])
  await first.close()
  await first.close()
  expect([first.isHost, second.isHost]).toEqual([false, true])
  await clientOf(first).createTopic('notes')
  await second.close()
  expect(readdirSync(data)).toContain('.kafka_cleanshutdown')

  // A hot reload may start the next node while the last one still stops.
  const third = await start()
  expect(third.addresses).toEqual(first.addresses)
  const [, fourth] = await Promise.all([third.close(), start()])
  await takeover(fourth)
})

test('other settings and versions are named without their values, and apply after the takeover', async () => {
  const secret = { 'ssl.key.password': 'old-secret', 'num.io.threads': 4 }
  const { child } = await startMember(secret)
  expect(readFileSync(join(data, 'highwater.address'), 'utf8')).not.toContain('old-secret')
  const mistake = start({ settings: { 'num.partitions': 'many' } })
  await expect(mistake).rejects.toMatchObject({ code: 'INVALID_CONFIG' })

  changeAddressFile(() => ({ version: '0.0.1' }))
  const settings = { ...secret, 'ssl.key.password': 'new-secret', 'num.partitions': 3 }
  const warning = once(process, 'warning')
  const guest = await start({ settings })
  expect((await warning)[0]).toMatchObject({
    code: 'node.shared.differs',
    message: expect.stringMatching(
      /Highwater 0\.0\.1\) differs in the version \(here .*\), num\.partitions, ssl\.key\.password\./,
    ),
  })
  child.write('close')
  await takeover(guest)
  const client = clientOf(guest)
  await client.createTopic('notes')
  expect((await client.metadata(['notes'])).topics[0]?.partitions).toHaveLength(3)
})

test('a start waits for a holder that tells no address, as Apache Kafka, and can be given up', async () => {
  const release = lockFile(join(data, '.lock'))
  onTestFinished(release)
  const giveUp = new AbortController()
  const events: string[] = []
  const impatient = start({ signal: giveUp.signal })
  const patient = start({ onLog: ({ event }) => events.push(event) })
  await eventually('the warning', () => events[0])
  expect(events).toEqual(['node.shared.waiting'])
  giveUp.abort()
  await expect(impatient).rejects.toMatchObject({ code: 'ABORTED' })
  release()
  expect((await patient).isHost).toBe(true)
})

test('a start does not take the address of a host in another container, but waits for its end', async () => {
  const { child } = await startMember()
  changeAddressFile(({ owner }) => ({ owner: { ...owner, networkNamespace: 'net:[1]' } }))
  const messages: string[] = []
  const starting = start({ onLog: ({ message }) => messages.push(message) })
  expect(await eventually('the warning', () => messages[0])).toContain('another container')
  child.kill('SIGKILL')
  expect((await starting).isHost).toBe(true)
})

test('a guest whose directory is removed fails, and starts no second node', async () => {
  const { child } = await startMember()
  const errors: Api.NodeError[] = []
  await start({ onError: (error) => errors.push(error) })
  child.kill('SIGSTOP')
  rmSync(data, { recursive: true })
  expect(await eventually('the error', () => errors[0])).toMatchObject({ code: 'FAILED' })
})

describe('--data', () => {
  const ask = (command: string, dir = data) =>
    project.highwater([...command.split(' '), '--data', dir])
  const refusal = (words: string) => ({ code: 1, stderr: expect.stringContaining(words) })

  test('finds the Kafka port, the HTTP port and the registry of a node on free ports', async () => {
    const node = await start({
      shared: false,
      settings: { 'schema.registry.listener': '127.0.0.1:0' },
    })
    await clientOf(node).createTopic('notes')
    for (const [command, words] of [
      ['topic list', 'notes'],
      ['cluster events', 'broker.unfenced'],
      ['schema list', 'SUBJECT'],
    ] as const) {
      const stdout = expect.stringContaining(words)
      expect(await ask(command)).toMatchObject({ code: 0, stdout, stderr: '' })
    }
    changeAddressFile(() => ({ clusterId: 'another' }))
    expect(await ask('topic list')).toMatchObject(refusal('belongs to cluster another'))
    await node.close()
    expect(readdirSync(data).filter((name) => name.startsWith('highwater.'))).toEqual([])
  })

  test('never leads from a copy of a directory to its original, nor back', async () => {
    const original = await startMember()
    const copy = temporaryFolder('copy')
    original.child.kill('SIGSTOP')
    cpSync(data, copy, { recursive: true })
    original.child.kill('SIGCONT')
    expect(await ask('topic list', copy)).toMatchObject(refusal('no node runs on it'))

    original.child.kill('SIGKILL')
    await original.child.ended
    const byChance = await start({ data: copy })
    expect(byChance.addresses).not.toEqual(original.addresses)
    await byChance.close()
    await start({ data: copy, settings: { listeners: `PLAINTEXT://${original.addresses.join()}` } })
    expect(await ask('topic list')).toMatchObject(refusal('no node runs on it'))
  })

  test("finds 'highwater start', from which a guest takes over on the same port", async () => {
    const [port] = await freePorts(1)
    const listeners = `listeners=PLAINTEXT://127.0.0.1:${port}`
    const args = ['start', '--data', data, '-s', listeners, '-s', 'http.listener=']
    const command = project.startHighwater(args)
    await command.waitForOutput(/is ready/, PATIENCE_MS)
    expect(await ask('topic create notes')).toMatchObject({ code: 0 })
    const guest = await start({ onLog: () => {} })
    await command.stop()
    await takeover(guest)
    expect(guest.addresses).toEqual([`127.0.0.1:${port}`])
  })
})
