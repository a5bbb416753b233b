/** `highwater backup list | verify | restore`, as a user runs them on a folder. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, test } from 'vitest'

import { present } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { ArchiveReader } from '#storage/archive'
import { readIdentity } from '#broker/quorum'
import { openQueue } from '#libraries/queue/package'
import { openStateMachine } from '#libraries/replicated-log/package'
import { folderStore } from '../../src/foundation/io/folder-store.ts'
import { FolderArchive } from '../harness/archive.ts'
import { highwater } from '../harness/cli.ts'
import { fetchValues, TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { fewCoordinators, ManualProducer } from '../harness/transactions.ts'

const TOPIC = 'orders'
const io = nodeIo()

const backup = (...args: string[]) => highwater(['backup', ...args])
const newDir = (): string => join(temporaryFolder('restored'), 'data')

/** Returns what the command printed. It must succeed. */
async function backupOk(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await backup(...args)
  assert.equal(code, 0, stdout + stderr)
  return stdout
}

/** A node that backs itself up into `folder`. */
class Site {
  readonly node: HighwaterNode
  readonly client: TestClient
  readonly #folder: string

  private constructor(node: HighwaterNode, folder: string) {
    this.node = node
    this.client = new TestClient(node.bootstrap)
    this.#folder = folder
  }

  static async start(folder: string, logDir: string): Promise<Site> {
    const settings = {
      ...fewCoordinators,
      'backup.url': `file://${folder}`,
      'backup.interval.ms': '200',
    }
    const node = await HighwaterNode.create({ logDir, settings })
    await node.start()
    return new Site(node, folder)
  }

  get clusterId(): string {
    return present(readIdentity(io.disk, this.node.logDir), 'It is formatted').clusterId
  }

  /** Writes a record, and returns the time of a point that has it. */
  async write(value: string): Promise<number> {
    await this.client.mustWrite(TOPIC, value)
    const { length } = await this.client.read(TOPIC)
    return eventually(`a point with ${value}`, async () => {
      const store = folderStore(io.disk, io.entropy, this.#folder)
      const reader = await ArchiveReader.open(io, store, { id: this.clusterId })
      const { logs, timeMs } = await reader.load((await reader.choose({})).point.id)
      const hasIt = [...logs].some(([name, { end }]) => name.startsWith(TOPIC) && end === length)
      return hasIt ? timeMs : undefined
    })
  }

  async producerId(): Promise<number> {
    return (await ManualProducer.start(this.client, this.clusterId, TOPIC)).identity.producerId
  }

  async stop(): Promise<void> {
    await this.client.close()
    await this.node.stop()
  }
}

let folder: string
let original: Site
/** It has come back as of the original's first record, and archives into the same folder. */
let restored: Site
let outputOfRestore: string

const from = (): string[] => ['--from', `file://${folder}`]
const archiveOf = ({ clusterId }: Site): string[] => [...from(), '--archive', clusterId]

beforeAll(async () => {
  folder = temporaryFolder('backups')
  original = await Site.start(folder, newDir())
  await original.client.createTopic(TOPIC)
  const time = new Date(await original.write('early')).toISOString()
  await original.write('late')
  const dir = newDir()
  outputOfRestore = await backupOk('restore', ...from(), '--data', dir, '--time', time)
  restored = await Site.start(folder, dir)
  await new FolderArchive(folder, restored.clusterId).awaitEnd(TOPIC, 1)
})

test('a node comes back as of a time, and gives no producer id twice', async () => {
  assert.match(outputOfRestore, /^Point .* ago\).*highwater start --data \S+\n$/s)
  assert.deepEqual(await restored.client.read(TOPIC), ['early'])
  assert.ok((await restored.producerId()) > (await original.producerId()) + 1e6)
  const again = await backup('restore', ...archiveOf(original), '--data', restored.node.logDir)
  assert.equal(again.code, 1)
  assert.match(again.stderr, /never overwrites/)
})

test('a restored queue has the results of its jobs, and a reused id gets the new one', async () => {
  const open = async ({ node }: Site) => {
    const options = { brokers: node.bootstrap, keepHistoryMs: 3_600_000 }
    const queue = await openQueue<number>('doubles', options)
    queue.work(({ value }) => value * 2)
    return queue
  }
  const job = { id: 'a', uniqueForMs: 1 }
  const backups = temporaryFolder('backups')
  const before = await Site.start(backups, newDir())
  await before.client.createTopic(TOPIC)
  const queue = await open(before)
  await queue.add(1, job)
  assert.equal(await queue.result('a'), 2)
  await queue.close()
  for (const value of ['first', 'second']) await before.write(value)
  await before.stop()

  const dir = newDir()
  await backupOk('restore', '--from', `file://${backups}`, '--data', dir)
  const after = await Site.start(backups, dir)
  const restored = await open(after)
  assert.equal(await restored.result('a'), 2)
  await restored.add(2, job)
  assert.equal(await restored.result('a'), 4)
  await restored.close()
  await after.stop()
})

