/**
 * A node as a user starts it, and everything that should not happen to it: other protocols on its port, clients that stand still, too many of
 * them, configurations that cannot be meant, places that are no log directories, a second process, a disk that fills up.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { createTopic } from '#client/admin'
import { simulate } from '#app/testing'
import type { Settings } from '../harness/broker.ts'
import { highwater } from '../harness/cli.ts'
import { connectTo, consume, endOf, produce } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { temporaryFolder } from '../harness/processes.ts'

const MIB = 1024 * 1024
/** A node waits half a minute for the rest of a frame. */
const SLOW_LIFE_MS_MIN = 29_000
/** Programs of the system, where it has them. */
const [MOUNT, UNMOUNT] = ['mount', 'umount']

async function startNode(settings: Settings = {}, logDir?: string): Promise<HighwaterNode> {
  const node = await HighwaterNode.create({ settings, ...(logDir && { logDir }) })
  await node.start()
  return node
}

function portOf({ bootstrap }: HighwaterNode): number {
  return Number(bootstrap.split(':')[1])
}

/** A connection that is watched: what came, and whether it has ended. */
class Raw {
  readonly socket: Socket
  bytes = Buffer.alloc(0)
  isClosed = false
  /** How long it was open; Infinity while it is. */
  lifeMs = Infinity
  readonly closed: Promise<void>

  constructor(node: HighwaterNode, localAddress = '127.0.0.1') {
    const startMs = performance.now()
    this.socket = connect({ port: portOf(node), host: '127.0.0.1', localAddress })
    this.socket.on('error', () => {}) // The node may reset what it will not read.
    this.socket.on('data', (chunk: Buffer) => {
      this.bytes = Buffer.concat([this.bytes, chunk])
    })
    this.closed = new Promise((resolve) => {
      this.socket.on('close', () => {
        this.isClosed = true
        this.lifeMs = performance.now() - startMs
        resolve()
      })
    })
  }
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}

let node: HighwaterNode
let client: NodeConnection
const slow: Raw[] = []
const shortestLifeMs = (): number => Math.min(...slow.map(({ lifeMs }) => lifeMs))

beforeAll(async () => {
  node = await startNode()
  client = await connectTo(portOf(node))
  // Frames that are begun and never ended: of the largest size, and of no size yet.
  for (let i = 0; i < 40; i++) {
    const raw = new Raw(node)
    raw.socket.write(i % 2 === 0 ? Buffer.concat([int32(100 * MIB), Buffer.alloc(30)]) : 'x')
    slow.push(raw)
  }
})

afterAll(async () => {
  client.close()
  await node.stop()
})

