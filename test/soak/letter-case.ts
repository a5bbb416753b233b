/**
 * On exFAT, which ignores letter case, pairs of topics such as `t-7` and `T-7` get their first
 * writes at the same moment. Each acknowledged record must be read back after a restart.
 *
 *     node test/soak/letter-case.ts [--pairs 100]
 *
 * It needs root, a loop device and FUSE, and installs Debian's `kcat`, `exfatprogs` and `exfat-fuse`.
 */
import assert from 'node:assert/strict'
import { cpSync, mkdirSync, renameSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import kafkajs from 'kafkajs'

import { present } from '#foundation/base'
import { installKcat } from '../clients/install.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { installFromDebian, required } from '../harness/install.ts'
import { run, runOk, temporaryFolder } from '../harness/processes.ts'
import { countOf, numberFlag } from './flags.ts'

export const topicOrigins = [
  'created by their first writes',
  'created on another file system',
] as const
type Origin = (typeof topicOrigins)[number]
type Pairs = ReadonlyArray<readonly string[]>

export async function letterCase(count: number, origin: Origin): Promise<void> {
  await required(installKcat())
  await required(installFromDebian('mkfs.exfat', ['exfatprogs']))
  await required(installFromDebian('mount.exfat-fuse', ['exfat-fuse']))
  const pairs = Array.from({ length: count }, (_, index) => [`t-${index}`, `T-${index}`])
  const node = await withTopics(origin === 'created on another file system' ? pairs.flat() : [])
  await onExfat((mount) => {
    moveLogDir(node, mount)
    return expectOneOfEachPairKept(node, pairs)
  })
}

async function onExfat(use: (mount: string) => Promise<void>): Promise<void> {
  const folder = temporaryFolder('exfat')
  const [image, mount] = [join(folder, 'image'), join(folder, 'mount')]
  mkdirSync(mount)
  await runOk('truncate', ['--size=4G', image])
  await runOk('mkfs.exfat', [image])
  const device = (await runOk('losetup', ['--find', '--show', image])).stdout.trim()
  try {
    await runOk('mount.exfat-fuse', [device, mount])
    await use(mount)
  } finally {
    await run('umount', ['--lazy', mount])
    // Other tests' mount namespaces may have copies of the mount. They go with the mount point.
    await run('rmdir', [mount])
    await run('losetup', ['--detach', device])
  }
}

function clientOf({ bootstrap }: HighwaterNode): kafkajs.Kafka {
  return new kafkajs.Kafka({
    brokers: [bootstrap],
    connectionTimeout: 60_000,
    retry: { retries: 3 },
    logLevel: kafkajs.logLevel.NOTHING,
  })
}

/** Writes each topic's name into it, over two connections. Returns those that were acknowledged. */
async function writeToAll(node: HighwaterNode, pairs: Pairs): Promise<string[]> {
  const acknowledged: string[] = []
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner
  for (const pair of pairs) {
    const writers = pair.map((topic) => ({
      topic,
      producer: clientOf(node).producer({ createPartitioner, retry: { retries: 0 } }),
    }))
    await Promise.all(writers.map(({ producer }) => producer.connect()))
    await Promise.allSettled(
      writers.map(async ({ topic, producer }) => {
        await producer.send({ topic, messages: [{ value: topic }] })
        acknowledged.push(topic)
      }),
    )
    await Promise.all(writers.map(({ producer }) => producer.disconnect()))
  }
  return acknowledged
}

async function expectOneOfEachPairKept(node: HighwaterNode, pairs: Pairs): Promise<void> {
  await node.start()
  try {
    const acknowledged = await writeToAll(node, pairs)
    await node.kill()
    await node.start()
    for (const topic of acknowledged) {
      const { stdout } = await runOk('kcat', [
        '-C',
        '-e',
        '-q',
        '-m',
        '60',
        '-b',
        node.bootstrap,
        '-t',
        topic,
      ])
      assert.equal(stdout, `${topic}\n`)
    }
    assert.equal(acknowledged.length, pairs.length)
  } finally {
    await node.stop()
  }
}

/** Moves the node's log dir to `mount`, and leaves a link in its place. */
function moveLogDir(node: HighwaterNode, mount: string): void {
  const logDir = present(node.logDir, 'the node is ours')
  cpSync(logDir, join(mount, 'data'), { recursive: true })
  renameSync(logDir, `${logDir}.old`)
  symlinkSync(join(mount, 'data'), logDir)
}

async function withTopics(names: readonly string[]): Promise<HighwaterNode> {
  const node = await HighwaterNode.create()
  await node.start()
  const admin = clientOf(node).admin()
  if (names.length > 0)
    await admin.createTopics({ topics: names.map((topic) => ({ topic })), waitForLeaders: false })
  await admin.disconnect()
  await node.stop()
  return node
}

if (import.meta.main) {
  const pairs = countOf(parseArgs({ options: { pairs: numberFlag(100) } }).values, 'pairs')
  for (const origin of topicOrigins) {
    await letterCase(pairs, origin)
    console.log(`${pairs} pairs, ${origin}: one topic of each has kept its record`)
  }
}
