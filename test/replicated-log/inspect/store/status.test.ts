/**
 * What waits in a store while no instance runs, as the doctor and a node's metrics see it.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { createTopic, deleteRecordsAt, deleteTopics, listGroups } from '#client/admin'
import { openReplicatedStore } from '#libraries/replicated-log'
import {
  readStoreInCluster,
  readStoreStatus,
  StoreWatch,
} from '#libraries/replicated-log/inspect/store'
import type { Outbox } from '#libraries/store'
import { diagnose, gatherCluster } from '#operations/doctor'
import { QueueWorld } from '../../../queue/queue-world.fixture.ts'

type Tables = { rows: string; mails: Outbox<number>; renewals: Outbox<number> }

const HOUR_MS = 3_600_000
const NO_LIMITS = { sizeBytesMax: Infinity, replayBytesMax: Infinity, advice: '' }

function inWorld(check: (world: QueueWorld) => Promise<void>, nodeCount = 1) {
  return (): Promise<void> => {
    const world = new QueueWorld()
    return world.run(async () => {
      for (let id = 1; id <= nodeCount; id++)
        await world.start(id, { 'http.listener': '127.0.0.1:9644' })
      await createTopic(world.client(), { name: 'usage', partitions: 1 })
      await check(world)
    })
  }
}

function openBilling(world: QueueWorld) {
  return openReplicatedStore<Tables>(world.client(), 'billing', {
    tables: ['rows'],
    outboxes: { mails: {}, renewals: {} },
    inboxes: {
      usage(_, { value }) {
        if (String(value) === 'bad') throw new Error('no such meter')
      },
    },
    snapshotBytes: Infinity,
    onEvent() {},
  })
}

/** Leaves two messages, a timer, and an inbox that fails on the first of two records, five minutes old. */
async function leaveWaiting(world: QueueWorld): Promise<void> {
  const billing = await openBilling(world)
  await billing.transact((tx) => {
    tx.send('mails', 1)
    tx.send('mails', 2, { key: 'ada' })
    tx.send('renewals', 3, { at: world.io.clock.wallMs() + HOUR_MS })
  })
  for (const value of ['good', 'bad', 'good']) await world.produce('usage', value)
  await world.sleep(10_000)
  await billing.close()
  await world.sleep(290_000)
}

test(
  'the doctor names what waits, since when, and the last error',
  inWorld(async (world) => {
    await leaveWaiting(world)
    const findings = diagnose(await gatherCluster(world.client(), null))
    const evidenceOf = (name: string) => findings.find(({ check }) => check === name)?.evidence
    expect(evidenceOf('store-overdue')).toEqual([
      expect.stringMatching(/^billing: 2 messages in the outbox 'mails', the oldest of \d{4}-/),
      expect.stringMatching(/2 unread records in the inbox 'usage'.*Fails since.*no such meter$/),
    ])
    expect(evidenceOf('store-waiting')).toEqual([
      expect.stringContaining("1 timed message in the outbox 'renewals', the first due at"),
    ])
  }),
)

async function trim(world: QueueWorld, newStart: number): Promise<void> {
  const cut = { topic: 'usage', partition: 0, newStart }
  await deleteRecordsAt(await world.client().any(), [cut], 1000)
}

async function createAgain(world: QueueWorld): Promise<void> {
  await deleteTopics(world.client(), [{ name: 'usage' }])
  await world.sleep(1000)
  await createTopic(world.client(), { name: 'usage', partitions: 1 })
}

test.for<[string, (world: QueueWorld) => Promise<void>, string | null]>([
  ['only what it has read is deleted', (world) => trim(world, 1), null],
  ['an unread record is deleted', (world) => trim(world, 2), 'offsets 1 to 1 of partition 0'],
  ['all unread records are deleted', (world) => trim(world, 3), 'offsets 1 to 2 of partition 0'],
  ['its topic is created again', createAgain, 'created again'],
])('the doctor knows whether an inbox that nobody serves can go on, if %s', ([, harm, cause]) =>
  inWorld(async (world) => {
    await world.produce('usage', 'good')
    const billing = await openBilling(world)
    await world.sleep(10_000)
    await billing.close()
    for (const value of ['good', 'good']) await world.produce('usage', value)
    await harm(world)
    const findings = diagnose(await gatherCluster(world.client(), null))
    expect(findings.find(({ check }) => check === 'store-overdue')?.evidence).toEqual(
      cause === null ? undefined : [expect.stringContaining(cause)],
    )
  })(),
)

