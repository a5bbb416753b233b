/**
 * Tries each call of the queue and of the replicated log with each role. Exactly those succeed that
 * docs/reference/roles.md lists for the role, and the others are refused.
 *
 * @module-tag ci
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { createAllAcls } from '#client/security'
import { deleteQueue, FinalError, layoutOf } from '#libraries/queue'
import type { JobQueue } from '#libraries/queue'
import { openReplicatedStore, ReplicatedLog, ReplicatedMachine } from '#libraries/replicated-log'
import { aclsOfFlags } from '../../src/app/cli/security/acl-flags.ts'
import { logPresets, queuePresets } from '../../src/app/cli/security/presets.ts'
import { asQueueError } from '../../src/libraries/queue/wrap-error.ts'
import { checkMachine } from '../../src/libraries/replicated-log/check.ts'
import { inWorld } from '../queue/queue-world.fixture.ts'
import type { QueueWorld } from '../queue/queue-world.fixture.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import { Bank, openSender, pay, positionOf } from '../store/wallet.fixture.ts'
import type { Wallet } from '../store/wallet.fixture.ts'

/** The administrator prepares a queue or log of this name, and Alice makes the call on it. */
type Attempt = (world: QueueWorld, name: string) => Promise<unknown>

const KEEPS_HISTORY = { keepHistoryMs: 86_400_000 }
const QUIET = { onEvent() {} }

