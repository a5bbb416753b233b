import { beforeEach, describe, expect, test } from 'vitest'
import { BufferPool } from '#foundation/base'
import type { Clock, Connection } from '#foundation/io'
import { anonymousSession } from '#kafka/security'
import { Admission } from '../admission/admission.ts'
import { ClientConnection } from './client-connection.ts'
import type { InFlightRequest } from './in-flight-request.ts'

/** A connection under the test's control. */
class FakeConnection implements Connection {
  readonly remoteHost = '127.0.0.1'
  readonly remotePort = 1
  readonly localPort = 2
  readonly written: string[] = []
  /** Callbacks that wait for the kernel to accept the written bytes. */
  readonly onSent: Array<() => void> = []
  bufferedBytes = 0
  readBytesMax = Infinity
  isPaused = false
  isDestroyed = false
  isEnded = false
  data: (chunk: Buffer) => void = () => {}
  close: () => void = () => {}
  onData(handler: (chunk: Buffer) => void): void {
    this.data = handler
  }
  onClose(handler: (error: null) => void): void {
    this.close = () => handler(null)
  }
  onDrain(): void {}
  limitReads(sizeBytes: number): void {
    this.readBytesMax = sizeBytes
  }
  /** The kernel takes all that is written. */
  send(): void {
    for (const sent of this.onSent.splice(0)) sent()
  }
  write(buffers: readonly Buffer[], onSent?: () => void): boolean {
    if (onSent !== undefined) this.onSent.push(onSent)
    this.written.push(Buffer.concat([...buffers]).toString())
    return true
  }
  pause(): void {
    this.isPaused = true
  }
  resume(): void {
    this.isPaused = false
  }
  end(): void {
    this.isEnded = true
  }
  destroy(): void {
    this.isDestroyed = true
  }
}

let nowMs = 0
let soon: Array<() => void> = []
const clock: Clock = {
  monotonicMs: () => nowMs,
  wallMs: () => 0,
  after: () => ({ cancel: () => {} }),
  soon: (callback) => soon.push(callback),
}

/** Another turn of the loop. */
function nextTurn(): void {
  const callbacks = soon
  soon = []
  for (const callback of callbacks) callback()
}

function settle(): void {
  while (soon.length > 0) nextTurn()
}

beforeEach(() => {
  nowMs = 0
  soon = []
})

/** Produce requests are sure of 100 kB, and can borrow 400 kB. Above 25 kB a frame is large. */
const BUDGET_BYTES = 800_000

/** The API key of Produce, which stands for 'p' on the wire. */
const PRODUCE = '\0\0'

function frames(...bodies: string[]): Buffer {
  return Buffer.concat(
    bodies.map((text) => {
      const body = text.replace(/^p/, PRODUCE)
      const header = Buffer.alloc(4)
      header.writeInt32BE(body.length, 0)
      return Buffer.concat([header, Buffer.from(body)])
    }),
  )
}

/**
 * A server whose answers come when the test says so. A request that begins with 'p' overlaps, one
 * with '!' fails. One with 'p-' is a Produce request that does not append at once.
 */
function serve(
  admission = new Admission(clock, BUDGET_BYTES),
  { buffers = new BufferPool(0), isControllerListener = false } = {},
) {
  const { budget } = admission
  let closedCount = 0
  const connection = new FakeConnection()
  const started: string[] = []
  const answers = new Map<string, (text: string) => Promise<void>>()
  const slots = new Map<string, InFlightRequest>()
  const problems: string[] = []
  const client = new ClientConnection({
    connection,
    session: anonymousSession('PLAINTEXT', '127.0.0.1'),
    clock,
    admission,
    isControllerListener,
    buffers,
    frameBytesMax: 100_000,
    createRequestDispatcher: () => (frame, slot) => {
      const body = frame.toString().replace(PRODUCE, 'p')
      started.push(body)
      slots.set(body, slot)
      slot.memory.isLongPoll = body.startsWith('wait')
      if (body === '!') throw new Error('bad request')
      if (body === 'late!') return { response: Promise.reject(new Error('bad request')) }
      if (body === 'slow') nowMs += 10
      if (body === 'now' || body === 'slow') return { response: [Buffer.from(body)] }
      if (body === 'none' || body === 'p-none') return { response: null }
      // A request whose frame nobody refers to afterwards.
      if (body.startsWith('p')) slot.memory.recycleFrameAfterSend(frame)
      if (body.startsWith('p') && !body.startsWith('p-')) slot.allowNextRequest()
      if (body === 'long') return { response: [Buffer.alloc(600_000)] }
      const response = new Promise<Buffer[]>((resolve) => {
        answers.set(body, async (text) => {
          resolve([Buffer.from(text)])
          await Promise.resolve()
          await Promise.resolve()
        })
      })
      return { response }
    },
    onProblem: (_client, problem) => problems.push(problem.message),
    onClosed: () => (closedCount += 1),
  })
  const answer = (body: string): Promise<void> =>
    answers.get(body)?.(`re:${body}`) ?? Promise.reject(new Error(`${body} was not started`))
  const closed = (): number => closedCount
  return { connection, client, started, slots, answer, problems, budget, closed }
}

