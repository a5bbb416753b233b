import { once } from 'node:events'
import { fstatSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import type { AddressInfo, Socket } from 'node:net'
import { availableParallelism } from 'node:os'
import { buffer as bytesOf } from 'node:stream/consumers'
import { isMainThread } from 'node:worker_threads'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Prng } from '#foundation/base'
import { SocketConnection } from './connection.ts'
import { newSink } from './receive.ts'
import { ThreadedWrites } from './threaded-writes.ts'

const MIB = 1024 * 1024
const hasThreads = isMainThread && availableParallelism() > 1 && process.platform === 'linux'

async function socketPair(): Promise<[ours: Socket, theirs: Socket]> {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const theirs = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [ours] = await once(server, 'connection')
  server.close()
  onTestFinished(() => [ours, theirs].forEach((socket) => socket.destroy()))
  return [ours, theirs]
}

test(
  'long and short writes arrive whole and in order, also when the kernel takes only a part',
  { tags: 'ci' },
  async () => {
    const [ours, theirs] = await socketPair()
    const connection = new SocketConnection(ours, newSink())
    const prng = new Prng(1)
    const all = Buffer.alloc(40 * MIB, prng.bytes(100_003))
    const [wanted, sent]: [number[], number[]] = [[], []]
    for (let start = 0; start < all.length;) {
      const end = start + prng.pick([1, 5_000, 300_000, 3 * MIB])
      connection.write([all.subarray(start, end)], () => sent.push(end))
      wanted.push((start = end))
    }
    connection.end()
    // The peer reads nothing until the kernel is full, and has left the rest of a write to the socket.
    const isFull = () => ours.writableLength > 0 || sent.length === wanted.length
    await vi.waitUntil(isFull, { timeout: 10_000, interval: 5 })
    expect((await bytesOf(theirs)).equals(all)).toBe(true)
    expect(sent).toEqual(wanted)
  },
)

test.runIf(hasThreads)(
  'a long write that meets EAGAIN in a thread arrives whole, later',
  async () => {
    const [ours, theirs] = await socketPair()
    const all = Buffer.alloc(40 * MIB, new Prng(1).bytes(100_003))
    const threaded = new ThreadedWrites(ours)
    // The peer does not read, so the kernel takes less and less, and then nothing: that is EAGAIN.
    let [rest, lastBytes] = [all, Infinity]
    while (rest.length < lastBytes) {
      lastBytes = rest.length
      const { promise, resolve } = Promise.withResolvers<Buffer[]>()
      expect(threaded.offer([rest], rest.length, resolve)).toBe(true)
      const left = await promise
      expect(left, 'what the kernel has not taken').toHaveLength(1)
      rest = left[0] as typeof all
    }
    const connection = new SocketConnection(ours, newSink())
    connection.write([rest])
    connection.end()
    await vi.waitUntil(() => ours.writableLength > 0, { timeout: 60_000, interval: 5 })
    expect((await bytesOf(theirs)).equals(all)).toBe(true)
  },
)

test.runIf(hasThreads)('a socket keeps its descriptor until the thread has written', async () => {
  const [ours] = await socketPair()
  const descriptor = Reflect.get(ours, '_handle').fd
  const done = () => expect.unreachable('a destroyed socket sends no rest')
  expect(new ThreadedWrites(ours).offer([Buffer.alloc(MIB)], MIB, done)).toBe(true)
  ours.destroy()
  expect(fstatSync(descriptor).isSocket()).toBe(true)
  await once(ours, 'close')
})

test('a peer that resets during long writes closes the connection with an error', async () => {
  const [ours, theirs] = await socketPair()
  const connection = new SocketConnection(ours, newSink())
  const closed = new Promise((resolve) => connection.onClose(resolve))
  theirs.once('data', () => theirs.resetAndDestroy())
  connection.write([Buffer.alloc(64 * MIB)])
  expect(await closed).toMatchObject({ code: 'RESET' })
})

test('without a descriptor, the loop writes', () => {
  expect(new ThreadedWrites({} as Socket).offer([Buffer.alloc(MIB)], MIB, () => {})).toBe(false)
})