test('a replicated state machine opens on a restored node, from its snapshot and with its version, and takes new changes', async () => {
  const v1 = {
    initial: () => ({ items: [] as string[] }),
    apply: ({ items }: { items: string[] }, item: string) => items.push(item),
  }
  const open = ({ node }: Site, rules: object = { version: 2, previous: v1, autoUpgrade: false }) =>
    openStateMachine('list', { brokers: node.bootstrap, timeoutMs: 120_000, ...v1, ...rules })
  const backups = temporaryFolder('backups')
  const before = await Site.start(backups, newDir())
  await before.client.createTopic(TOPIC)
  const list = await open(before)
  for (const item of ['a', 'b', 'c']) {
    if (item === 'b') await list.snapshot()
    if (item === 'c') await list.upgrade()
    await list.commit(item)
  }
  await list.close()
  // The point with the second record has certainly begun after the log's last write.
  for (const value of ['first', 'second']) await before.write(value)
  await before.stop()

  const dir = newDir()
  await backupOk('restore', '--from', `file://${backups}`, '--data', dir)
  const after = await Site.start(backups, dir)
  await assert.rejects(open(after, {}), { code: 'OUTDATED' })
  const again = await open(after)
  assert.deepEqual([again.log.start, again.state.items], [1, ['a', 'b', 'c']])
  assert.equal(await again.commit('d'), 4)
  await again.snapshot()
  await again.close()
  const last = await open(after)
  assert.deepEqual([last.log.start, last.state.items], [3, ['a', 'b', 'c', 'd']])
  await last.close()
  await after.stop()
})

describe('when both have written and stopped', () => {
  beforeAll(async () => {
    await restored.write('of the restored')
    await original.write('of the original')
    await Promise.all([original.stop(), restored.stop()])
  })

  test('a restored cluster never continues the old archive', async () => {
    const { stderr } = await backup('list', ...from())
    for (const { clusterId } of [original, restored]) {
      assert.match(
        stderr,
        new RegExp(`--archive ${clusterId}\\n.*begun.*\\n *newest point \\d{4}-`),
      )
    }
    const data = newDir()
    const options = ['--data', data, '--nodes', '2', '--suspend-retention']
    await backupOk('restore', ...archiveOf(original), ...options)
    const segment = join(`${TOPIC}-0`, `${'0'.repeat(20)}.log`)
    const copies = ['node-1', 'node-2']
      .map((node) => join(data, node, segment))
      .filter((path) => io.disk.exists(path))
    assert.deepEqual(
      copies.map((path) => readFileSync(path, 'hex')),
      [readFileSync(join(original.node.logDir, segment), 'hex')],
    )
  })

  test('three nodes are restored by the command that the first one prints', () =>
    restoreThree(archiveOf(restored), ['early', 'of the restored']))

  test('three nodes leave out the same damaged records', async () => {
    await new FolderArchive(folder, restored.clusterId).damage(TOPIC, 0)
    const into = [...archiveOf(restored), '--data', newDir()]
    const refused = await backup('restore', ...into)
    assert.equal(refused.code, 1)
    assert.match(refused.stderr, /is damaged.*--skip-damaged restores the rest/)
    const output = await backupOk('restore', ...into, '--skip-damaged')
    assert.match(output, /Going on with.*orders-0: offsets 0 to 0\n/s)
    await restoreThree(archiveOf(restored), ['of the restored'], ['--skip-damaged'])
  })

  test('verify names a damaged object', async () => {
    assert.match(await backupOk('verify', ...archiveOf(original)), /nothing is damaged/)
    const packs = join(folder, original.clusterId, 'packs')
    const pack = present(readdirSync(packs).sort().at(-1), 'a pack')
    writeFileSync(join(packs, pack), readFileSync(join(packs, pack)).fill('rot', 0, 3))
    const { code, stdout } = await backup('verify', ...archiveOf(original), '--json')
    assert.equal(code, 1)
    assert.ok(stdout.includes(`packs/${pack}`), stdout)
  })
})

async function restoreThree(
  archive: readonly string[],
  values: readonly string[],
  more: readonly string[] = [],
): Promise<void> {
  const cluster = await HighwaterCluster.create()
  const [first = '', ...others] = cluster.nodes.map(({ logDir, properties }) => {
    io.disk.removeTree(logDir)
    const file = `${logDir}.properties`
    writeFileSync(file, Array.from(properties, (pair) => `${pair.join('=')}\n`).join(''))
    return file
  })
  const stdout = await backupOk('restore', ...archive, '--config', first, '--json', ...more)
  const { commands } = JSON.parse(stdout) as { commands: { otherNodes: string } }
  await Promise.all(
    others.map((file) => backupOk(...commands.otherNodes.replace(first, file).split(' ').slice(2))),
  )
  await cluster.start()
  const client = new TestClient(cluster.bootstrap)
  const found = await eventually('the records', async () => {
    const state = await client.state(TOPIC)
    return fetchValues(await client.node(state.leader), state)
  })
  assert.deepEqual(found.values, values)
  await client.close()
  await Promise.all(cluster.nodes.map((node) => node.kill()))
}
