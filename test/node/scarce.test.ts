/**
 * A node on a machine that has little of something: descriptors, inodes, memory.
 *
 * @module-tag ci
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { errorCodes, FetchRequest, FetchResponse } from '#kafka/protocol'
import { createTopic } from '#client/admin'
import { connectTo, consume, produce } from '../harness/client.ts'
import { isLong } from '../harness/depth.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'

const MIB = 1024 * 1024
/** Programs of the system, where it has them. */
const [MOUNT, UNMOUNT] = ['mount', 'umount']
const isLinux = process.platform === 'linux'

function portOf({ bootstrap }: HighwaterNode): number {
  return Number(bootstrap.split(':')[1])
}

test.skipIf(!isLinux)(
  'descriptors: idle clients that want more are refused, all others and health checks are served',
  { tags: 'ci' },
  async () => {
    const http = `127.0.0.1:${(await freePorts(1)).join()}`
    const node = await HighwaterNode.create({
      openFilesMax: 256,
      settings: { 'http.listener': http },
    })
    await node.start()
    const client = await connectTo(portOf(node))
    const before = await createTopic(client, { name: 'before', partitions: 20 })
    const idle = await crowd(portOf(node), 400)
    await expect.poll(() => idle.filter(({ destroyed }) => destroyed).length).toBeGreaterThan(150)
    expect((await fetch(`http://${http}/health/live`)).status).toBe(200)
    // For longer than the second in which the process looks at its own memory.
    for (let i = 0; i < 30; i++) {
      expect(await produce(client, before, `value ${i}`)).toBe(0)
      await sleep(100)
    }
    // What needs new files.
    const meanwhile = await createTopic(client, { name: 'meanwhile', partitions: 20 })
    expect(await produce(client, meanwhile, 'a')).toBe(0)
    expect(await consume(client, before)).toHaveLength(30)
    const complaints = node.child.stderr.split('\n').filter((line) => /"(warn|error)"/.test(line))
    expect(complaints.length).toBeLessThan(5)
    expect(complaints.join()).toContain('Cannot accept a connection')
    for (const socket of idle) socket.destroy()
    client.close()
    await node.stop()
  },
)

async function crowd(port: number, size: number): Promise<Socket[]> {
  const sockets = Array.from({ length: size }, () => {
    const socket = connect({ port, host: '127.0.0.1' })
    socket.on('error', () => {})
    socket.on('close', () => socket.destroy())
    return socket.resume()
  })
  await expect.poll(() => sockets.some(({ connecting }) => connecting)).toBe(false)
  return sockets
}

test('inodes: writes that need one are refused by name, and go on when there are some', async ({
  skip,
}) => {
  const mounted = temporaryFolder('inodes')
  const options = 'size=200m,nr_inodes=120'
  if (spawnSync(MOUNT, ['-t', 'tmpfs', '-o', options, 'tmpfs', mounted]).status !== 0) {
    skip('this machine does not let us mount a small file system')
  }
  try {
    const node = await HighwaterNode.create({ logDir: join(mounted, 'data') })
    await node.start()
    const client = await connectTo(portOf(node))
    const topic = await createTopic(client, { name: 'scarce' })
    const filler = join(mounted, 'filler')
    mkdirSync(filler)
    expect(() => {
      for (let i = 0; ; i++) writeFileSync(join(filler, String(i)), '')
    }).toThrow('ENOSPC')
    const answers = new Set<number>()
    for (let i = 0; i < 20; i++) {
      answers.add(await produce(client, topic, Buffer.alloc(1000)))
    }
    expect([...answers]).toEqual([errorCodes.KAFKA_STORAGE_ERROR])
    rmSync(filler, { recursive: true })
    expect(await produce(client, topic, Buffer.alloc(1000))).toBe(0)
    expect(await consume(client, topic)).toHaveLength(1)
    expect(node.child.stderr).not.toContain('log.dir.failed')
    client.close()
    await node.stop()
  } finally {
    spawnSync(UNMOUNT, ['-l', mounted])
  }
})

test('memory: thirty clients that ask for 50 MB each do not end a node that may use 256 MB', async ({
  skip,
}) => {
  const group = `/sys/fs/cgroup/memory/highwater-test-${process.pid}`
  try {
    mkdirSync(group)
    writeFileSync(join(group, 'memory.limit_in_bytes'), String(256 * MIB))
  } catch {
    skip('this machine does not let us make a memory cgroup (v1)')
  }
  const node = await HighwaterNode.create({ cgroup: group })
  onTestFinished(async () => {
    if (node.child.running) await node.kill()
    rmdirSync(group)
  })
  await node.start()
  const client = await connectTo(portOf(node))
  const topic = await createTopic(client, { name: 'large' })
  for (let i = 0; i < 150; i++) await produce(client, topic, Buffer.alloc(900_000, i))
  const clients = await Promise.all(Array.from({ length: 30 }, () => connectTo(portOf(node))))
  const fetched = await Promise.all(
    clients.map(async (reader) => {
      let sizeBytes = 0
      for (let round = 0; round < (isLong ? 30 : 3); round++) {
        const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 50 * MIB }
        const { responses } = await reader.send(FetchRequest, FetchResponse, {
          maxWaitMs: 0,
          minBytes: 0,
          maxBytes: 50 * MIB,
          topics: [{ topicId: topic.topicId, partitions: [partition] }],
        })
        sizeBytes += responses[0]?.partitions[0]?.records?.length ?? 0
      }
      reader.close()
      return sizeBytes
    }),
  )
  expect(Math.min(...fetched)).toBeGreaterThan(0)
  client.close()
  await node.stop()
})