describe('ClientConnection', () => {
  test('starts one request at a time and answers in order', async () => {
    const { connection, started, answer } = serve()
    connection.data(frames('a', 'b', 'now'))
    expect(started).toEqual(['a'])
    expect(connection.isPaused).toBe(true)
    await answer('a')
    expect(started).toEqual(['a', 'b'])
    await answer('b')
    expect(connection.written).toEqual(['re:a', 're:b', 'now'])
    expect(connection.isPaused).toBe(false)
  })

  test('lets Produce waits overlap, still answering in order', async () => {
    const { connection, started, answer } = serve()
    connection.data(frames('p1', 'p2', 'none', 'x'))
    expect(started).toEqual(['p1', 'p2', 'none', 'x'])
    await answer('p2')
    expect(connection.written).toEqual([])
    await answer('p1')
    expect(connection.written).toEqual(['re:p1', 're:p2'])
    await answer('x')
    expect(connection.written).toEqual(['re:p1', 're:p2', 're:x'])
  })

  test('lets Produce requests prepare concurrently, and append in order before any other request starts', async () => {
    const { connection, started, slots, answer } = serve()
    connection.data(frames('p-1', 'p-none', 'p-2', 'x'))
    expect(started).toEqual(['p-1', 'p-none', 'p-2'])
    // The request in between is answered, but must not let the last one overtake the first.
    expect(slots.get('p-2')?.isHeadOfLine).toBe(false)
    await answer('p-1')
    expect([slots.get('p-2')?.isHeadOfLine, started.length]).toEqual([true, 3])
    await answer('p-2')
    expect(started.at(-1)).toBe('x')
  })

  test('keeps the order of appends after the client has left', () => {
    const { connection, slots } = serve()
    connection.data(frames('p-1', 'p-2'))
    connection.close()
    expect(slots.get('p-2')?.isHeadOfLine).toBe(false)
    slots.get('p-1')?.allowNextRequest()
    expect(slots.get('p-2')?.isHeadOfLine).toBe(true)
  })

  test('reuses the buffer of a frame only after its response is sent', async () => {
    const buffers = new BufferPool(1024 * 1024)
    const { connection, answer } = serve(undefined, { buffers })
    const [kept, released] = ['k'.repeat(20_000), 'p'.repeat(20_000)]
    connection.data(frames(released, kept))
    await answer(released)
    expect(buffers.heldBytes).toBe(0)
    connection.send()
    expect(buffers.heldBytes).toBe(32 * 1024)
    await answer(kept)
    connection.send()
    expect(buffers.heldBytes).toBe(32 * 1024)
  })

  test('starts nothing new while the client does not read its responses', () => {
    const { connection, started } = serve()
    connection.data(frames('long', 'now'))
    settle()
    expect(started).toEqual(['long'])
    connection.send()
    settle()
    expect(started).toEqual(['long', 'now'])
  })

  test('closes on a failed request once those before it are answered, and gives memory back', async () => {
    const { connection, problems, budget, answer, started, closed } = serve()
    connection.data(frames('p1', '!', 'c'))
    expect(started).toEqual(['p1', '!'])
    expect(problems).toEqual([])
    connection.data(frames('ignored'))
    await answer('p1')
    expect(connection.written).toEqual(['re:p1'])
    expect(problems).toEqual(['bad request'])
    expect(connection.isDestroyed).toBe(true)
    expect(started).toEqual(['p1', '!'])
    expect(budget.usedBytes).toBe(0)
    connection.close()
    expect(closed()).toBe(1)
  })

  test('closes on a request that fails late once those before it are answered', async () => {
    const { connection, problems, started, answer } = serve()
    connection.data(frames('p1', 'late!', 'c'))
    await Promise.resolve()
    await Promise.resolve()
    expect([started, problems]).toEqual([['p1', 'late!'], []])
    await answer('p1')
    expect(connection.written).toEqual(['re:p1'])
    expect(problems).toEqual(['bad request'])
    expect(connection.isDestroyed).toBe(true)
  })

  test('serves the complete requests that precede a malformed frame', async () => {
    const { connection, problems, started, answer } = serve()
    connection.data(Buffer.concat([frames('a', 'b'), Buffer.from('ffffffff', 'hex')]))
    expect(started).toEqual(['a'])
    await answer('a')
    await answer('b')
    expect(connection.written).toEqual(['re:a', 're:b'])
    expect(problems).toEqual([expect.stringContaining('frame of -1 bytes')])
    expect(connection.isDestroyed).toBe(true)
  })

  test('sends pending responses before it closes', () => {
    const { connection, problems, closed } = serve()
    connection.bufferedBytes = 100
    connection.data(frames('now', '!'))
    expect(problems).toEqual(['bad request'])
    expect([connection.isEnded, connection.isDestroyed]).toEqual([true, false])
    expect(closed()).toBe(0)
    connection.close()
    expect(closed()).toBe(1)
  })

  test('calls each disconnect callback once when the client disconnects', () => {
    const { connection, client } = serve()
    const calls: string[] = []
    client.onceClosed(() => calls.push('told'))
    client.onceClosed(() => calls.push('took back'))()
    connection.data(frames('a'))
    connection.close()
    expect(calls).toEqual(['told'])
    client.onceClosed(() => calls.push('late'))
    expect(calls).toEqual(['told', 'late'])
  })

  test('yields to the event loop after some milliseconds of requests', () => {
    const admission = new Admission(clock, BUDGET_BYTES)
    const [first, second] = [serve(admission), serve(admission)]
    first.connection.data(frames('slow', 'slow', 'slow', 'now'))
    second.connection.data(frames('now', 'now'))
    expect([first.started, second.started]).toEqual([['slow'], []])
    expect([first.connection.isPaused, first.client.awaitedResource]).toEqual([true, 'cpu'])
    nextTurn()
    nextTurn()
    // The longest waiter goes first. After 10 ms the turn is over again.
    expect([first.started, second.started]).toEqual([['slow', 'slow'], []])
    nextTurn()
    expect([first.started.length, second.started.length]).toEqual([3, 2])
    settle()
    expect(first.connection.isPaused).toBe(false)
  })

  test('does not pause for one request that waits for its turn, and runs it even if its client leaves', () => {
    const admission = new Admission(clock, BUDGET_BYTES)
    serve(admission).connection.data(frames('slow'))
    const [leaving, eager] = [serve(admission), serve(admission)]
    for (const { connection } of [leaving, eager]) connection.data(frames('none'))
    eager.connection.data(frames('now'))
    expect([leaving.connection.isPaused, eager.connection.isPaused]).toEqual([false, true])
    leaving.connection.close()
    expect([leaving.started, leaving.closed()]).toEqual([[], 0])
    settle()
    expect([leaving.started, leaving.closed()]).toEqual([['none'], 1])
    expect(eager.started).toEqual(['none', 'now'])
  })

  test('lets no vote, follower or small client queue behind heavy clients', () => {
    const admission = new Admission(clock, BUDGET_BYTES)
    const heavy = Array.from({ length: 10 }, () => serve(admission))
    for (const { connection } of heavy) connection.data(frames('slow', 'slow'))
    const others = [
      serve(admission, { isControllerListener: true }),
      serve(admission),
      serve(admission),
    ]
    others[1]?.client.identifyCaller('follower')
    for (const { connection } of others) connection.data(frames('slow'))
    expect(others.map(({ started }) => started)).toEqual([['slow'], ['slow'], ['slow']])
    expect(heavy.filter(({ started }) => started.length === 0)).toHaveLength(9)
  })

  test('takes no more of a long frame in a turn that is over, and does not hold that against the peer', () => {
    const admission = new Admission(clock, 1e7)
    const { connection, client } = serve(admission)
    const long = frames('x'.repeat(60_000))
    connection.data(long.subarray(0, 20_000))
    expect([connection.isPaused, client.stream.frameStartedMs]).toEqual([false, 0])
    nowMs += 9
    connection.data(long.subarray(20_000, 40_000))
    expect([connection.isPaused, client.stream.frameStartedMs]).toEqual([true, null])
    nowMs += 5
    nextTurn()
    nextTurn()
    expect([connection.isPaused, client.stream.frameStartedMs]).toEqual([false, 5])
    const short = serve(admission).connection
    nowMs += 9
    short.data(frames('y'.repeat(10_000)).subarray(0, 5_000))
    expect(short.isPaused).toBe(false)
  })
})

