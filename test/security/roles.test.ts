/**
 * Each role of `acl create` makes its calls with exactly its ACLs. The node's audit log shows that
 * nothing was denied, and that each permission of the role was used.
 *
 * @module-tag ci
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { ClusterClient } from '#client'
import { createTopic, updateFeatures } from '#client/admin'
import { createAllAcls } from '#client/security'
import type { AnyStore, Outbox } from '#libraries/embedded-log'
import { deleteQueue, FinalError, JobQueue, layoutOf } from '#libraries/queue'
import type { QueueError } from '#libraries/queue'
import {
  openReplicatedStore,
  ReadOnlyMachine,
  ReplicatedLog,
  ReplicatedMachine,
} from '#libraries/replicated-log'
import { deleteLog, findLog } from '#libraries/replicated-log/inspect'
import { aclsOfFlags } from '../../src/app/cli/security/acl-flags.ts'
import { logPresets, queuePresets } from '../../src/app/cli/security/presets.ts'
import type { Presets, Permissions } from '../../src/app/cli/security/presets.ts'
import type { JobQueueOptions } from '../../src/libraries/queue/job-queue.ts'
import type { Log, StateMachine } from '../../src/libraries/replicated-log/api.ts'
import { checkMachine } from '../../src/libraries/replicated-log/check.ts'
import { Snapshotter } from '../../src/libraries/replicated-log/snapshotter.ts'
import { inWorld } from '../queue/queue-world.fixture.ts'
import type { QueueWorld } from '../queue/queue-world.fixture.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import { Bank, openSender, pay, payWithSnapshots, positionOf } from '../store/wallet.fixture.ts'
import type { Tables } from '../store/wallet.fixture.ts'

const KEEPS_HISTORY = { keepHistoryMs: 86_400_000 }
const HOUR = { delayMs: 3_600_000 }

/** What the libraries try, and do without. docs/reference/roles.md names them. */
const OPTIONAL = [
  /^CLUSTER_ACTION CLUSTER/,
  /^DESCRIBE TOPIC __consumer_offsets$/,
  /^DESCRIBE TOPIC (plain|q\.delayed|log\.meta)\.(meta|delayed)$/,
]

/** The permissions for which the audit log shows no use here. */
const UNSEEN: Record<string, string[]> = {
  // A worker creates the shared state only for a job that has blocked three workers.
  'queue work': ['CREATE TOPIC q.queue-state', 'CREATE TOPIC q.queue-state.meta'],
  // As any worker, it looks this up in the metadata, and does not start without it.
  'queue erase': ['WRITE TOPIC dlq.q'],
}

/** Alice, who has the role, in a world whose administrator prepares her work. */
class Trial {
  readonly world: QueueWorld
  readonly calls = new Set<string>()

  constructor(world: QueueWorld) {
    this.world = world
  }

  get client(): ClusterClient {
    return this.world.client('alice')
  }

  async allow(flags: Parameters<typeof aclsOfFlags>[0]): Promise<void> {
    await createAllAcls(this.world.client(), aclsOfFlags({ allow: ['alice'], ...flags }))
    await this.world.sleep(100)
  }

  /** The same object, which notes the methods that are called. */
  noting<T extends object>(target: T): T {
    return new Proxy(target, {
      get: (_, key) => {
        const value: unknown = Reflect.get(target, key)
        if (typeof value !== 'function') return value
        this.calls.add(String(key))
        return value.bind(target) as unknown
      },
    })
  }

  async openQueue(options: Partial<JobQueueOptions<string>> = KEEPS_HISTORY) {
    return this.noting(await this.world.open<string>('q', options, this.client))
  }

  /** What the node has allowed or denied her, as `READ TOPIC name`. */
  audited(result: 'allowed' | 'denied'): string[] {
    const pattern = new RegExp(`User:alice.* is ${result} (\\w+) on (\\w+) .([\\w.:-]+). for`)
    return [...new Set(this.world.log.flatMap((it) => pattern.exec(it)?.slice(1).join(' ') ?? []))]
  }

  expectNoTrouble(warnings: readonly unknown[]): void {
    expect(this.audited('denied').filter((it) => !OPTIONAL.some((one) => one.test(it)))).toEqual([])
    // Snapshots are so frequent here that a close may give one up.
    const isExpected = ({ code, message }: QueueError): boolean =>
      code.startsWith('JOB_') || /^Cannot take a snapshot.*it is closed/.test(message)
    expect(this.world.reports.filter((it) => !isExpected(it))).toEqual([])
    expect(warnings).toEqual([])
  }
}

