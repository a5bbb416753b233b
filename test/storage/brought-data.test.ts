/**
 * Data that a node did not write itself: saved folders in a new node's log dir, and log dirs of older releases of Apache Kafka.
 *
 * @module-tag ci
 */
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'
import { bringFolders } from '../soak/foreign-folders.ts'

let node: HighwaterNode

async function stopNode(): Promise<void> {
  if (node.child.running) await node.stop()
}

async function hw(args: readonly string[], stdin = ''): Promise<string> {
  const env = { HIGHWATER_BOOTSTRAP: node.bootstrap }
  const ended = await highwater(args, { env, stdin })
  if (ended.code !== 0) throw new Error(`highwater ${args.join(' ')}: ${ended.stderr}`)
  return ended.stdout
}

const OLD_MS = Date.UTC(2020, 0, 1)

/** The node has two old records in each of two partitions of `orders`, and was stopped. */
async function filled(made?: HighwaterNode): Promise<string[]> {
  node = made ?? (await HighwaterNode.create())
  await node.start()
  onTestFinished(stopNode)
  await hw(['topic', 'create', 'orders', '-p', '2', '-c', 'retention.ms=-1'])
  const lines = ['a', 'b', 'c', 'd'].map((payload, index) =>
    JSON.stringify({ partition: index % 2, ts: OLD_MS + index, payload }),
  )
  await hw(['produce', 'orders', '--format', 'json', '--keep-partition'], lines.join('\n'))
  const consumed = await records()
  await node.stop()
  return consumed
}

/** Each with its partition, offset, time and value. */
async function records(): Promise<string[]> {
  const text = await hw(['consume', 'orders', '-e', '-f', '%p %o %T %s\\n'])
  return text.trimEnd().split('\n').sort()
}

describe('saved folders of partitions', () => {
  test('in the log dir of a new node are told, kept aside, and their records get back into the topic', async () => {
    const before = await filled()
    const saved = node.logDir
    const logDir = join(temporaryFolder('new'), 'data')
    mkdirSync(logDir)
    for (const name of ['orders-0', 'orders-1']) {
      cpSync(join(saved, name), join(logDir, name), { recursive: true })
    }
    node = await HighwaterNode.create({ logDir })
    await node.start()
    await expect.poll(() => node.child.stderr).toContain('Left alone 2 partition directories')

    // As docs/operations/recovery.md has it.
    await hw(['topic', 'create', 'orders', '-p', '2'])
    const straysNow = () =>
      readdirSync(logDir).filter((name) => /^orders-\d\.[0-9a-f]{32}-stray$/.test(name))
    await expect.poll(straysNow).toHaveLength(2)
    const strays = straysNow()
    for (const name of strays) {
      const lines = await hw(['dump', join(logDir, name), '--export'])
      await hw(['produce', 'orders', '--format', 'json', '--keep-partition'], lines)
    }
    expect(await records()).toEqual(before)
    await hw(['log', 'verify', ...strays.map((name) => join(logDir, name))])
    expect(await hw(['dump', logDir])).toContain('stray dir: orders-0.')
  })

  test('keep their bytes in every state, over starts and topics of their names', async () => {
    expect(await bringFolders(32, 4)).toEqual([])
  })

  test('without a topic id are the log of the topic that the metadata already had', async () => {
    const before = await filled()
    for (const name of ['orders-0', 'orders-1'])
      rmSync(join(node.logDir, name, 'partition.metadata'))
    await node.start()
    expect(await records()).toEqual(before)
  })

  test('that were set aside by a start with the wrong metadata are the logs again when the right one is back', async () => {
    const before = await filled()
    const metadata = join(node.logDir, '__cluster_metadata-0')
    const away = join(temporaryFolder('away'), 'metadata')
    const identity = join(node.logDir, 'meta.properties')
    const right = readFileSync(identity)
    renameSync(metadata, away)
    rmSync(identity)
    await node.start()
    await expect.poll(() => node.child.stderr).toContain('Left alone 2 partition directories')
    await node.stop()
    rmSync(metadata, { recursive: true })
    renameSync(away, metadata)
    writeFileSync(identity, right)
    await node.start()
    expect(await records()).toEqual(before)
  })
})

/** A node with the voters in its configuration, as all had them before Apache Kafka 3.9. */
async function formattedAsOf(release: string): Promise<HighwaterNode> {
  const folder = temporaryFolder('older')
  const [port, controllerPort] = await freePorts(2)
  const [bootstrap, logDir] = [`127.0.0.1:${port}`, join(folder, 'data')]
  const file = join(folder, 'server.properties')
  const lines = [
    'process.roles=broker,controller',
    'node.id=1',
    `controller.quorum.voters=1@127.0.0.1:${controllerPort}`,
    `listeners=PLAINTEXT://${bootstrap},CONTROLLER://127.0.0.1:${controllerPort}`,
    'controller.listener.names=CONTROLLER',
    `log.dirs=${logDir}`,
  ]
  writeFileSync(file, `${lines.join('\n')}\n`)
  node = await HighwaterNode.create({ config: { file, bootstrap, logDir } })
  await hw(['format', '-t', '4L6g3nShT-eMCtK--X86sw', '-c', file, '--release-version', release])
  return node
}

describe('a log dir of an older Apache Kafka', () => {
  test('gets its directory id at the first start (before 3.7)', async () => {
    const before = await filled(await formattedAsOf('3.6'))
    const file = join(node.logDir, 'meta.properties')
    const text = readFileSync(file, 'utf8').replace(/^directory\.id=.*\n/m, '')
    writeFileSync(file, text)
    await node.start()
    expect(await records()).toEqual(before)
    const written = readFileSync(file, 'utf8')
    expect(written).toMatch(/^directory\.id=[\w-]{22}$/m)
    expect(written.startsWith(text)).toBe(true)
    await node.stop()
    await node.start()
    expect(readFileSync(file, 'utf8')).toBe(written)
  })

  test.each(['version=0\nbroker.id=1\ncluster.id=abc\n', 'version=0\nbroker.id=1\n'])(
    'with ZooKeeper is refused with the reason: %j',
    async (text) => {
      node = await HighwaterNode.create()
      mkdirSync(join(node.logDir, 'orders-0'), { recursive: true })
      writeFileSync(join(node.logDir, 'meta.properties'), text)
      node.launch()
      expect((await node.child.ended).code).not.toBe(0)
      expect(node.child.stderr).toContain('it belongs to an Apache Kafka broker in ZooKeeper mode')
      expect(readFileSync(join(node.logDir, 'meta.properties'), 'utf8')).toBe(text)
    },
  )
})