describe('on the Kafka port', () => {
  test.each([
    ['HTTP', 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n', 'Cannot serve HTTP here'],
    [
      'TLS',
      Buffer.from('160301020001000', 'hex').toString('latin1') + '\0'.repeat(200),
      'Cannot serve TLS here',
    ],
    ['SSH', 'SSH-2.0-OpenSSH_9.6\r\n', 'Cannot serve SSH here'],
    ['a negative length', int32(-1).toString('latin1'), 'Cannot read a frame of -1 bytes'],
    // Of one kind there is one line in ten seconds.
    ['2 GiB', int32(0x7fff_ffff).toString('latin1'), ''],
    ['a length of zero', int32(0).toString('latin1'), ''],
  ])('%s: closed without a byte, one line of log, others are served', async (name, text, says) => {
    const [unfinished, raw] = [new Raw(node), new Raw(node)]
    unfinished.socket.write('x')
    raw.socket.write(Buffer.from(text, 'latin1'))
    await raw.closed
    // It was refused, and not merely closed like a frame that never ends.
    expect(unfinished.isClosed).toBe(false)
    unfinished.socket.destroy()
    expect(raw.bytes).toHaveLength(0)
    if (says !== '') {
      await eventually('the line of log', () => node.child.stderr.includes(says) || undefined)
      expect(node.child.stderr.split(says)).toHaveLength(2)
    }
    const topic = await createTopic(client, { name: `beside ${name}`.replaceAll(' ', '-') })
    expect(topic.topicId).toBeTruthy()
  })

  test('a hundred of one kind do not make a hundred lines of log', async () => {
    const all = Array.from({ length: 100 }, () => new Raw(node))
    for (const raw of all) raw.socket.write('PUT / HTTP/1.1\r\n\r\n')
    for (const raw of all) await raw.closed
    expect(node.child.stderr.split('Cannot serve HTTP here').length).toBeLessThan(5)
  })

  test('frames that never end: others are served meanwhile', async () => {
    const topic = await createTopic(client, { name: 'beside' })
    for (let i = 0; i < 20; i++) {
      expect(await produce(client, topic, `value ${i}`)).toBe(0)
    }
    // Memory follows the bytes that came, not the two gigabytes that were announced.
    expect(memoryOf(node)).toBeLessThan(400 * MIB)
    expect(shortestLifeMs()).toBeGreaterThan(SLOW_LIFE_MS_MIN)
    expect((await consume(client, topic)).length).toBe(20)
  })
})

/** Resident bytes; 0 where the system does not tell. */
function memoryOf({ child }: HighwaterNode): number {
  const path = `/proc/${child.pid}/status`
  if (!existsSync(path)) return 0
  return Number(/^VmRSS:\s+(\d+) kB/m.exec(readFileSync(path, 'utf8'))?.[1]) * 1024
}

describe('connections', () => {
  /** ApiVersions, version 0, without a client id. */
  const GREETING = Buffer.from('0000000a0012000000000001ffff', 'hex')
  /** ListOffsets, version 1, for no topics, and its response. */
  const QUESTION = Buffer.from('000000120002000100000001ffffffffffff00000000', 'hex')
  const ANSWER = '000000080000000100000000'

  test(
    'of one address, and all together, are limited; who was there first stays',
    { tags: 'ci' },
    async () => {
      const node = await startNode({ 'max.connections': '6', 'max.connections.per.ip': '4' })
      onTestFinished(() => node.stop())
      const here = await openAll(node, 6, '127.0.0.1')
      expect(here.map(({ isClosed }) => isClosed)).toEqual([false, false, false, false, true, true])
      await expect.poll(() => node.child.stderr).toContain('too many are open')
      const there = await openAll(node, 4, '127.0.0.2')
      expect(there.map(({ isClosed }) => isClosed)).toEqual([false, false, true, true])
      here[0]?.socket.destroy()
      await expect.poll(async () => (await openAll(node, 1, '127.0.0.3'))[0]?.isClosed).toBe(false)
    },
  )

  test('on which nothing happens are closed; one that is used stays', { tags: 'ci' }, async () => {
    const config = { 'connections.max.idle.ms': 8_000 }
    // `time.skip` does not age connections, but virtual time does.
    await simulate(
      { seed: 1, brokers: 1, config, openConnections: 'ignore' },
      async ({ kafka, clock }) => {
        const idle = kafka.connect().resume()
        const used = kafka.connect()
        let answers = ''
        used.on('data', (chunk: Buffer) => (answers += chunk.toString('hex')))
        const useFor = async (rounds: number): Promise<void> => {
          for (let i = 0; i < rounds; i++) {
            used.write(QUESTION)
            await clock.sleep(100)
          }
        }
        await useFor(79)
        expect(idle.destroyed).toBe(false)
        await useFor(21)
        expect(idle.destroyed).toBe(true)
        expect(used.destroyed).toBe(false)
        expect(answers).toBe(ANSWER.repeat(100))
      },
    )
  })

  /** One after another, so that it is known who came first. */
  async function openAll(to: HighwaterNode, count: number, localAddress: string): Promise<Raw[]> {
    const all: Raw[] = []
    for (let i = 0; i < count; i++) {
      const raw = new Raw(to, localAddress)
      all.push(raw)
      raw.socket.write(GREETING)
      await expect.poll(() => raw.isClosed || raw.bytes.length > 0).toBe(true)
    }
    return all
  }
})

describe('a start', { tags: 'ci' }, () => {
  const folder = temporaryFolder('hostile')
  const file = join(folder, 'a-file')
  writeFileSync(file, 'not a directory')

  /** Starts a node that must end by itself. */
  function start(settings: Settings): Promise<{ code: number | null; stderr: string }> {
    const all: Settings = {
      'log.dirs': join(folder, 'data'),
      listeners: 'PLAINTEXT://127.0.0.1:0',
      'http.listener': '',
      ...settings,
    }
    const args = Object.entries(all).flatMap(([key, value]) => ['--set', `${key}=${value}`])
    return highwater(['start', ...args], { env: { NODE_OPTIONS: undefined } })
  }

  test.each<[key: string, settings: Settings, says: string]>([
    ['min.insync.replica', { 'min.insync.replica': '2' }, 'did you mean min.insync.replicas'],
    ['log.flush.interval.msg', { 'log.flush.interval.msg': '1' }, 'no such key'],
    ['log.flush.before.ack', { 'log.flush.before.ack': 'maybe' }, "found 'maybe', wanted one of"],
    ['log.retention.ms', { 'log.retention.ms': 'soon' }, "found 'soon', wanted an integer"],
    ['http.listener', { 'http.listener': 'here' }, "found 'here', wanted host:port"],
    ['listeners', { listeners: 'PLAINTEXT://:x' }, 'wanted NAME://host:port'],
    [
      'listeners',
      {
        listeners: 'PLAINTEXT://127.0.0.1:9192,OTHER://127.0.0.1:9192',
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT',
      },
      'another listener has port 9192',
    ],
  ])('with a mistake in %s ends with 2 and says so: %j', async (key, settings, says) => {
    const { code, stderr } = await start(settings)
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(says) })
    expect(stderr).toContain(`Cannot set ${key}:`)
    // Nothing was written by a start that could not be meant.
    expect(readdirSync(folder)).toEqual(['a-file'])
  })

  test.each([
    ['a file', file],
    ['below a file', join(file, 'data')],
    ...(process.platform === 'linux' ? [['where none can be', '/proc/nope']] : []),
  ])('on a log directory that is %s ends with 1 and names it', async (_what, path) => {
    const { code, stderr } = await start({ 'log.dirs': path })
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining(path) })
  })

  test('on a directory that another process uses ends with 1, and the other one goes on', async () => {
    const node = await startNode()
    const { code, stderr } = await start({ 'log.dirs': node.logDir })
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringContaining('another process'),
    })
    expect(stderr).toContain(node.logDir)
    const client = await connectTo(portOf(node))
    const topic = await createTopic(client, { name: 'mine' })
    expect(await produce(client, topic, 'a')).toBe(0)
    client.close()
    await node.stop()
  })
})