type Scene = (trial: Trial, world: QueueWorld) => Promise<void>

function inTrial(scene: Scene): () => Promise<void> {
  return inWorld(async (world) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    // Snapshots and trimming need permissions too, and would otherwise come only after megabytes.
    vi.spyOn(Snapshotter.prototype, 'isDue').mockImplementation(
      (before, after) => Math.floor(before / 300) < Math.floor(after / 300),
    )
    onTestFinished(() => void vi.restoreAllMocks())
    const trial = new Trial(world)
    await scene(trial, world)
    trial.expectNoTrouble(warn.mock.calls)
  })
}

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = []
  for await (const item of items) found.push(item)
  return found
}

/** Leaves the queue with a finished job, three dead letters, a schedule and a delayed job. */
async function usedQueue(world: QueueWorld): Promise<JobQueue<string>> {
  const first = await world.open<string>('q', KEEPS_HISTORY)
  for (const id of ['done', 'dead-1', 'dead-2', 'dead-3']) await first.add(id, { id })
  await first.add('late', { id: 'late', ...HOUR })
  await first.schedule('yearly', { cron: '0 0 29 2 *' }, 'yearly')
  first.work(({ value }) => value === 'done' || Promise.reject(new FinalError('no')))
  await first.idle()
  await first.close()
  return world.open('q', KEEPS_HISTORY)
}

const QUEUE_SCENES: Record<string, Scene> = {
  async add(trial, world) {
    await (await world.open('q', KEEPS_HISTORY)).close()
    const queue = await trial.openQueue()
    await queue.add('now')
    await queue.add('later', { id: 'later', ...HOUR })
    expect(await queue.addIfAbsent('again', { id: 'later' })).toBe(false)
    expect(await queue.get('later')).toMatchObject({ state: 'delayed' })
    await queue.schedule('hourly', { everyMs: 3_600_000, overlap: false }, 'hourly')
    expect(await queue.runSchedule('hourly')).not.toBeNull()
    expect(await queue.removeSchedule('hourly')).toBe(true)
    for (const id of 'abcdef') await queue.addIfAbsent(id, { id })
    await queue.close()
  },

  async work(trial, world) {
    const admin = await world.open<string>('q')
    const queue = await trial.openQueue()
    queue.work(({ value }) => value === 'good' || Promise.reject(new Error('no')), { attempts: 2 })
    await admin.add('good', { id: 'good' })
    await admin.add('bad', { id: 'bad' })
    await admin.schedule('often', { everyMs: 20_000 }, 'good')
    await world.sleep(25_000)
    await world.until(() => trial.audited('allowed').includes('DELETE TOPIC q'))
    expect(await admin.get('good')).toMatchObject({ state: 'done' })
    expect(await admin.history('bad')).toHaveLength(2)
    expect((await admin.counts()).dead).toBe(1)
    expect((await admin.schedules())[0]?.lastDueMs).not.toBeNull()
    await queue.close()
  },

  async watch(trial, world) {
    const admin = await usedQueue(world)
    const queue = await trial.openQueue()
    await queue.idle()
    await admin.add('now')
    expect(await queue.counts()).toEqual({ waiting: 1, delayed: 1, dead: 3 })
    expect(await all(queue.jobs('waiting'))).toHaveLength(1)
    expect(await all(queue.jobs('delayed'))).toHaveLength(1)
    expect(await all(queue.deadLetters())).toHaveLength(3)
    expect(await queue.get('done')).toMatchObject({ state: 'done' })
    expect(await queue.history('done')).toHaveLength(1)
    expect(await queue.result('done')).toBe(true)
    expect(await queue.schedules()).toHaveLength(1)
    expect(await queue.isPaused()).toBe(false)
    await queue.close()
  },

  async manage(trial, world) {
    const admin = await world.open<string>('q', KEEPS_HISTORY)
    const queue = await trial.openQueue()
    await queue.pause()
    expect(await admin.isPaused()).toBe(true)
    await queue.resume()
    await admin.close()
    const used = await usedQueue(world)
    expect(await queue.cancel('late')).toBe(true)
    expect(await used.history('late')).toMatchObject([{ outcome: 'cancelled' }])
    expect(await queue.cancel(await used.add('now'))).toBe(true)
    expect(await queue.retryDeadLetters(['dead-2'])).toBe(1)
    expect(await queue.deleteDeadLetters()).toBe(2)
    await used.add('emptied', { delayMs: 60_000 })
    expect(await queue.cancelAll()).toBeGreaterThan(0)
    expect(await used.counts()).toEqual({ waiting: 0, delayed: 0, dead: 0 })
    used.work(() => {})
    await world.sleep(3_000)
    expect(await queue.runNow(await used.add('early', HOUR))).toBe(true)
    await queue.close()
  },

  async erase(trial, world) {
    const admin = await usedQueue(world)
    await admin.add('stays', HOUR)
    await admin.add('stays')
    await admin.cancel('late')
    await admin.cancel(await admin.add('goes'))
    const queue = await trial.openQueue()
    await queue.erase({ force: true })
    expect(await admin.counts()).toEqual({ waiting: 1, delayed: 1, dead: 3 })
    expect(await admin.history('done')).toEqual([])
    await queue.close()
  },

  async create(trial, world) {
    await updateFeatures(world.client(), [{ name: 'share.version', level: 2 }], 'upgrade', false)
    await world.sleep(100)
    await (await trial.openQueue()).close()
    await (await trial.openQueue({ keepHistoryMs: 2 * 86_400_000 })).close()
  },

  async delete(trial, world) {
    await (await usedQueue(world)).close()
    trial.calls.add('deleteQueue')
    expect(await deleteQueue(trial.client, layoutOf('q'))).toBe(true)
  },
}

