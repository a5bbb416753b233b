/**
 * A node on two log dirs, one of which begins to fail: a flush, or a write, answers EIO. From then on nothing in that dir is acknowledged, not even when the disk works
 * again, for nobody knows what its page cache is worth; the other dir goes on; a restart recovers both.
 *
 * @module-tag ci
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import type { NodeConnection } from '#kafka/rpc'
import { createTopic } from '#client/admin'
import type { Topic } from '../harness/client.ts'
import { connectTo, fetchValues, produce } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { FaultyDisk } from '../harness/faulty-disk.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { temporaryFolder } from '../harness/processes.ts'

const TOPIC = 'kept'
const PARTITIONS = [0, 1, 2, 3]

let node: HighwaterNode
let client: NodeConnection
let topic: Topic
/** What was acknowledged, by partition. */
let acknowledged: string[][]
let count = 0

beforeEach(async ({ skip }) => {
  const obstacle = await FaultyDisk.obstacle()
  if (obstacle !== null) skip(obstacle)
  return async () => {
    client.close()
    if (node.child.running) await node.stop()
  }
})

/** Starts a node whose faulty disk holds the last of the dirs, with some records in every partition. */
async function begin(dirs: number): Promise<{ folders: string[]; disk: FaultyDisk }> {
  const root = temporaryFolder('failing-disk')
  const folders = Array.from({ length: dirs }, (_, index) => join(root, `dir-${index}`))
  const disk = await FaultyDisk.create(folders.at(-1) as string)
  const settings = { 'log.dirs': folders.join(','), 'log.flush.before.ack': 'true' }
  node = await HighwaterNode.create({ settings, env: disk.env })
  await node.start()
  client = await connectTo(node.bootstrap)
  topic = await createTopic(client, { name: TOPIC, partitions: PARTITIONS.length })
  acknowledged = PARTITIONS.map(() => [])
  for (const partition of PARTITIONS) {
    for (let i = 0; i < 3; i++) expect(await write(partition)).toBe(0)
  }
  return { folders, disk }
}

/** Produces one record and notes it if it is acknowledged. Resolves with the error code. */
async function write(partition: number): Promise<number> {
  const value = `value ${count++}`
  const errorCode = await produce(client, topic, value, { partition })
  if (errorCode === 0) acknowledged[partition]?.push(value)
  return errorCode
}

/** All that was acknowledged is there, in order; what was refused may be there as well. */
async function expectAll(partitions: readonly number[]): Promise<void> {
  for (const partition of partitions) {
    const wanted = acknowledged[partition] ?? []
    // Wait for the first record: right after a start none is shown before all are durable.
    const { values } = await fetchValues(client, topic, { partition, maxWaitMs: 25_000 })
    expect(values.filter((value) => wanted.includes(value))).toEqual(wanted)
  }
}

async function restart(): Promise<void> {
  client.close()
  if (node.child.running) await node.kill()
  await node.start()
  client = await connectTo(node.bootstrap)
}

describe('one of two log dirs', () => {
  test.for(['sync', 'write'] as const)('whose %s fails', async (what) => {
    const { folders, disk } = await begin(2)
    const names = readdirSync(folders[1] as string)
    const failing = PARTITIONS.filter((partition) => names.includes(`${TOPIC}-${partition}`))
    const others = PARTITIONS.filter((partition) => !failing.includes(partition))
    expect([failing.length, others.length]).toEqual([2, 2])

    disk.fail(what)
    for (const partition of PARTITIONS) {
      const errorCode = await write(partition)
      expect(errorCode === 0).toBe(others.includes(partition))
    }
    disk.heal()
    for (const partition of PARTITIONS) {
      const errorCode = await write(partition)
      expect(errorCode === 0).toBe(others.includes(partition))
    }
    await expectAll(others)
    await expect.poll(() => node.child.stderr).toContain(`Log dir ${folders[1]} has failed`)

    await restart()
    await expectAll(PARTITIONS)
    for (const partition of PARTITIONS) expect(await write(partition)).toBe(0)
    await expectAll(PARTITIONS)
  })
})

describe('the only log dir', () => {
  test('whose sync fails: the node acknowledges nothing more and ends', async () => {
    const { disk } = await begin(1)
    disk.fail('sync')
    for (const partition of PARTITIONS) {
      const errorCode = await write(partition).catch(() => -1)
      expect(errorCode).not.toBe(0)
    }
    await eventually('its end', () => (node.child.running ? undefined : true))
    expect((await node.child.ended).code).not.toBe(0)
    disk.heal()
    await restart()
    await expectAll(PARTITIONS)
    for (const partition of PARTITIONS) expect(await write(partition)).toBe(0)
  })
})
