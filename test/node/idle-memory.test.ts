/** @module-tag long */
import { connect } from 'node:net'
import { expect, test } from 'vitest'
import { Prng } from '#foundation/base'
import { encodeRequest, MetadataRequest } from '#kafka/protocol'
import { eventually } from '../harness/eventually.ts'
import { startOn } from '../harness/hooked-node.ts'

const MIB = 1024 * 1024
const CONNECTIONS = 8_000

/** Prints what V8 holds: the heap's resident pages, and the buffers. It collects nothing. */
const REPORTER = `data:text/javascript,
import { getHeapStatistics } from 'node:v8';
setInterval(() => {
  const heap = getHeapStatistics();
  console.log('held', heap.total_physical_size + heap.external_memory);
}, 1000).unref()`

/** A long request that ends too early, a long frame of noise, and short ones. */
function malformedFrames(): Buffer[] {
  const topics = Array.from({ length: 2_000 }, () => ({ name: 'abc' }))
  const header = { correlationId: 0, clientId: null }
  const whole = Buffer.concat(encodeRequest(MetadataRequest, 1, header, { topics }))
  const prng = new Prng(1)
  const frames = [whole.subarray(0, -3), ...[MIB, 8, 20, 50, 200].map((it) => prng.bytes(it))]
  for (const frame of frames) frame.writeInt32BE(frame.length - 4)
  return frames
}

test('short connections with malformed requests leak no memory', async () => {
  const node = await startOn(process.execPath, '--import', REPORTER)
  const held = (): number[] => node.process.stdout.match(/(?<=^held )\d+$/gm)?.map(Number) ?? []
  const frames = malformedFrames()
  let count = 0
  const client = async (): Promise<void> => {
    while (count < CONNECTIONS) {
      const socket = connect(node.plainPort, '127.0.0.1').on('error', () => {})
      socket.resume().end(frames[count++ % frames.length] as Buffer)
      await new Promise((resolve) => socket.once('close', resolve))
    }
  }
  await Promise.all(Array.from({ length: 50 }, client))
  expect(Math.max(...held()), 'the load has used memory').toBeGreaterThan(64 * MIB)
  const reports = held().length
  const isFreed = (bytes: number): boolean => bytes < 64 * MIB
  await eventually('a small heap', () => held().slice(reports).find(isFreed), 60_000)
})
