/**
 * Instances of the last release and of this version share a store's outboxes, timers and inboxes.
 *
 * @module-tag ci
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import * as current from '#libraries/replicated-log/package'
import { installCommit, LAST_RELEASE } from '../deploy/earlier-version.ts'
import { required } from '../harness/install.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

type Release = typeof current
type Mail = current.Outbox<string>
type Tables = { counts: number; mails: Mail; reminders: Mail; events: Mail }

const RECORDS_PER_STEP = 10

async function lastRelease(): Promise<Release> {
  const [main = ''] = await required(installCommit(LAST_RELEASE))
  const entry = pathToFileURL(join(main, '../../replicated/package/index.ts'))
  return (await import(entry.href)) as Release
}

function count(tx: current.Transaction<Tables>, key: string): void {
  tx.set('counts', key, (tx.get('counts', key) ?? 0) + 1)
}

test('each release hands out the plain, keyed, timed and topic messages that the other has sent', async () => {
  const earlier = await lastRelease()
  await using kafka = await startTestCluster({ brokers: 1 })
  for (const [name, sending, serving] of [
    ['up', earlier, current],
    ['back', current, earlier],
  ] as const) {
    const options = { brokers: kafka.bootstrap, tables: ['counts' as const] }
    // The topic is missing so far, so its messages wait.
    const events = { topic: `events-${name}` }
    await using sender = await sending.openStore<Tables>(name, {
      ...options,
      outboxes: { mails: {}, reminders: {}, events },
    })
    const laterId = await sender.transact((tx) => {
      tx.send('mails', 'plain')
      for (const value of ['keyed 1', 'keyed 2']) tx.send('mails', value, { key: 'ada' })
      tx.send('reminders', 'due', { at: new Date() })
      tx.send('events', 'event 1')
      tx.send('events', 'event 2', { key: 'ada' })
      return tx.send('reminders', 'later', { at: Date.now() + 3_600_000 })
    })
    await sender.snapshot()
    await sender.close()

    await kafka.createTopics([events.topic])
    const handled: string[] = []
    const noting = { handle: ({ value }: { value: string }) => void handled.push(value) }
    await using server = await serving.openStore<Tables>(name, {
      ...options,
      outboxes: { mails: noting, reminders: noting, events },
    })
    await expect.poll(() => handled.toSorted()).toEqual(['due', 'keyed 1', 'keyed 2', 'plain'])
    expect(handled.filter((it) => it !== 'due')).toEqual(['plain', 'keyed 1', 'keyed 2'])
    await kafka.topic(events.topic).has(2)
    expect(await kafka.topic(events.topic).values()).toEqual(['"event 1"', '"event 2"'])
    expect(await server.transact((tx) => tx.cancel('reminders', laterId))).toBe(true)
  }
})

// The releases name an inbox's lease differently, so both serve it while they run side by side.
test('a rolling deploy and its way back apply each record, fire each timer and publish each message once', async () => {
  const earlier = await lastRelease()
  await using kafka = await startTestCluster({ brokers: 1 })
  await kafka.createTopics(['usage', 'events'])
  const problems: string[] = []
  await using stores = new AsyncDisposableStack()
  const open = async (release: Release) =>
    stores.use(
      await release.openStore<Tables>('meter', {
        brokers: kafka.bootstrap,
        tables: ['counts'],
        inboxes: {
          usage(tx, record) {
            const value = String(record.value)
            count(tx, `record ${value}`)
            tx.send('reminders', value, { at: record.timestampMs + 500 })
          },
        },
        outboxes: {
          mails: {},
          reminders: {
            done(tx, _result, { value }) {
              count(tx, `timer ${value}`)
              tx.send('events', value)
            },
          },
          events: { topic: 'events' },
        },
        onEvent({ level, event, message }) {
          if (level === 'error' || event.startsWith('log.snapshot.')) problems.push(message)
        },
      }),
    )
  const values: string[] = []
  /** Returns while the timers of the last records still wait, so the next instance inherits them. */
  const step = async (store: current.Store<Tables>): Promise<void> => {
    const added = Array.from({ length: RECORDS_PER_STEP }, (_, it) => String(values.length + it))
    values.push(...added)
    await kafka.topic('usage').seed(added)
    const last = `record ${values.at(-1)}`
    await expect.poll(() => store.read((view) => view.get('counts', last))).toBe(1)
    await store.snapshot()
  }

  let store = await open(earlier)
  await step(store)
  for (const release of [current, earlier]) {
    const next = await open(release)
    await step(next)
    await store.close()
    store = next
    await step(store)
  }

  const waiting = () => store.read((view) => view.count('reminders') + view.count('events'))
  const rows = () => store.read((view) => view.list('counts')).map((it) => [it.key, it.value])
  const once = values.flatMap((it) => [`record ${it}`, `timer ${it}`]).map((key) => [key, 1])
  await expect.poll(() => Object.fromEntries(rows())).toEqual(Object.fromEntries(once))
  await expect.poll(waiting).toBe(0)
  await kafka.topic('events').has(values.length)
  const published = await kafka.topic('events').values()
  expect(published.map(String).toSorted()).toEqual(values.map((it) => `"${it}"`).toSorted())
  expect(problems).toEqual([])
})
