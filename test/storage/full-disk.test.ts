/**
 * An operator's way out of a disk that is full to the last block, with ordinary commands only.
 *
 * @module-tag ci
 */
import { spawnSync } from 'node:child_process'
import { appendFileSync, mkdirSync, statfsSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { createTopic } from '#client/admin'
import { highwater } from '../harness/cli.ts'
import { connectTo, produce } from '../harness/client.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { temporaryFolder } from '../harness/processes.ts'

const MIB = 1024 * 1024
/** Programs of the system, where it has them. */
const [MOUNT, UNMOUNT] = ['mount', 'umount']

let mounted: string
let node: HighwaterNode

beforeEach(async ({ skip }) => {
  mounted = temporaryFolder('full')
  const options = 'size=16m,nr_inodes=200'
  if (spawnSync(MOUNT, ['-t', 'tmpfs', '-o', options, 'tmpfs', mounted]).status !== 0) {
    skip('this machine does not let us mount a small file system')
  }
  const settings = {
    'log.segment.delete.delay.ms': '0',
    'log.retention.check.interval.ms': '100',
    'replica.lag.time.max.ms': '1000',
  }
  node = await HighwaterNode.create({ logDir: join(mounted, 'data'), settings })
  await node.start()
  await reserveIsWhole()
  return () => node.kill()
})

afterEach(() => void spawnSync(UNMOUNT, ['-l', mounted]))

async function command(...args: string[]): Promise<void> {
  const { code, stderr } = await highwater([...args, '--bootstrap', node.bootstrap])
  expect(code, stderr).toBe(0)
}

function freeBytes(): number {
  const { bavail, bsize } = statfsSync(mounted)
  return bavail * bsize
}

function reserveIsWhole(): Promise<void> {
  const file = join(node.logDir, 'highwater.reserve')
  return expect.poll(() => statSync(file).size).toBe(MIB)
}

/** Creates a topic, and writes to it until the node refuses even small records. */
async function fillWithRecords(name: string): Promise<void> {
  const client = await connectTo(node.bootstrap)
  const topic = await createTopic(client, { name })
  const write = (sizeBytes: number) => produce(client, topic, Buffer.alloc(sizeBytes))
  await expect.poll(() => write(1)).toBe(0)
  for (const sizeBytes of [500_000, 20_000, 1000]) while ((await write(sizeBytes)) === 0);
  expect(await write(20_000)).toBe(errorCodes.KAFKA_STORAGE_ERROR)
  expect(freeBytes()).toBeLessThan(MIB)
  client.close()
}

/** As another program would. */
function takeTheLastBlock(): void {
  expect(() => appendFileSync(join(mounted, 'other'), Buffer.alloc(16 * MIB))).toThrow('ENOSPC')
}

test('a node starts on a full disk and deletes data, time after time', async () => {
  const ways = [
    ['kill', 'delete'],
    ['stop', 'trim', '--before', 'end', '--execute'],
    ['kill', 'alter', '--set', 'retention.ms=1'],
  ] as const
  for (const [end, verb, ...flags] of ways) {
    const topic = `to-${verb}`
    await fillWithRecords(topic)
    takeTheLastBlock()
    // This record is larger than what is left of the metadata log's last block.
    const replicas = Array.from({ length: 1000 }, (_, id) => `0:${id}`).join(',')
    await command(
      'topic',
      'alter',
      topic,
      '-s',
      `leader.replication.throttled.replicas=${replicas}`,
    )
    await node[end]()
    takeTheLastBlock()
    await node.start()
    takeTheLastBlock()
    // The node can be found by its directory even now.
    const found = await highwater(['topic', verb, topic, ...flags, '--data', node.logDir])
    expect(found.code, found.stderr).toBe(0)
    await expect.poll(freeBytes).toBeGreaterThan(8 * MIB)
    await reserveIsWhole()
  }
})

test('a node starts on a disk without inodes, and deletes a topic', async () => {
  await fillWithRecords('large')
  await node.kill()
  mkdirSync(join(mounted, 'other'))
  expect(() => {
    for (let i = 0; ; i++) writeFileSync(join(mounted, 'other', String(i)), '')
  }).toThrow('ENOSPC')
  await node.start()
  await command('topic', 'delete', 'large')
  await expect.poll(freeBytes).toBeGreaterThan(8 * MIB)
  await reserveIsWhole()
})
