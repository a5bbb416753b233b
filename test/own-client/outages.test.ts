/** What the client's users see of nodes that restart, hang or lose records. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { createTopic } from '#client/admin'
import { FetchLoop } from '#client/consumer'
import { Producer } from '#client/producer'
import * as queueLibrary from '#libraries/queue/package'
import { openReplicatedStore, ReplicatedLog, ReplicatedMachine } from '#libraries/replicated-log'
import * as logLibrary from '#libraries/replicated-log/package'
import { ConnectionPool } from '../../src/client/connection-pool.ts'
import { deleteQueue } from '../../src/libraries/queue/admin/queues.ts'
import { FinalError } from '../../src/libraries/queue/errors.ts'
import { JobQueue } from '../../src/libraries/queue/job-queue.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { checkMachine } from '../../src/libraries/replicated-log/check.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import { ClientWorld } from './client-world.fixture.ts'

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

/** Classes, and the methods that are not public. */
const NO_CALL =
  /^(constructor|reportFailure|loadFilteredSnapshot|saveSnapshotData|snapshotAfterUpgrade)$|Error$/
const HOURLY = { everyMs: 3_600_000 }
const HISTORY = { keepHistoryMs: 3_600_000 }
const LIST_2 = { ...LIST, version: 2, previous: LIST, autoUpgrade: false }

/** With those that a class inherits. */
function propertiesOf(owner: object | null): PropertyDescriptorMap {
  if (owner === null || owner === Object.prototype) return {}
  return {
    ...propertiesOf(Reflect.getPrototypeOf(owner)),
    ...Object.getOwnPropertyDescriptors(owner),
  }
}

/** Fails unless `calls` has each function of `owner`, and each resolves. Returns their results. */
async function resultsOf(owner: object, calls: Record<string, Promise<unknown>>) {
  const names = Object.entries(propertiesOf(owner))
    .filter(([name, { value }]) => typeof value === 'function' && !NO_CALL.test(name))
    .map(([name]) => name)
  expect.soft(Object.keys(calls).sort()).toEqual(names.sort())
  const results: Record<string, unknown> = {}
  const noted = Object.entries(calls).map(async ([name, call]) => {
    results[name] = await call.catch((error: unknown) => {
      expect.soft(String(error), name).toBeNull()
    })
  })
  await Promise.all(noted)
  return results
}

/** @param afterMs how long the calls have run when the node is killed */
async function callAllDuringTakeover(world: ClientWorld, afterMs: number): Promise<void> {
  await world.startAlone(1)
  const pool = new ConnectionPool()
  const client = () => world.client([1], pool, 30_000)
  const failing = await world.openQueue(client(), 'q', HISTORY)
  failing.work(() => Promise.reject(new FinalError('no')))
  const dead = [await failing.add('a'), await failing.add('b')]
  await world.until(() => world.reports.length === 2)
  await failing.close()
  await (await world.openQueue(client(), 'old')).close()
  const closingQueue = await world.openQueue(client(), 'other')
  const [queue, other] = [await world.openQueue(client()), await world.openQueue(client(), 'other')]
  const later = await queue.add('later', { delayMs: 3_600_000 })
  await queue.add('known', { id: 'known' })
  for (const name of ['old', 'kept']) await queue.schedule(name, HOURLY, '')
  const past = await ReplicatedMachine.open(client(), 'past', LIST_2)
  await past.commit('first')
  const [reader, acking] = [await past.openReader('reads'), await past.openReader('acks')]
  await Promise.all([acking.changes().next(), past.openReader('removed')])
  const machine = await world.openList(client())
  const closing = await world.openList(client())
  const log = await ReplicatedLog.open(client(), 'plain')
  const closingLog = await ReplicatedLog.open(client(), 'plain')
  await log.commitAll(['0', '1'])
  const erased = await world.openList(client(), 'erased')
  await erased.commit('item')
  const erasedQueue = await world.openQueue(client(), 'erased-jobs')
  await erasedQueue.add('job', { id: 'id' })
  const emptied = await world.openQueue(client(), 'emptied')
  await emptied.add('job')
  const early = await other.add('early', { delayMs: 3_600_000 })

  const answering = await world.openQueue(client(), 'answers', HISTORY)
  await answering.add('job', { id: 'id' })
  answering.work(() => 'answer')

  const takeover = world.sleep(afterMs).then(async () => {
    world.node(1).kill()
    await world.sleep(3_000)
    await world.startAlone(1)
  })
  const ofQueue = resultsOf(JobQueue.prototype, {
    add: Promise.all([other.add('job'), queue.add('job', { id: 'id' })]),
    addIfAbsent: Promise.all(['known', 'absent'].map((id) => queue.addIfAbsent('job', { id }))),
    get: queue.get('known'),
    history: queue.history(String(dead[0])),
    result: answering.result('id'),
    idle: other.idle(),
    erase: erasedQueue.erase(),
    runSchedule: queue.runSchedule('kept'),
    work: new Promise((resolve) => other.work(resolve)),
    schedule: other.schedule('new', HOURLY, ''),
    removeSchedule: queue.removeSchedule('old'),
    schedules: queue.schedules(),
    counts: queue.counts(),
    jobs: queue.jobs('delayed').next(),
    runNow: other.runNow(early),
    cancel: queue.cancel(later),
    cancelAll: emptied.cancelAll().then(() => emptied.counts()),
    pause: queue.pause(),
    resume: queue.resume(),
    isPaused: queue.isPaused(),
    deadLetters: queue.deadLetters().next(),
    retryDeadLetters: queue.retryDeadLetters(dead.slice(0, 1)),
    deleteDeadLetters: queue.deleteDeadLetters(dead.slice(1)),
    close: Promise.all([closingQueue.add('last'), closingQueue.close()]),
  })
  const ofMachine = resultsOf(ReplicatedMachine.prototype, {
    commit: machine.commit('item'),
    sync: machine.sync(),
    waitFor: machine.waitFor(({ items }) => items.length > 0),
    snapshot: machine.snapshot(),
    erase: erased.erase(),
    upgrade: past.upgrade().then(() => past.version),
    changes: past.changes({ from: new Date(0) }).next(),
    openReader: past.openReader('new'),
    readers: past.readers(),
    removeReader: past.removeReader('removed'),
    close: closing.close(),
  })
  const ofReader = resultsOf(Object.getPrototypeOf(reader) as object, {
    changes: reader.changes().next(),
    ack: Promise.resolve(acking.ack(0)),
    close: acking.close(),
  })
  const ofLog = resultsOf(ReplicatedLog.prototype, {
    commit: log.commit('2'),
    commitAll: log.commitAll(['3']),
    sync: log.sync(),
    read: log.read(1),
    iterate: log.iterate(1).next(),
    tail: log.tail(2).next(),
    saveSnapshot: log.saveSnapshot({ offset: 1, data: Buffer.from('0') }),
    loadSnapshot: log.loadSnapshot(),
    truncateBefore: log.truncateBefore(0),
    erase: log.erase(),
    close: Promise.all([closingLog.commit('4'), closingLog.close()]),
  })
  // The exported functions use the real network. These are what they call.
  const exported = { ...queueLibrary, ...logLibrary }
  const ofExports = resultsOf(exported, {
    openQueue: world.openQueue(client(), 'new', HISTORY),
    deleteQueue: deleteQueue(client(), layoutOf('old')),
    openLog: ReplicatedLog.open(client(), 'plain'),
    openStateMachine: world.openList(client(), 'new-log'),
    openStore: openReplicatedStore(client(), 'store', { tables: ['rows'] }),
    checkStateMachine: checkMachine(client(), 'past', { ...LIST_2, timeoutMs: 30_000 }),
  })
  await Promise.all([takeover, ofLog])
  expect(await ofQueue).toMatchObject({
    addIfAbsent: [false, true],
    get: { state: 'waiting' },
    history: [{ attempt: 1 }],
    result: 'answer',
    runSchedule: expect.any(String),
    runNow: true,
    cancel: true,
    cancelAll: { waiting: 0 },
    removeSchedule: true,
    retryDeadLetters: 1,
    deleteDeadLetters: 1,
  })
  const changes = { value: { offset: 0, change: 'first' } }
  expect(await ofMachine).toMatchObject({ commit: 1, upgrade: 2, changes, removeReader: true })
  expect(await ofReader).toMatchObject({ changes })
  expect(await ofExports).toMatchObject({ checkStateMachine: { state: { items: ['first'] } } })
  const positions = (await past.readers()).map(({ name, offset }) => `${name} ${offset}`)
  expect(positions).toEqual(['acks 1', 'new 0', 'reads 0'])
}