describe('a full disk', { tags: 'ci' }, () => {
  const mounted = temporaryFolder('full')
  const filler = join(mounted, 'filler')
  let canMount = false

  beforeAll(() => {
    canMount = spawnSync(MOUNT, ['-t', 'tmpfs', '-o', 'size=24m', 'tmpfs', mounted]).status === 0
  })
  afterAll(() => {
    if (canMount) spawnSync(UNMOUNT, ['-l', mounted])
  })

  test('refuses writes by name, keeps what it acknowledged, and works again when there is room', async ({
    skip,
  }) => {
    skip(!canMount, 'this machine does not let us mount a small file system')
    mkdirSync(join(mounted, 'data'))
    writeFileSync(filler, Buffer.alloc(12 * MIB))
    const node = await startNode({}, join(mounted, 'data'))
    let client = await connectTo(portOf(node))
    const configs = { 'segment.bytes': String(MIB) }
    const topic = await createTopic(client, { name: 'full', configs })
    const read = async () => (await consume(client, topic)).map((value) => value.slice(0, 12))
    const acknowledged: string[] = []
    let refused = 0
    const write = async (): Promise<number> => {
      const value = Buffer.alloc(100_000, `value ${acknowledged.length}`.padEnd(12, '.'))
      const errorCode = await produce(client, topic, value)
      if (errorCode === 0) acknowledged.push(value.toString('utf8', 0, 12))
      return errorCode
    }
    for (let i = 0; i < 300 && refused < 20; i++) {
      const errorCode = await write()
      if (errorCode === 0) continue
      expect(errorCode).toBe(errorCodes.KAFKA_STORAGE_ERROR)
      refused += 1
    }
    expect(refused).toBe(20)
    expect(acknowledged.length).toBeGreaterThan(20)
    expect(await read()).toEqual(acknowledged)

    rmSync(filler)
    expect(await write()).toBe(0)
    expect(await read()).toEqual(acknowledged)

    // Full once more, and killed there: it starts again when there is room.
    for (let i = 0; i < 300; i++) if ((await write()) !== 0) break
    client.close()
    await node.kill()
    for (const name of readdirSync(join(mounted, 'data', 'full-0')).filter((it) =>
      it.endsWith('.deleted'),
    )) {
      rmSync(join(mounted, 'data', 'full-0', name))
    }
    spawnSync(MOUNT, ['-o', 'remount,size=64m', mounted])
    await node.start()
    client = await connectTo(portOf(node))
    expect(await endOf(client, topic)).toBe(acknowledged.length)
    expect(await read()).toEqual(acknowledged)
    expect(await write()).toBe(0)
    expect(await read()).toEqual(acknowledged)
    client.close()
    await node.stop()
  })
})

// This test comes last, so that the others run during the half minute. It needs a real node: a
// test cluster passes only whole frames to its brokers.
test(
  'frames that never end are closed after half a minute, and other connections stay',
  { tags: 'ci' },
  async () => {
    for (const raw of slow) await raw.closed
    expect(shortestLifeMs()).toBeGreaterThan(SLOW_LIFE_MS_MIN)
    expect(await createTopic(client, { name: 'afterwards' })).toMatchObject({ errorCode: 0 })
  },
)