const FIRST = { ...LIST, keepChangesMs: Infinity }

const LOG_SCENES: Record<string, Scene> = {
  async read(trial, world) {
    await using admin = await ReplicatedMachine.open(world.client(), 'log', FIRST)
    await admin.commit('a')
    await admin.snapshot()
    const log = trial.noting(await ReplicatedLog.open(trial.client, 'log', { readOnly: true }))
    const list = trial.noting(await ReadOnlyMachine.open(trial.client, 'log', LIST))
    await admin.commit('b')
    await log.sync()
    expect(await log.read(0)).toHaveLength(2)
    expect(await all(log.iterate())).toHaveLength(2)
    expect((await log.tail(1).next()).value).toMatchObject({ offset: 1 })
    expect(await log.loadSnapshot()).toMatchObject({ offset: 1 })
    await list.waitFor(({ items }) => items.length === 2)
    expect(await all(list.changes())).toHaveLength(2)
    expect(await list.readers()).toEqual([])
    trial.calls.add('checkStateMachine')
    expect(await checkMachine(trial.client, 'log', LIST as object)).toMatchObject({ appliedEnd: 2 })
    await Promise.all([log.close(), list.close()])
  },

  async follow(trial, world) {
    await using admin = await ReplicatedMachine.open(world.client(), 'log', LIST)
    await admin.commit('a')
    const list = trial.noting(await ReadOnlyMachine.open(trial.client, 'log', LIST))
    const reader = await list.openReader('db')
    for await (const { offset } of reader.changes()) reader.ack(offset)
    await list.close()
    expect(await admin.readers()).toMatchObject([{ name: 'db', offset: 1 }])
  },

  async write(trial, world) {
    await (await ReplicatedLog.open(world.client(), 'log')).close()
    const first = await ReplicatedMachine.open(trial.client, 'log', LIST)
    await first.commit('a')
    await first.close()
    const next = { ...LIST, version: 2, previous: LIST, autoUpgrade: false }
    const list = trial.noting(await ReplicatedMachine.open(trial.client, 'log', next))
    await list.upgrade()
    await (await list.openReader('db')).close()
    expect(await list.removeReader('db')).toBe(true)
    await list.commit('b')
    await list.snapshot()
    await list.erase()
    await list.close()
    const log = trial.noting(await ReplicatedLog.open(trial.client, 'log', { exclusive: true }))
    await log.commit('c', { ifEnd: log.end })
    await log.commitAll(['d', 'e'])
    await log.saveSnapshot({ offset: log.end, data: Buffer.of(1) })
    expect(await log.truncateBefore(log.end)).toBe(log.end)
    await log.erase()
    await log.close()
  },

  async create(trial) {
    await (await ReplicatedLog.open(trial.client, 'log')).close()
  },

  async delete(trial, world) {
    await (await ReplicatedLog.open(world.client(), 'log')).close()
    const { client } = trial
    const log = await findLog(client, 'log')
    expect(await deleteLog(client, log, () => Promise.resolve(true))).toBe(true)
  },
}