describe('ClientConnection, when memory is short', () => {
  /** A Produce request of 20,000 bytes. */
  const produce = (name: string): string => `p${name}`.padEnd(19_999, '.')

  function exhausted(): { admission: Admission; free: () => void } {
    const admission = new Admission(clock, BUDGET_BYTES)
    const others = admission.budget.pool('produce').reserve(500_000, () => {})
    return { admission, free: () => others.release() }
  }

  test('counts a frame in full before it has arrived, and until it is answered', async () => {
    const { connection, budget, answer } = serve()
    const whole = frames(produce('a'))
    connection.data(whole.subarray(0, 5_004))
    expect([budget.usedBytes, connection.readBytesMax]).toEqual([0, 16_384])
    connection.data(whole.subarray(5_004, 18_004))
    expect([budget.usedBytes, connection.readBytesMax]).toEqual([20_000, 2_000 + 16_384])
    connection.data(whole.subarray(18_004))
    expect(budget.usedBytes).toBe(20_000)
    await answer(produce('a'))
    expect(budget.usedBytes).toBe(0)
  })

  test('lets a few pipelining producers read in bulk, until they have caught up', () => {
    // A budget of this size has one permit.
    const admission = new Admission(clock, 10_000_000)
    const [first, second] = [serve(admission).connection, serve(admission).connection]
    const full = frames(...Array.from({ length: 4 }, () => 'p'.padEnd(4_091, 'a')))
    const limits = (): number[] => [first.readBytesMax, second.readBytesMax]
    first.data(full)
    second.data(full)
    expect(limits()).toEqual([262_144, 16_384])
    first.data(frames('pb'))
    second.data(full)
    expect(limits()).toEqual([16_384, 262_144])

    // What it has read ahead waits behind a request that does not overlap.
    second.data(frames('wait', 'pc'))
    first.data(full)
    expect(limits()).toEqual([16_384, 16_384])
    second.close()
    first.data(full)
    expect(first.readBytesMax).toBe(262_144)

    admission.budget.pool('produce').reserve(1_200_000, () => {})
    first.data(Buffer.concat(Array.from({ length: 16 }, () => full)))
    expect(first.readBytesMax).toBe(16_384)
  })

  test('stops reading from producers, and goes on in order when memory is free', () => {
    const { admission, free } = exhausted()
    const [a, b] = [serve(admission), serve(admission)]
    a.connection.data(frames(produce('a')).subarray(0, 18_000))
    b.connection.data(frames(produce('b')))
    expect([a.connection.isPaused, a.client.stream.frameStartedMs, b.started]).toEqual([
      true,
      null,
      [],
    ])
    expect([a.client.awaitedResource, a.client.bytesBlockingOthers]).toEqual(['memory-produce', 0])
    free()
    settle()
    expect([a.connection.isPaused, b.started.length]).toEqual([false, 1])
    a.connection.close()
    b.connection.close()
    expect(admission.budget.usedBytes).toBe(0)
  })

  test('still serves small requests, other kinds of requests, and nodes', () => {
    const { admission } = exhausted()
    const [small, other, node] = [
      serve(admission),
      serve(admission),
      serve(admission, { isControllerListener: true }),
    ]
    small.connection.data(frames('p1'))
    other.connection.data(frames('x'.repeat(3_000)))
    node.connection.data(frames('x'.repeat(30_000)))
    expect([small, other, node].map(({ started }) => started.length)).toEqual([1, 1, 1])
  })

  test('lets a producer overlap its requests only as long as the pool need not borrow', async () => {
    const { connection, started, answer, budget } = serve()
    const requests = Array.from({ length: 30 }, (_, index) => produce(String(index)))
    connection.data(frames(...requests))
    expect([started.length, budget.usedBytes, connection.isPaused]).toEqual([5, 100_000, true])
    await answer(produce('0'))
    expect([started.length, budget.usedBytes]).toEqual([6, 100_000])
  })

  test('starts no request while unread responses have overdrawn their pool, and names who holds it', () => {
    const admission = new Admission(clock, BUDGET_BYTES)
    const [reader, other] = [serve(admission), serve(admission)]
    reader.connection.data(frames('long'))
    expect(reader.client.bytesBlockingOthers).toBe(0)
    other.connection.data(frames('now'))
    expect([other.started, other.client.awaitedResource]).toEqual([[], 'memory-responses'])
    expect(reader.client.bytesBlockingOthers).toBe(600_000 - 65_536)
    reader.connection.close()
    settle()
    expect([other.started, admission.budget.usedBytes]).toEqual([['now'], 0])
  })

  test('blames a client for its unfinished frame or long poll, not for its wait for replicas or for the node', () => {
    const admission = new Admission(clock, BUDGET_BYTES)
    const [sending, waiting, polling] = [serve(admission), serve(admission), serve(admission)]
    sending.connection.data(frames(produce('a')).subarray(0, 18_000))
    waiting.connection.data(frames(produce('b')))
    polling.connection.data(frames('wait'.padEnd(3_000)))
    const served = serve(admission)
    served.connection.data(frames('x'.repeat(3_000)))
    const withheld = () =>
      [sending, waiting, polling, served].map(({ client }) => client.bytesBlockingOthers)
    expect(withheld()).toEqual([0, 0, 0, 0])
    for (const name of ['produce', 'requests'] as const)
      admission.budget.pool(name).reserve(1e6, () => {})
    expect(withheld()).toEqual([20_000, 0, 3_000, 0])
  })
})
