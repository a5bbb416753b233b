/** What the client's users see of nodes that restart, hang or lose records. */
import { expect, it } from 'vitest'
import { deleteQueue } from '../queue/admin/queues.ts'
import { FinalError } from '../queue/errors.ts'
import { JobQueue } from '../queue/job-queue.ts'
import { layoutOf } from '../queue/storage/layout.ts'
import { ReplicatedLog } from '../replicated/index.ts'
import { createTopic } from './admin/index.ts'
import { ClientWorld } from './client-world.fixture.ts'
import { ConnectionPool } from './connection-pool.ts'
import { FetchLoop } from './consumer/index.ts'
import { Producer } from './producer/index.ts'

const PRODUCER = {
  acks: 1,
  codec: 'uncompressed',
  compressionLevel: null,
  idempotence: 'off',
} as const

const recordOf = (value: string | Buffer, partition = 0) => ({
  key: null,
  value: Buffer.from(value),
  headers: [],
  partition,
})

/** @param afterMs how long the calls have run when the node is killed */
async function callAllDuringTakeover(world: ClientWorld, afterMs: number): Promise<void> {
  await world.startAlone(1)
  const pool = new ConnectionPool()
  const client = () => world.client([1], pool, 30_000)
  const failing = await world.openQueue(client())
  failing.work(() => Promise.reject(new FinalError('no')))
  const dead = [await failing.add('a'), await failing.add('b')]
  await world.until(() => world.reports.length === 2)
  await failing.close()
  await (await world.openQueue(client(), 'old')).close()
  const [queue, other] = [await world.openQueue(client()), await world.openQueue(client(), 'other')]
  const later = await queue.add('later', { delayMs: 3_600_000 })
  await queue.schedule('old', { everyMs: 3_600_000 }, '')
  const machine = await world.openList(client())
  const closing = await world.openList(client())
  const log = await ReplicatedLog.open(client(), 'plain')
  await log.commitAll(['0', '1'])

  const takeover = world.sleep(afterMs).then(async () => {
    world.node(1).kill()
    await world.sleep(3_000)
    await world.startAlone(1)
  })
  const ofQueue = {
    add: Promise.all([other.add('job'), queue.add('job', { id: 'id' })]),
    work: new Promise((resolve) => other.work(resolve)),
    schedule: other.schedule('new', { everyMs: 3_600_000 }, ''),
    removeSchedule: queue.removeSchedule('old'),
    schedules: queue.schedules(),
    counts: queue.counts(),
    jobs: queue.jobs('delayed').next(),
    cancel: queue.cancel(later),
    pause: queue.pause(),
    resume: queue.resume(),
    isPaused: queue.isPaused(),
    deadLetters: queue.deadLetters().next(),
    retryDeadLetters: queue.retryDeadLetters(dead.slice(0, 1)),
    deleteDeadLetters: queue.deleteDeadLetters(dead.slice(1)),
    close: world.openQueue(client(), 'new').then((it) => it.close()),
  }
  expect(new Set(['constructor', 'closed', ...Object.keys(ofQueue)])).toEqual(
    new Set(Object.getOwnPropertyNames(JobQueue.prototype)),
  )
  const calls = {
    ...ofQueue,
    deleteQueue: deleteQueue(client(), layoutOf('old')),
    openMachine: world.openList(client(), 'new-log'),
    change: machine.commit('item'),
    syncMachine: machine.sync(),
    waitFor: machine.waitFor(({ items }) => items.length > 0),
    snapshot: machine.snapshot(),
    closeMachine: closing.close(),
    commit: log.commit('2'),
    commitAll: log.commitAll(['3']),
    sync: log.sync(),
    read: log.read(1),
    iterate: log.iterate(1).next(),
    tail: log.tail(2).next(),
    saveSnapshot: log.saveSnapshot({ offset: 1, data: Buffer.from('0') }),
    loadSnapshot: log.loadSnapshot(),
    truncateBefore: log.truncateBefore(0),
  }
  const failures: string[] = []
  const noted = Object.entries(calls).map(([name, call]) =>
    call.catch((error: Error) => failures.push(`${name}: ${error.message}`)),
  )
  await Promise.all([takeover, ...noted])
  expect(failures).toEqual([])
  const { cancel, removeSchedule, retryDeadLetters, deleteDeadLetters, change } = calls
  const results = [cancel, removeSchedule, retryDeadLetters, deleteDeadLetters, change]
  expect(await Promise.all(results)).toEqual([true, true, 1, 1, 1])
}

