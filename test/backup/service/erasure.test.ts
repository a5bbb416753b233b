/**
 * What the points of a backup hold after `topic erase`.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import type { SimStore } from '#foundation/simulated'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch, readRecords, wholeBatches } from '#kafka/records'
import { ArchiveReader } from '#storage/archive'
import { ClusterClient } from '#client'
import { createTopic, eraseTopics } from '#client/admin'
import { cluster, standalone } from '../../node/storage/nodes.fixture.ts'
import type { TestNode } from '../../node/storage/nodes.fixture.ts'
import { BACKUP, BOTH, reportOf, settle, storeFor } from './service.fixture.ts'

const clientOf = ({ io }: TestNode): ClusterClient =>
  new ClusterClient(io as never, [{ host: 'm1', port: 9092 }], 30_000, 'test')

/** Creates the compacted topic `t`, whose first replica leads, and writes Ada's and Bob's address. */
async function fill(leader: TestNode, replicas: readonly number[]): Promise<void> {
  const topic = { name: 't', assignments: [replicas], configs: { 'cleanup.policy': 'compact' } }
  await settle(leader, createTopic(clientOf(leader), topic))
  await leader.pass(500)
  await write(leader, 'ada', 'ada@home')
  await write(leader, 'bob', 'bob@home')
  await leader.pass(3_000)
}

async function write(leader: TestNode, key: string, value: string | null): Promise<void> {
  const record = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value) }
  const records = buildBatch([record], { timestampMs: leader.io.clock.wallMs() })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  const request = { transactionalId: null, acks: -1, timeoutMs: 10_000, topicData }
  await leader.ask((to) => to.send(ProduceRequest, ProduceResponse, request, { version: 12 }))
}

/** Resolves with the time at which the key is erased. */
async function erase(leader: TestNode, key: string): Promise<number> {
  await write(leader, key, null)
  await settle(leader, eraseTopics(clientOf(leader), ['t']))
  return leader.io.clock.wallMs()
}

/** The values of `t` in each point after that time, the oldest first. */
function valuesSince(node: TestNode, store: SimStore, timeMs: number): Promise<string[]> {
  const read = async (): Promise<string[]> => {
    const reader = await ArchiveReader.open(node.io, store, {})
    const found: string[] = []
    for (const { id } of (await reader.points()).filter((it) => it.timeMs > timeMs)) {
      const [, log] = [...(await reader.load(id)).logs].find(([it]) => it.startsWith('t/')) ?? []
      const values: Buffer[] = []
      for await (const { bytes } of reader.read(log?.extents ?? [])) {
        for (const header of wholeBatches(bytes))
          values.push(...readRecords(bytes, header).flatMap(({ value }) => value ?? []))
      }
      found.push(values.join())
    }
    return found
  }
  return settle(node, read())
}

test('no point after an erasure has the value, also if another broker archives', async () => {
  const nodes = await cluster([BOTH, BOTH, BOTH], BACKUP)
  const store = storeFor(...nodes)
  await nodes[0].start({}, nodes.slice(1))
  const { archiverId } = await reportOf(nodes[0])
  const others = nodes.filter(({ id }) => id !== archiverId)
  const [leader = nodes[0]] = others
  await fill(
    leader,
    others.map(({ id }) => id),
  )
  expect((await valuesSince(leader, store, 0)).at(-1)).toBe('ada@home,bob@home')
  for (const [key, left] of Object.entries({ ada: 'bob@home', bob: '' })) {
    const erasedMs = await erase(leader, key)
    await leader.pass(3_000)
    await write(leader, 'nobody', null)
    await leader.pass(3_000)
    expect(new Set(await valuesSince(leader, store, erasedMs))).toEqual(new Set([left]))
  }
})

test('an erasure that the archiver has missed counts after a restart, and only once', async () => {
  const node = standalone(BACKUP)
  const store = storeFor(node)
  await node.start()
  await fill(node, [1])
  await node.stop()
  await node.start({ 'backup.url': '' })
  const erasedMs = await erase(node, 'ada')
  let restartMs = 0
  for (let count = 0; count < 2; count++) {
    await node.stop()
    restartMs = node.io.clock.wallMs() + 1
    await node.start()
    await node.pass(3_000)
  }
  expect(new Set(await valuesSince(node, store, erasedMs))).toEqual(new Set(['bob@home']))
  const reader = await settle(node, ArchiveReader.open(node.io, store, {}))
  const points = await settle(node, reader.points())
  const extentsAt = async (index: number) => {
    const { logs } = await settle(node, reader.load(points[index]?.id ?? ''))
    return [...logs].find(([it]) => it.startsWith('t/'))?.[1].extents
  }
  const first = points.findIndex(({ timeMs }) => timeMs > restartMs)
  expect(await extentsAt(first)).toEqual(await extentsAt(first - 1))
  expect(await reportOf(node)).toMatchObject({ troubles: [], gaps: [] })
})
