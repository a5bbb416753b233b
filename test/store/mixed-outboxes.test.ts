/**
 * An instance of the last release, which knows no keys, timers or topics, beside one of this version.
 *
 * @module-tag ci
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import * as current from '../../src/replicated/package/index.ts'
import { installCommit, LAST_RELEASE } from '../deploy/earlier-version.ts'
import { required } from '../harness/install.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

const OUTBOXES = ['mails', 'reminders', 'events', 'probes'] as const
type Tables = Record<(typeof OUTBOXES)[number], current.Outbox<string>> & { notes: string }
type Options = Pick<current.StoreOptions<Tables>, 'outboxes' | 'subscribers'>

test('the last release hands out no keyed, timed or topic message, and keeps them for this version', async () => {
  const [main = ''] = await required(installCommit(LAST_RELEASE))
  const entry = pathToFileURL(join(main, '../../replicated/package/index.ts'))
  const earlier = (await import(entry.href)) as typeof current
  await using kafka = await startTestCluster({ brokers: 1 })
  const problems: string[] = []
  const open = (release: typeof current, options: Options) =>
    release.openStore<Tables>('post', {
      brokers: kafka.bootstrap,
      tables: ['notes'],
      onEvent({ event, message }) {
        if (event.startsWith('log.snapshot.')) problems.push(message)
      },
      ...options,
    })
  const noting = (into: string[]) => ({
    concurrency: 10,
    handle: ({ value }: { value: string }) => void into.push(value),
  })
  const [byOld, byNew, written]: [string[], string[], string[]] = [[], [], []]
  await using old = await open(earlier, {
    outboxes: Object.fromEntries(OUTBOXES.map((name) => [name, noting(byOld)])),
    subscribers: { all: ({ writes }) => void written.push(...writes.map(({ table }) => table)) },
  })
  /** The old instance has then had its turn at all that was sent before. */
  const probe = async (store: current.Store<Tables>, value: string): Promise<void> => {
    await store.transact((tx) => [tx.set('notes', value, ''), tx.send('probes', value)].length)
    await expect.poll(() => byOld).toContain(value)
  }

  // The topic is missing so far, so its messages wait.
  const events = { topic: 'events' }
  const sender = await open(current, { outboxes: { mails: {}, reminders: {}, events, probes: {} } })
  const laterId = await sender.transact((tx) => {
    tx.send('mails', 'plain')
    for (const value of ['keyed 1', 'keyed 2']) tx.send('mails', value, { key: 'ada' })
    tx.send('mails', 'plain behind them')
    tx.send('reminders', 'due', { at: 0 })
    tx.send('events', 'event 1')
    tx.send('events', 'event 2', { key: 'ada' })
    tx.send('events', 'event 3', { at: 0 })
    return tx.send('reminders', 'later', { at: Date.now() + 3_600_000 })
  })
  await expect.poll(() => sender.read((view) => view.count('events'))).toBe(3)
  await probe(sender, 'probe 1')
  await sender.close()
  await expect.poll(() => byOld.toSorted()).toEqual(['plain', 'probe 1'])

  // The next instance has only what the old one has put into its snapshot.
  await old.snapshot()
  await kafka.createTopics(['events'])
  const outboxes = { mails: noting(byNew), reminders: noting(byNew), events, probes: {} }
  await using next = await open(current, { outboxes })
  const waiting = () => next.read((view) => OUTBOXES.map((name) => view.count(name)))
  await expect.poll(() => byNew).toContain('due')
  await expect.poll(waiting).toEqual([0, 0, 0, 0])
  await probe(next, 'probe 2')
  expect(byNew.toSorted()).toEqual(['due', 'keyed 1', 'keyed 2', 'plain behind them'])
  expect(byNew.filter((it) => it.startsWith('keyed'))).toEqual(['keyed 1', 'keyed 2'])
  await kafka.topic('events').has(3)
  expect(await kafka.topic('events').values()).toEqual(['"event 1"', '"event 2"', '"event 3"'])
  expect(await next.transact((tx) => tx.cancel('reminders', laterId))).toBe(true)
  expect(byOld.toSorted()).toEqual(['plain', 'probe 1', 'probe 2'])
  await expect.poll(() => written).toEqual(['notes', 'notes'])
  expect(problems).toEqual([])
})
