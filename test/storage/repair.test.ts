/**
 * Bits that flip on the disks of three real nodes, while they run and while one is stopped: every replica gets its bytes back, and the nodes tell.
 *
 * @module-tag ci
 */
import { closeSync, openSync, readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { wholeBatches } from '#kafka/records'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterNode } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { freePorts } from '../harness/processes.ts'

const ALL = [1, 2, 3]
const VALUES = Array.from({ length: 60 }, (_, index) => `record ${index}`)
const SEGMENT = join('rotten-0', '00000000000000000000.log')

let cluster: HighwaterCluster
let client: TestClient
let http: readonly string[] = []
/** What every replica has. */
let right: Buffer

beforeAll(async () => {
  http = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  cluster = await HighwaterCluster.create({
    // The scrub finds what nobody reads.
    settings: { 'log.scrub.interval.ms': '500' },
    settingsOf: (id) => ({ 'http.listener': http[id - 1] ?? '' }),
  })
  await cluster.start()
  client = new TestClient(cluster.bootstrap)
  await client.createTopic('rotten', { assignments: [ALL] })
  for (const value of VALUES) await client.mustWrite('rotten', value)
  right = readFileSync(fileOf(cluster.node((await client.state('rotten')).leader)))
  await expectWhole()
})

afterAll(async () => {
  await client.close()
  await cluster.stop()
})

function fileOf(node: ClusterNode): string {
  return join(node.logDir, SEGMENT)
}

/** Flips one bit in each of these batches, in the node's file as it lies there. */
function rot(node: ClusterNode, batches: readonly number[]): void {
  const headers = [...wholeBatches(right)]
  const file = openSync(fileOf(node), 'r+')
  for (const index of batches) {
    const { position = 0, sizeBytes = 0 } = headers[index] ?? {}
    // Anywhere: in the offset, the length, the epoch, the CRC, the records.
    const at = position + ((index * 17) % sizeBytes)
    writeSync(file, Buffer.from([(right[at] ?? 0) ^ (1 << (index % 8))]), 0, 1, at)
  }
  closeSync(file)
  expect(readFileSync(fileOf(node)).equals(right)).toBe(false)
}

async function expectWhole(): Promise<void> {
  for (const node of cluster.nodes) {
    await eventually(`the right bytes on node ${node.id}`, () =>
      readFileSync(fileOf(node)).equals(right) ? true : undefined,
    )
  }
  expect(await client.read('rotten')).toEqual(VALUES)
}

interface NodeEvent {
  readonly node: string
  readonly event: string
  readonly fields: { readonly offset: number; readonly offsetEnd: number; readonly from?: number }
}

/** What `highwater cluster events` says was damaged, and repaired, on a node: offsets. */
async function told(id: number): Promise<{ damaged: Set<number>; repaired: Set<number> }> {
  const address = http[id - 1] ?? ''
  const args = ['cluster', 'events', '--http', address, '--format', 'json']
  const { code, stdout, stderr } = await highwater(args)
  expect(code, stderr).toBe(0)
  const { events } = JSON.parse(stdout) as { events: NodeEvent[] }
  const offsetsOf = (name: string): Set<number> =>
    new Set(
      events.flatMap(({ event, fields: { offset, offsetEnd, from } }) => {
        if (event !== name) return []
        expect(from).not.toBe(id)
        return Array.from({ length: offsetEnd - offset }, (_, index) => offset + index)
      }),
    )
  return { damaged: offsetsOf('log.damaged'), repaired: offsetsOf('log.repaired') }
}

/** It is told once the repaired bytes are on the disk and checked. */
async function expectTold(id: number, offsets: readonly number[]): Promise<void> {
  await eventually(`the events of node ${id}`, async () => {
    const { damaged, repaired } = await told(id)
    expect([...damaged]).toEqual(expect.arrayContaining([...offsets]))
    expect(repaired).toEqual(damaged)
    return true
  })
}

test('bits flip on the leader and both followers while they run', async () => {
  for (const node of cluster.nodes) rot(node, [node.id, 20 + node.id, 21 + node.id, 59 - node.id])
  await expectWhole()
  for (const id of ALL) await expectTold(id, [id, 20 + id, 21 + id, 59 - id])
})

test('bits flip on a node that is stopped', async () => {
  for (const id of [2, 3]) {
    const node = cluster.node(id)
    await node.stop()
    rot(node, [0, 30, 31, 32])
    node.launch()
    await node.ready()
    await client.whenInSync('rotten', ALL)
    await expectWhole()
    await expectTold(id, [0, 30, 31, 32])
  }
})