/** With one permission on each topic. The message waits for a timer. */
async function countFromTopicToTopic(trial: Trial, world: QueueWorld): Promise<void> {
  for (const name of ['in', 'out']) await createTopic(world.client(), { name })
  await trial.allow({ topic: ['in'], operation: ['read'] })
  await trial.allow({ topic: ['out'], operation: ['write'] })
  await world.produce('in', 'a')
  const found: string[] = []
  type Relay = { results: Outbox<string> }
  await using store = await openReplicatedStore<Relay>(trial.client, 'log', {
    tables: [],
    inboxes: {
      in: (tx, { value, timestampMs }) =>
        void tx.send('results', String(value), { at: timestampMs + 10_000 }),
    },
    outboxes: { results: { topic: 'out' } },
  })
  await using _ = await openReplicatedStore<Relay>(world.client(), 'reader', {
    tables: [],
    inboxes: { out: (_tx, { value }) => void found.push(String(value)) },
  })
  await world.sleep(20_000)
  await store.seek('in', { to: new Date(0), ids: 'same' })
  await world.sleep(20_000)
  expect(found).toEqual(['"a"', '"a"'])
}

/** Each follows the scene of its role above, with a store in the log's place. */
const STORE_SCENES: Record<string, Scene> = {
  async read(trial, world) {
    await using admin = await openReplicatedStore(world.client(), 'log', new Bank().settings)
    await using store = await openReplicatedStore(trial.client, 'log', {
      tables: ['accounts'],
      readOnly: true,
    })
    await payWithSnapshots(admin, 'abc')
    await store.sync()
    expect(store.read((view) => view.get('accounts', 'ada'))).toEqual({ cents: 97 })
  },

  async follow(trial, world) {
    const bank = new Bank()
    await using admin = await openReplicatedStore<Tables, string>(world.client(), 'log', {
      ...bank.settings,
      subscribers: {},
    })
    const store = trial.noting(
      await openReplicatedStore(trial.client, 'log', { ...bank.settings, readOnly: true }),
    )
    let after = positionOf(store)
    await store.subscribe('db', ({ position }) => (after = position), { after })
    await payWithSnapshots(admin, 'abc')
    await world.until(() => bank.paid === 'abc' && after === positionOf(admin))
    await store.close()
    expect(await admin.subscribers()).toMatchObject([
      { name: 'bank', lag: 0 },
      { name: 'db', lag: 0 },
    ])
  },

  async write(trial, world) {
    await (await ReplicatedLog.open(world.client(), 'log')).close()
    const bank = new Bank()
    const store = trial.noting(await openReplicatedStore(trial.client, 'log', bank.settings))
    await payWithSnapshots(store, 'abc')
    await store.erase({ dropAnswers: true })
    expect(bank.paid).toBe('abc')
    await expect(pay(store, 'a')).rejects.toMatchObject({ code: 'ANSWER_ERASED' })
    expect(await store.removeSubscriber('bank')).toBe(true)
    expect(await store.subscribers()).toEqual([])
    await store.close()
    const sender = trial.noting(await openSender(trial.client, 'log'))
    const id = await sender.transact((tx) => tx.send('mails', 'a'))
    expect(await sender.discard('mails', id)).toBe(true)
    await sender.close()
    await countFromTopicToTopic(trial, world)
  },
}

/** The only prefix is that of outboxes, and the scene's is called `results`. */
function listed(permissions: readonly Permissions[]): string[] {
  return permissions.flatMap(({ operations, type, names, isPrefixed }) =>
    operations.flatMap((operation) =>
      names.map((name) => `${operation} ${type} ${name}${isPrefixed ? 'results' : ''}`),
    ),
  )
}

