/** `highwater/node` from the tarball. */
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'

import type * as Api from '#app/node/embedded'
import { connectTo, produce, TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { freePorts, run, temporaryFolder } from '../harness/processes.ts'
import { InstalledNode } from './checks.ts'
import { bareProject } from './installed.ts'
import type { Project } from './project.ts'

const CLEAN_SHUTDOWN = '.kafka_cleanshutdown'
const SMALL = { 'log.dir.reserve.bytes': 0, 'log.flush.journal.bytes': 0 }

let project: Project
let api: typeof Api

beforeAll(async () => {
  project = await bareProject()
  const entry = join(project.folder, 'node_modules/highwater/dist/node.js')
  api = (await import(pathToFileURL(entry).href)) as typeof Api
})

async function start(options: Api.NodeOptions): Promise<Api.EmbeddedNode> {
  const node = await api.startNode({ ...options, settings: { ...SMALL, ...options.settings } })
  onTestFinished(() => node.close().catch(() => {}))
  return node
}

function clientOf(addresses: readonly string[]): TestClient {
  const client = new TestClient(addresses.join(','))
  onTestFinished(() => client.close())
  return client
}

function setVariable(name: string, value: string): void {
  vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
}

test('a directory goes to the command and back, and has one user at a time', async () => {
  const data = join(project.folder, 'shared')
  const first = await start({ data })
  await clientOf(first.addresses).createTopic('notes')
  await clientOf(first.addresses).mustWrite('notes', 'by a program')
  await expect(start({ data })).rejects.toMatchObject({
    name: 'NodeError',
    code: 'LOCKED',
    message: expect.stringContaining('this process already does'),
  })
  // The refused node has not released the lock, which belongs to the whole process.
  await expect(InstalledNode.start(project, 'shared')).rejects.toThrow(
    `another process does (pid ${process.pid} on `,
  )
  await first.close()

  const command = await InstalledNode.start(project, 'shared')
  await clientOf([command.bootstrap]).mustWrite('notes', 'by the command')
  await expect(start({ data })).rejects.toMatchObject({
    code: 'LOCKED',
    message: expect.stringContaining('as under pm2 -i, start each with shared: true'),
  })
  await command.stop()

  const { addresses } = await start({ data })
  expect(await clientOf(addresses).read('notes')).toEqual(['by a program', 'by the command'])
})

test('several nodes run in one process, and none takes the port of another', async () => {
  const startNew = (settings = {}) => start({ data: temporaryFolder('data'), settings })
  const [one, two] = await Promise.all([startNew(), startNew()])
  const taken = startNew({ listeners: `PLAINTEXT://${two.addresses.join()}` })
  await expect(taken).rejects.toMatchObject({ code: 'ADDRESS_IN_USE' })
  await clientOf(one.addresses).createTopic('notes')
  await one.close()
  expect((await clientOf(two.addresses).metadata(null)).topics).toEqual([])
})

test('settings win over the file, and the variables of the program count for nothing', async () => {
  setVariable('KAFKA_LISTENERS', 'nonsense')
  setVariable('HIGHWATER_NODE_ID', '9')
  const [port] = await freePorts(1)
  const folder = temporaryFolder('data')
  const config = join(folder, 'server.properties')
  const listeners = `listeners=PLAINTEXT://127.0.0.1:${port}`
  const advertised = `advertised.listeners=PLAINTEXT://localhost:${port}`
  writeFileSync(
    config,
    [listeners, advertised, 'num.partitions=2', `log.dirs=${folder}/a`].join('\n'),
  )
  const lines: Api.LogLine[] = []
  const settings = { 'num.partitions': 3, 'http.listener': '', 'no.such.key': true }
  const node = await start({ config, settings, onLog: (line) => lines.push(line) })

  expect(node).toMatchObject({ addresses: [`localhost:${port}`], httpUrl: null })
  const client = clientOf(node.addresses)
  await client.createTopic('notes')
  const { brokers, topics } = await client.metadata(['notes'])
  expect([brokers[0]?.nodeId, topics[0]?.partitions.length]).toEqual([1, 3])
  expect(readdirSync(join(folder, 'a'))).toContain('meta.properties')
  expect(lines.filter(({ event }) => event === 'config.ignored')).toMatchObject([
    { level: 'warn', message: expect.stringContaining('no.such.key') },
  ])
})

test.each([
  [{ settings: { 'num.partitions': 'many' } }, 'num.partitions'],
  [{ config: 'no-such.properties' }, 'Cannot read config no-such.properties'],
])('%j is refused before anything is written', async (options, words) => {
  const data = temporaryFolder('data')
  await expect(start({ data, ...options })).rejects.toMatchObject({
    code: 'INVALID_CONFIG',
    message: expect.stringContaining(words),
  })
  expect(readdirSync(data)).toEqual([])
})

test('a signal ends a start that waits for the other nodes of its cluster', async () => {
  const data = temporaryFolder('data')
  const [own, other] = await freePorts(2)
  const settings = {
    'node.id': 1,
    'process.roles': 'controller',
    listeners: `CONTROLLER://127.0.0.1:${own}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@127.0.0.1:${own},2@127.0.0.1:${other}`,
    'log.dirs': data,
  }
  const sets = Object.entries(settings).map(([key, value]) => `${key}=${value}`)
  project.write('voter.properties', sets.join('\n'))
  const format = ['format', '-t', 'MkU3OEVBNTcwNTJENDM2Qg', '-c', 'voter.properties']
  expect(await project.highwater(format)).toMatchObject({ code: 0 })

  const giveUp = new AbortController()
  const starting = start({ settings, signal: giveUp.signal })
  const connection = await eventually('the port of the controller', () => connectTo(own ?? 0))
  connection.close()
  giveUp.abort()
  await expect(starting).rejects.toMatchObject({ code: 'ABORTED' })
  await expect(connectTo(own ?? 0)).rejects.toMatchObject({ code: 'REFUSED' })
})

describe('a failure', () => {
  /** Makes the next segment of a new topic impossible to create, and writes until the node says so. */
  async function breakLogDir(node: Api.EmbeddedNode, dirs: string[], errors: Api.NodeError[]) {
    const client = clientOf(node.addresses)
    await client.createTopic('notes', { configs: { 'segment.ms': '1' } })
    await client.mustWrite('notes', 'first')
    const topic = await client.state('notes')
    const connection = await client.node(topic.leader)
    const partition = dirs.map((dir) => join(dir, 'notes-0')).find((it) => existsSync(it)) ?? ''
    renameSync(partition, join(temporaryFolder('away'), 'notes-0'))
    writeFileSync(partition, '')
    await eventually('the error', async () => {
      await produce(connection, topic, 'next').catch(() => {})
      return errors[0]
    })
  }

  test('of the only log dir stops the node', async () => {
    const data = temporaryFolder('data')
    const errors: Api.NodeError[] = []
    const node = await start({ data, onError: (error) => errors.push(error) })
    await breakLogDir(node, [data], errors)
    await expect(connectTo(node.addresses.join())).rejects.toMatchObject({ code: 'REFUSED' })
    await node.close()
    expect(errors).toMatchObject([{ code: 'FAILED', message: expect.stringContaining(data) }])
  })

  test('of one log dir is reported, and the node goes on with the other', async () => {
    const dirs = [temporaryFolder('a'), temporaryFolder('b')]
    const settings = { 'log.dirs': dirs.join(), 'metadata.log.dir': temporaryFolder('metadata') }
    const errors: Api.NodeError[] = []
    const node = await start({ settings, onError: (error) => errors.push(error) })
    await breakLogDir(node, dirs, errors)
    await clientOf(node.addresses).createTopic('more')
    await clientOf(node.addresses).mustWrite('more', 'still works')
    await node.close()
    expect(errors).toMatchObject([{ code: 'LOG_DIR_FAILED' }])
  })

  /** Preloaded in each thread, under the name of Yarn's resolver. On request, the node has a bug in its background work. */
  const BUG = `
if (!require('node:worker_threads').isMainThread) {
  const channel = new BroadcastChannel('bug')
  channel.onmessage = () => void Promise.reject(new Error('a bug'))
  channel.unref()
}`
  const BUGGY = `
import { existsSync } from 'node:fs'
import { startNode } from 'highwater/node'
const [data, handles] = process.argv.slice(2)
const onError = async ({ code, cause }) => {
  console.log(code, cause.message, existsSync(data + '/${CLEAN_SHUTDOWN}'))
  await (await startNode({ data })).close()
  console.log('started again')
}
process.on('unhandledRejection', () => {})
await startNode({ data, onError: handles && onError })
const channel = new BroadcastChannel('bug')
channel.postMessage('now')
channel.close()`

  function runBuggy(...args: string[]) {
    project.write('bug.pnp.cjs', BUG)
    project.write('buggy.mjs', BUGGY)
    const env = { NODE_OPTIONS: '--require ./bug.pnp.cjs --unhandled-rejections=none' }
    const program = ['buggy.mjs', temporaryFolder('data'), ...args]
    return run(process.execPath, program, { cwd: project.folder, env })
  }

  test('in background work ends the node as a crash would, and not the program', async () => {
    const stdout = 'FAILED a bug false\nstarted again\n'
    expect(await runBuggy('handles')).toMatchObject({ code: 0, stdout, stderr: '' })
  })

  test('ends a program that does not handle it', async () => {
    const stderr = expect.stringContaining('NodeError: The node has crashed: Error: a bug')
    expect(await runBuggy()).toMatchObject({ code: 1, stderr })
  })
})

/** Uses the console and the backup, which have threads, and compares the process before and after. */
const HOST = `
const { isDeepStrictEqual } = process.getBuiltinModule('node:util')
const { readdirSync, readlinkSync, mkdtempSync } = process.getBuiltinModule('node:fs')
const threadsOf = ({ workers }) => workers.reduce((count, it) => count + 1 + threadsOf(it), 0)
const target = (fd) => { try { return readlinkSync('/proc/self/fd/' + fd) } catch { return '' } }
const settings = () => ({
  listeners: process.eventNames().map((name) => [name, process.listenerCount(name)]),
  variables: { ...process.env },
  flags: process.getBuiltinModule('node:v8').cachedDataVersionTag(),
  exitCode: process.exitCode,
  emitWarning: process.emitWarning,
})
const alive = (data) => ({
  threads: threadsOf(process.report.getReport()),
  files: readdirSync('/proc/self/fd').map(target).filter((path) => path.includes(data)),
})
const main = async () => {
  // Node has a listener of its own until the program's first turn is over.
  await new Promise((resolve) => setTimeout(resolve))
  const before = settings()
  const changed = () => Object.keys(before).filter((key) => !isDeepStrictEqual(settings()[key], before[key]))
  const { startNode } = await load('highwater/node')
  const data = mkdtempSync('data-')
  const url = 'file://' + process.cwd() + '/' + mkdtempSync('backup-')
  const node = await startNode({ data, settings: { 'backup.url': url } })
  const headers = { origin: node.httpUrl, 'content-type': 'application/json' }
  const answer = await fetch(node.httpUrl + '/console/ask/doctor', { method: 'POST', headers, body: '{}' })
  console.log((await answer.json()).findings.filter((it) => it.check.startsWith('brokers-')), (await fetch(node.httpUrl)).status)
  while (alive(data).threads < 3) await new Promise((resolve) => setTimeout(resolve, 50))
  console.log(changed())
  await node.close()
  console.log(changed(), alive(data))
}
main()
`

test.each([
  ['host.mjs', 'const load = (name) => import(name)'],
  ['host.cjs', 'const load = require'],
])('%s finds its process as it was, and ends by itself', async (file, head) => {
  project.write(file, head + HOST)
  expect(await project.node(file)).toBe('[] 200\n[]\n[] { threads: 0, files: [] }\n')
})