it(
  'every call of both libraries waits while another process takes the node over',
  ClientWorld.with((world) => callAllDuringTakeover(world, 0)),
)

it.each([3, 10, 30])(
  'no call fails at a takeover %i ms after its start',
  { tags: 'ci' },
  (afterMs) => ClientWorld.with((world) => callAllDuringTakeover(world, afterMs))(),
)

it(
  'a suspended node is called so while a program waits, and is not blamed on TLS or SASL',
  ClientWorld.with(async (world) => {
    await world.startAlone(1)
    world.node(1).process.freeze()
    const calls = [world.client([1]).any(), world.openQueue(world.client([1]))]
    const messages = Promise.all(calls.map((it) => it.then(() => '', String)))
    await world.sleep(6_000)
    expect(world.reports).toEqual([expect.stringContaining('suspended')])
    for (const message of await messages) {
      expect(message).toMatch(/was not answered/)
      expect(message).not.toMatch(/tls|sasl/i)
    }
  }),
)

it(
  'a producer goes on at one leader while another hangs, and wakes all who wait for room',
  { tags: 'ci' },
  ClientWorld.with(async (world) => {
    await world.startMembers(1, 2, 3)
    const client = world.client()
    await createTopic(client, { name: 't', assignments: [[1], [2]] })
    await world.sleep(1_000)
    const acked: number[] = []
    const producer = await Producer.open(client, 't', {
      ...PRODUCER,
      codec: 'lz4',
      onAcked: (it) => acked.push(it),
    })
    world.world.network.block(world.clientMachine, world.node(2).machine)
    for (const partition of [1, 0, 0]) {
      producer.add(recordOf('small', partition))
      await world.sleep(100)
    }
    expect.soft(acked).toEqual([0, 0])
    const large = recordOf(Buffer.alloc(900_000), 1)
    for (let count = 0; count < 38; count++) producer.add(large)
    let wokenCount = 0
    for (const room of [producer.room(), producer.room()]) void room.then(() => wokenCount++)
    world.world.network.heal()
    await producer.flush()
    expect(wokenCount).toBe(2)
  }),
)

it.each([0, 2])(
  'a consumer from offset %i notices a log that was cut and has grown again',
  { tags: 'ci' },
  (from) =>
    ClientWorld.with(async (world) => {
      await world.startMembers(1, 2, 3)
      const client = world.client([3])
      const configs = { 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' }
      await createTopic(client, { name: 't', assignments: [[1, 2]], configs })
      await world.sleep(1_000)
      const producer = await Producer.open(client, 't', { ...PRODUCER, acks: -1 })
      const write = (...values: string[]): Promise<void> => {
        for (const value of values) producer.add(recordOf(value))
        return producer.flush()
      }
      await write('kept')
      world.node(2).kill()
      await write('lost')
      const [seen, stop] = [[] as string[], new AbortController()]
      const reader = world.world.machine('reader').process('reader')
      const reading = new FetchLoop(
        world.client([3], undefined, 600_000, reader.io),
        [{ topic: 't', partition: 0, from, to: null }],
        {
          isolation: 'read_uncommitted',
          signal: stop.signal,
          take: async ({ records }) => (seen.push(...records.map((it) => String(it.value))), null),
          warn: (message) => seen.push(message),
        },
      ).run()
      await world.sleep(1_000)
      reader.freeze()
      world.node(1).kill()
      await world.startMembers(2)
      await write('new 1', 'new 2')
      reader.thaw()
      await world.until(() => seen.includes('new 2'))
      stop.abort()
      await reading
      expect(seen.slice(-3)).toEqual([expect.stringContaining('was cut'), 'new 1', 'new 2'])
    })(),
)
