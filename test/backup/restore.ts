/** `highwater backup list | verify | restore`, as a user runs them on a folder. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { ArchiveReader } from '../../src/archive/index.ts'
import { present } from '../../src/base/index.ts'
import { folderStore } from '../../src/io/folder-store.ts'
import { nodeIo } from '../../src/io/index.ts'
import { readIdentity } from '../../src/quorum/index.ts'
import { expect, expectEqual } from '../clients/records.ts'
import { FolderArchive } from '../harness/archive.ts'
import { fetchValues, TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { MAIN } from '../harness/command.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { run, runOk, temporaryFolder } from '../harness/processes.ts'
import { type Suite } from '../harness/suite.ts'
import { eventually } from '../harness/eventually.ts'
import { fewCoordinators, ManualProducer } from '../harness/transactions.ts'

const TOPIC = 'orders'
const io = nodeIo()

const backup = (...args: string[]) => run(process.execPath, [MAIN, 'backup', ...args])
const backupOk = (...args: string[]) => runOk(process.execPath, [MAIN, 'backup', ...args])
const newDir = (): string => join(temporaryFolder('restored'), 'data')

function expectText(text: string, wanted: RegExp): void {
  expect(`${wanted} in ${text}`, wanted.test(text))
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

export async function restore(suite: Suite): Promise<void> {
  const folder = temporaryFolder('backups')
  const from = ['--from', `file://${folder}`]
  const original = await Site.start(folder, newDir())
  await original.client.createTopic(TOPIC)
  const timeMs = await original.write('early')
  await original.write('late')
  const dir = newDir()
  const { stdout } = await backupOk(
    'restore',
    ...from,
    '--data',
    dir,
    '--time',
    new Date(timeMs).toISOString(),
  )
  const restored = await Site.start(folder, dir)
  const ofOriginal = [...from, '--archive', original.clusterId]
  await new FolderArchive(folder, restored.clusterId).awaitEnd(TOPIC, 1)

  await suite.check('a node comes back as of a time, and gives no producer id twice', async () => {
    expectText(stdout, /^Point .* ago\).*highwater start --data \S+\n$/s)
    expectEqual('records', await restored.client.read(TOPIC), ['early'])
    expect('a new producer id', (await restored.producerId()) > (await original.producerId()) + 1e6)
    const again = await backup('restore', ...ofOriginal, '--data', dir)
    expectEqual('exit code', again.code, 1)
    expectText(again.stderr, /never overwrites/)
  })
  await restored.write('of the restored')
  await original.write('of the original')
  await Promise.all([original.stop(), restored.stop()])

  await suite.check('a restored cluster never continues the old archive', async () => {
    const { stderr } = await backup('list', ...from)
    for (const { clusterId } of [original, restored]) {
      expectText(stderr, new RegExp(`--archive ${clusterId}\\n.*begun.*\\n *newest point \\d{4}-`))
    }
    const data = newDir()
    await backupOk('restore', ...ofOriginal, '--data', data, '--nodes', '2', '--suspend-retention')
    const { logDir } = original.node
    const segment = join(`${TOPIC}-0`, `${'0'.repeat(20)}.log`)
    const copies = ['node-1', 'node-2']
      .map((node) => join(data, node, segment))
      .filter((path) => io.disk.exists(path))
    expectEqual(
      'its one replica',
      copies.map((path) => readFileSync(path, 'hex')),
      [readFileSync(join(logDir, segment), 'hex')],
    )
  })
  await suite.check('three nodes are restored by the command that the first one prints', () =>
    restoreThree([...from, '--archive', restored.clusterId], ['early', 'of the restored']),
  )
  await suite.check('three nodes leave out the same damaged records', async () => {
    const archive = [...from, '--archive', restored.clusterId]
    await new FolderArchive(folder, restored.clusterId).damage(TOPIC, 0)
    const into = [...archive, '--data', newDir()]
    const refused = await backup('restore', ...into)
    expectEqual('exit code', refused.code, 1)
    expectText(refused.stderr, /is damaged.*--skip-damaged restores the rest/)
    const { stdout: text } = await backupOk('restore', ...into, '--skip-damaged')
    expectText(text, /Going on with.*orders-0: offsets 0 to 0\n/s)
    await restoreThree(archive, ['of the restored'], ['--skip-damaged'])
  })
  await suite.check('verify names a damaged object', async () => {
    expectText((await backupOk('verify', ...ofOriginal)).stdout, /nothing is damaged/)
    const packs = join(folder, original.clusterId, 'packs')
    const pack = present(readdirSync(packs).sort().at(-1), 'a pack')
    writeFileSync(join(packs, pack), readFileSync(join(packs, pack)).fill('rot', 0, 3))
    const verified = await backup('verify', ...ofOriginal, '--json')
    expectEqual('exit code', verified.code, 1)
    expect('its name', verified.stdout.includes(`packs/${pack}`))
  })
}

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
  const { stdout } = await backupOk('restore', ...archive, '--config', first, '--json', ...more)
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
  expectEqual('records', found.values, values)
  await client.close()
  await Promise.all(cluster.nodes.map((node) => node.kill()))
}
