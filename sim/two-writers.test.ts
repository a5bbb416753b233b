/** A second writer gets past the file lock, at a moment that the seed decides. Nothing acknowledged may be lost. */
import { describe, expect, test } from 'vitest'
import { present } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Io } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine } from '#foundation/simulated'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { NodeConnection } from '#kafka/rpc'
import { createTopics } from '#client/admin'
import { openLog } from '#libraries/embedded-log'
import { startNode } from '../src/app/node/start-node.ts'
import { seeds } from '../test/harness/depth.ts'
import { sourceOf } from '../test/harness/test-world.ts'

interface Writer {
  /** Resolves with the offset. */
  write(value: string): Promise<number>
  failure(): string | undefined
  close(): Promise<void>
}

type Open = (io: Io, port: number, isFlushed: boolean) => Promise<Writer>

const openLibrary: Open = async (io) => {
  const log = await openLog('/data', { io, onEvent() {} })
  return {
    write: (value) => log.commit(value),
    failure: () => log.failure?.message,
    close: () => log.close(),
  }
}

const openNode: Open = async (io, port, isFlushed) => {
  const source = sourceOf({
    listeners: `PLAINTEXT://host:${port}`,
    'log.flush.before.ack': String(isFlushed),
    'log.flush.journal.bytes': '1048576',
    'log.dir.reserve.bytes': '65536',
  })
  const node = await startNode(io, [source])
  const address = { host: 'host', port, clientId: 'test', timeoutMs: 10_000 }
  const to = await NodeConnection.connect({ ...io, ...address })
  const topic = () => node.metadata.image.topics.byName('log')
  if (!topic()) await createTopics(to, [{ name: 'log', assignments: [[1]] }])
  return {
    async write(value) {
      const timestampMs = io.clock.wallMs()
      const records = buildBatch([{ key: null, value: Buffer.from(value) }], { timestampMs })
      const topicId = present(topic(), 'It exists').id
      const topicData = [{ name: 'log', topicId, partitionData: [{ index: 0, records }] }]
      const request = {
        transactionalId: null,
        acks: isFlushed ? -1 : 1,
        timeoutMs: 5_000,
        topicData,
      }
      const { responses } = await to.send(ProduceRequest, ProduceResponse, request)
      const { errorCode, baseOffset } = present(responses[0]?.partitionResponses[0], 'It answers')
      if (errorCode !== 0) throw new Error(`error ${errorCode}`)
      return baseOffset
    },
    failure: () => node.logs.dirs[0]?.failure?.message,
    close: () => node.stop(),
  }
}

async function play(host: Machine, open: Open, removesLock: boolean): Promise<void> {
  const { volume } = host
  const { prng } = volume
  const { clock } = host.world.machine('user').process('user').io
  const isFlushed = open === openLibrary || prng.pick([true, true, false])
  const start = (name: string, port: number) => open(host.process(name).io, port, isFlushed)
  const pauseMs = prng.pick([10, 50, 500, 5_000])
  const acknowledged: Array<[offset: number, value: string]> = []
  let sentCount = 0
  const write = async (writer: Writer, count: number): Promise<void> => {
    for (let index = 0; index < count; index++) {
      const value = `<record ${sentCount++}>`
      acknowledged.push([await writer.write(value), value])
      await sleep(clock, prng.float() * pauseMs)
    }
  }
  volume.lockCheckMs = prng.pick([0.1, 5, 50])
  const first = await start('first', 9092)
  await write(first, 12)
  const writing = write(first, 1_000).catch(() => {})
  await sleep(clock, prng.float() * (open === openNode ? 1_000 : 100))

  if (removesLock) await host.process('rm').io.disk.removeAsync('/data/.lock')
  else volume.hasFileLocks = false
  // A node on the same port fails, but only after its recovery.
  const second = await start('second', prng.pick([9092, 9093])).catch((error: unknown) => {
    expect(error).toMatchObject({ code: 'ADDRESS_IN_USE' })
  })
  if (second) await write(second, 12)
  await writing
  const failures = [first.failure(), second ? second.failure() : undefined]
  await first.close().catch(() => {})
  if (isFlushed && prng.pick([true, false])) {
    host.powerCut()
    host.powerOn()
  } else if (second) await second.close()

  await write(await start('third', 9094), 1)
  const segment = host.process('check').io.disk.readFile('/data/log-0/00000000000000000000.log')
  const stored = segment.toString('latin1').match(/<record \d+>/g) ?? []
  expect(acknowledged.filter(([offset, value]) => stored[offset] !== value)).toEqual([])
  expect(failures).toEqual([expect.stringContaining('was removed or replaced'), undefined])
}

describe.each([
  ['an embedded log', openLibrary],
  ['a node', openNode],
])('%s gives way to a second writer, and keeps all records', (_, open) => {
  test.for(['.lock is removed', 'the mount has no file locks'])('%s', async (harm) => {
    for (const seed of seeds(1, 8, 300)) {
      const world = new World({ seed })
      const host = world.machine('host', { disk: { mayStopLoops: open === openLibrary } })
      const story = play(host, open, harm === '.lock is removed')
      await expect(world.settle(story, { forMs: 600_000 }), `seed ${seed}`).resolves.toBeUndefined()
    }
  })
})