test(
  'a watch keeps the time at which it first found that an inbox cannot go on',
  inWorld(async (world) => {
    const billing = await openBilling(world)
    await world.sleep(10_000)
    await billing.close()
    await world.produce('usage', 'good')
    await trim(world, 1)
    const watch = new StoreWatch(world.client(), 1000)
    const read = async () => {
      await world.sleep(60_000)
      watch.look('billing')
      await watch.settled(['billing'])
      return watch.look('billing')?.status?.waits[0]?.error?.sinceMs
    }
    const firstMs = await read()
    expect([typeof firstMs, await read()]).toEqual(['number', firstMs])
    await watch.close()
  }),
)

test.for([1, 2])('a scrape on %i nodes shows what waits, and follows the store', (nodeCount) =>
  inWorld(async (world) => {
    await leaveWaiting(world)
    const scrape = async () => {
      const texts = [1, 2]
        .slice(0, nodeCount)
        .map(async (id) => (await world.node(id).get('/metrics'))?.text())
      const lines = (await Promise.all(texts)).join('\n').split('\n')
      await world.sleep(15_000)
      return lines.filter((it) => it.startsWith('highwater_store_')).join('\n')
    }
    await scrape()
    const text = await scrape()
    expect(text).toContain('waiting{store="billing",kind="outbox",name="mails"} 2')
    expect(text).toContain('waiting{store="billing",kind="inbox",name="usage"} 2')
    expect(text).toMatch(/oldest_wait_seconds{store="billing",kind="inbox",name="usage"} 3\d\d/)
    expect(text).toContain('oldest_wait_seconds{store="billing",kind="timers",name="renewals"} 0')
    expect(text).toMatch(/failing_seconds{store="billing",kind="inbox",name="usage"} [23]\d\d/)
    await (await openBilling(world)).transact((tx) => tx.send('mails', 4))
    await scrape()
    expect(await scrape()).toContain('kind="outbox",name="mails"} 3')
  }, nodeCount)(),
)

test(
  'a store that is too large to load has the same figures, with and without a snapshot',
  inWorld(async (world) => {
    await leaveWaiting(world)
    const billing = await openBilling(world)
    const send = (options = {}) => billing.transact((tx) => tx.send('mails', 5, options))
    const compare = async () => {
      const loaded = (await readStoreInCluster(world.client(), 'billing', NO_LIMITS)).backlog()
      const status = await readStoreStatus(world.client(), 'billing')
      const own = ({ kind }: { kind: string }) => kind !== 'inbox'
      expect(status?.waits.filter(own)).toMatchObject(loaded.waits.filter(own))
      expect(status?.waits.at(-1)).toMatchObject({ count: 2, error: loaded.waits.at(-1)?.error })
      // The size before the last write shows that it was not loaded.
      expect(loaded.sizeBytes - (status?.sizeBytes ?? 0)).toBeGreaterThan(0)
      expect(loaded.sizeBytes - (status?.sizeBytes ?? 0)).toBeLessThan(1_000)
    }
    for (let index = 0; index < 9; index++)
      await billing.transact((tx) => tx.set('rows', `${index}`, 'x'.repeat(1_000_000)))
    await billing.discard('mails', await send())
    await send({ at: world.io.clock.wallMs() + HOUR_MS })
    await compare()
    await billing.snapshot()
    await compare()
    const [oldest] = billing.read((view) => view.list('mails'))
    await billing.discard('mails', oldest?.id ?? '')
    await billing.discard('mails', await send({ key: 'bob' }))
    await send()
    await compare()
  }),
)

test(
  "the group that keeps an outbox's mark is no reader that lags",
  inWorld(async (world) => {
    const billing = await openReplicatedStore<Tables>(world.client(), 'billing', {
      tables: ['rows'],
      outboxes: { mails: { topic: 'usage' } },
    })
    await billing.transact((tx) => tx.send('mails', 1))
    await world.until(() => billing.read((view) => view.count('mails')) === 0)
    expect(await listGroups(world.client())).toMatchObject([{ group: 'billing:outbox:mails' }])
    expect((await gatherCluster(world.client(), null)).groups).toEqual([])
  }),
)