describe.each([
  ['queue', 'q', queuePresets('q'), QUEUE_SCENES],
  ['log', 'log', logPresets('log'), LOG_SCENES],
] as const)('on a %s', (kind, name, { roles }, scenes) => {
  for (const [role, { calls, permissions }] of Object.entries(roles)) {
    test(
      `the role ${role} is enough for its calls, and they use each of its permissions`,
      inTrial(async (trial, world) => {
        await trial.allow({ [kind]: [name], role: [role] })
        await (scenes[role] as Scene)(trial, world)
        if (kind === 'log' && STORE_SCENES[role]) {
          const admin = world.client()
          await deleteLog(admin, await findLog(admin, name), () => Promise.resolve(true))
          await world.sleep(100)
          await STORE_SCENES[role](trial, world)
        }
        expect(calls.filter((it) => !trial.calls.has(it))).toEqual([])
        const used = trial.audited('allowed')
        expect(listed(permissions).filter((it) => !used.includes(it))).toEqual(
          UNSEEN[`${kind} ${role}`] ?? [],
        )
      }),
    )
  }
})

test(
  'the role watch reads a queue that no program has used, and one to which jobs were only added',
  inWorld(async (world) => {
    const trial = new Trial(world)
    const admin = await world.open('q')
    await trial.allow({ queue: ['q'], role: ['watch'] })
    const queue = await trial.openQueue({})
    expect(await queue.get('a')).toBeNull()
    await admin.add('a', { id: 'a' })
    expect(await queue.counts()).toMatchObject({ waiting: 1 })
    expect(await queue.get('a')).toMatchObject({ state: 'waiting' })
    await world.sleep(30_000)
    // Nobody has stored the first snapshot, and she may not.
    expect(world.reports).toMatchObject([{ code: 'REFUSED' }])
    await admin.add('b', { id: 'b' })
    expect(await queue.get('b')).toMatchObject({ state: 'waiting' })
    await queue.close()
  }),
)

test(
  'a worker whose queue has the option topic also needs to read that topic, or to follow that log',
  inTrial(async (trial, world) => {
    await createTopic(world.client(), { name: 'plain', configs: { 'retention.ms': '-1' } })
    await world.sleep(100)
    await world.produce('plain', '"plain"')
    const list = await ReplicatedMachine.open(world.client(), 'log', LIST)
    await list.commit('log')
    await trial.allow({ queue: ['for-plain', 'for-log'], role: ['work'] })
    await trial.allow({ topic: ['plain'], operation: ['read,describe-configs'] })
    await trial.allow({ log: ['log'], role: ['follow'] })
    const values: unknown[] = []
    for (const topic of ['plain', 'log']) {
      await (await world.open(`for-${topic}`)).close()
      const queue = await world.open(`for-${topic}`, { topic }, trial.client)
      queue.work(({ value }) => void values.push(value))
      await world.until(() => values.includes(topic))
      await queue.close()
    }
    expect(await list.readers()).toMatchObject([{ name: 'queue:for-log' }])
  }),
)

test('every method of both libraries belongs to a role', () => {
  const callsOf = ({ roles }: Presets) => Object.values(roles).flatMap(({ calls }) => calls)
  const methodsOf = (prototype: object) =>
    Object.entries(Object.getOwnPropertyDescriptors(prototype))
      .filter(([key, { value }]) => typeof value === 'function' && key !== 'constructor')
      .map(([key]) => key)
  const ofQueue = new Set([...callsOf(queuePresets('q')), 'close'])
  expect(methodsOf(JobQueue.prototype).filter((it) => !ofQueue.has(it))).toEqual([])

  // The classes of the log have methods of their own, so the compiler lists the public ones.
  type Methods<T> = { [Key in keyof T & string]: T[Key] extends Function ? Key : never }[keyof T &
    string]
  type OfLog = Methods<Log> | Methods<StateMachine<object, 0>> | Methods<AnyStore<object>>
  const ofLog: Record<Exclude<OfLog, 'close' | 'stats'>, 0> = {
    commit: 0,
    commitAll: 0,
    sync: 0,
    read: 0,
    iterate: 0,
    tail: 0,
    truncateBefore: 0,
    erase: 0,
    saveSnapshot: 0,
    loadSnapshot: 0,
    waitFor: 0,
    snapshot: 0,
    upgrade: 0,
    changes: 0,
    openReader: 0,
    readers: 0,
    removeReader: 0,
    transact: 0,
    discard: 0,
    subscribe: 0,
    subscribers: 0,
    removeSubscriber: 0,
  }
  expect(callsOf(logPresets('log'))).toEqual(expect.arrayContaining(Object.keys(ofLog)))
})