async function drain(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

/** The queue has a finished job, a dead letter, a delayed job, a waiting one and a schedule. */
function onQueue(call: (queue: JobQueue<string>, world: QueueWorld) => Promise<unknown>): Attempt {
  return async (world, name) => {
    const first = await world.open<string>(name, KEEPS_HISTORY)
    for (const id of ['done', 'dead']) await first.add(id, { id })
    await first.add('late', { id: 'late', delayMs: 3_600_000 })
    await first.schedule('yearly', { cron: '0 0 29 2 *' }, 'yearly')
    first.work(({ value }) => value === 'done' || Promise.reject(new FinalError('no')))
    await first.idle()
    await first.close()
    await using queue = await world.open<string>(name, KEEPS_HISTORY, world.client('alice'))
    await call(queue, world)
  }
}

const QUEUE_ATTEMPTS: Record<string, Attempt> = {
  add: onQueue((it) => it.add('a')),
  addIfAbsent: onQueue((it) => it.addIfAbsent('a', { id: 'a' })),
  get: onQueue((it) => it.get('late')),
  schedule: onQueue((it) => it.schedule('hourly', { everyMs: 3_600_000 }, 'a')),
  runSchedule: onQueue((it) => it.runSchedule('yearly')),
  removeSchedule: onQueue((it) => it.removeSchedule('yearly')),
  work: onQueue(async (it, world) => {
    let hasRun = false
    world.reports.length = 0
    it.work(() => (hasRun = true))
    await using admin = await world.open(it.name, KEEPS_HISTORY)
    await admin.add('a')
    await world.until(() => hasRun || world.reports.length > 0)
    if (!hasRun) throw world.reports[0]
  }),
  counts: onQueue((it) => it.counts()),
  jobs: onQueue((it) => drain(it.jobs('delayed'))),
  history: onQueue((it) => it.history('done')),
  result: onQueue((it) => it.result('done')),
  deadLetters: onQueue((it) => drain(it.deadLetters())),
  schedules: onQueue((it) => it.schedules()),
  isPaused: onQueue((it) => it.isPaused()),
  idle: onQueue((it) => it.idle()),
  runNow: onQueue(async (it, world) => {
    await using admin = await world.open(it.name, KEEPS_HISTORY)
    admin.work(() => {})
    await world.sleep(3_000)
    await it.runNow('late')
  }),
  cancel: onQueue((it) => it.cancel('late')),
  cancelAll: onQueue((it) => it.cancelAll()),
  pause: onQueue((it) => it.pause()),
  resume: onQueue(async (it, world) => {
    await using admin = await world.open(it.name, KEEPS_HISTORY)
    await admin.pause()
    await it.resume()
  }),
  retryDeadLetters: onQueue((it) => it.retryDeadLetters()),
  deleteDeadLetters: onQueue((it) => it.deleteDeadLetters()),
  erase: onQueue((it) => it.erase({ force: true })),
  deleteQueue: onQueue(({ name }, world) =>
    deleteQueue(world.client('alice'), layoutOf(name)).catch((error: unknown) => {
      throw asQueueError(error, 'delete it', layoutOf(name))
    }),
  ),
}

function onLog(call: (log: ReplicatedLog) => Promise<unknown>): Attempt {
  return async (world, name) => {
    await using admin = await ReplicatedLog.open(world.client(), name)
    await admin.commitAll(['a', 'b'])
    await using log = await ReplicatedLog.open(world.client('alice'), name, QUIET)
    await call(log)
  }
}

type List = Awaited<ReturnType<typeof openList>>

function openList(world: QueueWorld, name: string) {
  const next = { ...LIST, ...QUIET, version: 2, previous: LIST, autoUpgrade: false }
  return ReplicatedMachine.open(world.client('alice'), name, next)
}

/** The administrator has the reader `owner`, which has read everything. */
function onMachine(call: (list: List, world: QueueWorld) => Promise<unknown>): Attempt {
  return async (world, name) => {
    await using admin = await ReplicatedMachine.open(world.client(), name, LIST)
    await admin.commit('a')
    await (await admin.openReader('owner', { from: 1 })).close()
    await using list = await openList(world, name)
    await call(list, world)
  }
}

/** The administrator has the subscriber `bank`, which has a transaction left to handle. */
function onStore(call: (wallet: Wallet) => Promise<unknown>): Attempt {
  return async (world, name) => {
    const bank = Object.assign(new Bank(), { isDown: true })
    await using admin = await openReplicatedStore(world.client(), name, bank.settings)
    await pay(admin, 'a')
    const settings = { ...bank.settings, subscribers: {} }
    await using wallet = await openReplicatedStore(world.client('alice'), name, settings)
    await call(wallet)
  }
}

const LOG_ATTEMPTS: Record<string, Attempt> = {
  sync: onLog((it) => it.sync()),
  read: onLog((it) => it.read(0)),
  iterate: onLog((it) => drain(it.iterate())),
  tail: onLog((it) => it.tail(0).next()),
  loadSnapshot: onLog((it) => it.loadSnapshot()),
  commit: onLog((it) => it.commit('c')),
  commitAll: onLog((it) => it.commitAll(['c'])),
  saveSnapshot: onLog((it) => it.saveSnapshot({ offset: 1, data: Buffer.of(1) })),
  truncateBefore: onLog((it) => it.truncateBefore(1)),
  waitFor: onMachine((it) => it.waitFor(() => true)),
  changes: onMachine((it) => drain(it.changes())),
  readers: onMachine((it) => it.readers()),
  checkStateMachine: onMachine((it, world) =>
    checkMachine(world.client('alice'), it.log.name, LIST as object),
  ),
  openReader: onMachine((it) => it.openReader('own')),
  removeReader: onMachine((it) => it.removeReader('owner')),
  snapshot: onMachine((it) => it.snapshot()),
  upgrade: onMachine((it) => it.upgrade()),
  erase: onMachine((it) => it.erase()),
  transact: onStore((it) => pay(it, 'b')),
  async discard(world, name) {
    await using admin = await openSender(world.client(), name)
    const id = await admin.transact((tx) => tx.send('mails', 'a'))
    await using store = await openSender(world.client('alice'), name)
    await store.discard('mails', id)
  },
  subscribe: onStore((it) => it.subscribe('own', () => {}, { after: positionOf(it) })),
  subscribers: onStore((it) => it.subscribers()),
  removeSubscriber: onStore((it) => it.removeSubscriber('bank', { force: true })),
}

async function allow(world: QueueWorld, flags: Parameters<typeof aclsOfFlags>[0]): Promise<void> {
  await createAllAcls(world.client(), aclsOfFlags({ allow: ['alice'], ...flags }))
  await world.sleep(100)
}

describe.each([
  ['queue', queuePresets('q'), QUEUE_ATTEMPTS],
  ['log', logPresets('log'), LOG_ATTEMPTS],
] as const)('on a %s', (kind, { roles }, attempts) => {
  test('each call of a role is tried', () => {
    const calls = Object.values(roles).flatMap((it) => it.calls)
    const untried = calls.filter((it) => !(it in attempts))
    expect(untried).toEqual([])
  })

  for (const [role, { calls, alsoAllows }] of Object.entries(roles)) {
    test(
      `the role ${role} is refused each call that the manual does not list for it`,
      inWorld(async (world) => {
        const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
        onTestFinished(() => warn.mockRestore())
        const allowed: string[] = []
        for (const [call, attempt] of Object.entries(attempts)) {
          await allow(world, { [kind]: [call], role: [role] })
          await attempt(world, call).then(
            () => allowed.push(call),
            (error: unknown) => expect.soft(error, call).toMatchObject({ code: 'NOT_ALLOWED' }),
          )
        }
        const ofAll = kind === 'log' ? (roles['read']?.calls ?? []) : []
        const listed = new Set([...ofAll, ...calls, ...alsoAllows].filter((it) => it in attempts))
        expect(allowed.toSorted().join()).toBe([...listed].toSorted().join())
      }),
    )
  }
})

test(
  'who may not commit removes the readers and subscribers that it has opened, and no others',
  inWorld(async (world) => {
    await allow(world, { log: ['list', 'wallet'], role: ['follow'] })
    await onMachine(async (list) => {
      await (await list.openReader('own')).close()
      expect([await list.removeReader('own'), await list.removeReader('none')]).toEqual([
        true,
        false,
      ])
      await expect(list.removeReader('owner')).rejects.toThrow(/has not opened.*WRITE/)
      await allow(world, { log: ['list'], role: ['write'] })
      expect(await list.removeReader('owner')).toBe(true)
    })(world, 'list')
    await onStore(async (wallet) => {
      await wallet.subscribe('own', () => {}, { after: positionOf(wallet) })
      expect(await wallet.removeSubscriber('own')).toBe(true)
      expect(await wallet.subscribers()).toMatchObject([{ name: 'bank' }])
    })(world, 'wallet')
    const declaring = await openReplicatedStore(
      world.client('alice'),
      'wallet',
      new Bank().settings,
    )
    expect(await declaring.removeSubscriber('bank', { force: true })).toBe(true)
  }),
)