it(
  'every call of both libraries waits while another process takes the node over',
  { tags: 'ci' },
  ClientWorld.with((world) => callAllDuringTakeover(world, 0)),
)

it.each([3, 10, 30])(
  'no call fails at a takeover %i ms after its start',
  { tags: 'ci' },
  (afterMs) => ClientWorld.with((world) => callAllDuringTakeover(world, afterMs))(),
)

it(
  'a call with many requests outlasts a lost connection at each of them',
  { tags: 'ci' },
  ClientWorld.with(async (world) => {
    await world.startAlone(1)
    const queue = await world.openQueue(world.client([1]), 'q', HISTORY)
    queue.work(() => {})
    await queue.add('job', { id: 'id' })
    await queue.idle()
    await queue.close()
    const caller = await world.openQueue(world.client([1]))
    await caller.schedule('hourly', HOURLY, '')
    await caller.add('later', { delayMs: 3_600_000 })
    const machine = await world.openList(world.client([1]))
    await machine.commit('item')
    let requestsLeft = 0
    // oxlint-disable-next-line unbound-method -- it is called with `this` below
    const { send } = NodeConnection.prototype
    const sends = vi.spyOn(NodeConnection.prototype, 'send')
    onTestFinished(() => sends.mockRestore())
    sends.mockImplementation(function (this: NodeConnection, ...request) {
      if (--requestsLeft === 0)
        world.world.network.cut((link) => link.joins(world.clientMachine, world.node(1).machine))
      return send.apply(this, request)
    })
    const calls: Record<string, (id: string) => Promise<unknown>> = {
      idle: () => caller.idle(),
      get: () => caller.get('id'),
      history: () => caller.history('id'),
      result: () => caller.result('id'),
      counts: () => caller.counts(),
      runSchedule: () => caller.runSchedule('hourly'),
      async addAndCancel(id) {
        expect([await caller.addIfAbsent('', { id }), await caller.cancel(id)]).toEqual([
          true,
          true,
        ])
        expect(await caller.history(id)).toContainEqual(
          expect.objectContaining({ outcome: 'cancelled' }),
        )
      },
      reader: (name) => machine.openReader(name).then(() => machine.removeReader(name)),
      check: () => checkMachine(world.client([1]), 'log', { ...LIST_2, timeoutMs: 30_000 }),
    }
    for (const [name, call] of Object.entries(calls)) {
      for (let nth = 1, wasCut = true; wasCut; nth++) {
        const id = `${name}-${nth}`
        requestsLeft = nth
        await call(id).catch((error: unknown) => expect.soft(String(error), id).toBeNull())
        wasCut = requestsLeft <= 0
        requestsLeft = 0
        await world.sleep(500)
      }
    }
  }),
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
