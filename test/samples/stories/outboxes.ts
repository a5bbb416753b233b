/**
 * Stores of both versions with outboxes: messages that are done, have failed, were discarded or wait,
 * in a snapshot and after it. Also a subscriber inside a record, and on a node leases and a lost race.
 */
import { join } from 'node:path'

import type { LogEvent } from '#libraries/embedded-log'
import type { AnyStore, Outbox, OutboxOptions, StoreSettings } from '#libraries/store'
import type { StoreSummary } from '#libraries/store/description'
import { eventually } from '../../harness/eventually.ts'
import { withNode } from '../node.ts'
import { emit, load } from '../release.ts'
import type { Scene, Story } from '../release.ts'

interface Tables {
  cents: number
  receipts: string
  payouts: Outbox<string, string>
  mails: Outbox<string>
}
type Store = AnyStore<Tables>
type Settings = StoreSettings<Tables> & { readonly onEvent: (event: LogEvent) => void }

const NAMES = ['first', 'upgraded'] as const
type Name = (typeof NAMES)[number]

interface Place {
  /** Several instances may write at once. */
  readonly isShared: boolean
  readonly format: number
  readonly open: (name: Name, settings: Settings) => Promise<Store>
  readonly describe: (name: Name) => Promise<string>
}

interface Described {
  readonly version: number
  readonly changes: ReadonlyArray<{ readonly kind: string }>
  readonly store: StoreSummary
}

/** More than one chunk of a snapshot takes. */
const ROWS = 600
const DONE_ROW_BYTES = 64 + 'payouts'.length + 'true'.length
const DESCRIBE_FLAGS = ['--changes', '100', '--format', 'json']

const SENDER: Settings = {
  tables: ['cents', 'receipts'],
  outboxes: { payouts: {}, mails: {} },
  sizeBytesMax: 1_000_000,
  onEvent() {},
}

function withHandler(payouts: OutboxOptions<Tables, string, string>): Settings {
  const done: OutboxOptions<Tables, string, string>['done'] = (tx, receipt, { value }) => {
    tx.set('receipts', value, receipt)
    tx.send('mails', value)
  }
  return { ...SENDER, outboxes: { payouts: { ...payouts, done }, mails: {} } }
}

/** Resolves with the message's id. */
function pay(store: Store, name: string): Promise<string> {
  return store.transact((tx) => tx.send('payouts', name, { part: 'net' }), {
    id: name,
    request: null,
  })
}

async function writeHandled({ open }: Place, name: Name): Promise<void> {
  const tried = new Set<string>()
  const store = await open(
    name,
    withHandler({
      concurrency: 10,
      handle({ id, value }) {
        tried.add(value)
        if (value.startsWith('done')) return id
        throw new Error('the bank is down')
      },
    }),
  )
  const payAll = async (when: string): Promise<void> => {
    await Promise.all([pay(store, `failed ${when}`), pay(store, `done ${when}`)])
    await store.discard('payouts', await pay(store, `discarded ${when}`))
    await eventually('a failure and a receipt', () =>
      tried.has(`failed ${when}`)
        ? store.read((view) => view.get('receipts', `done ${when}`))
        : undefined,
    )
  }
  await store.transact((tx) => {
    for (let index = 0; index < ROWS; index++) tx.set('cents', `"grüße" 🙂 ${index}`, index)
  })
  await payAll('before')
  const { upgrade } = store as { upgrade?: () => Promise<void> }
  await (name === 'upgraded' && upgrade ? upgrade.call(store) : store.snapshot())
  // This also leaves a released lease after the snapshot. Without one, `ask` would wait for 7 s.
  await payAll('after')
  await store.close()
}

async function writeWaiting({ open, isShared }: Place, name: Name): Promise<void> {
  const store = await open(name, {
    ...SENDER,
    subscribers: {
      audit({ events }) {
        if (events[0]?.value === 'unread') throw new Error('the auditor is away')
      },
    },
  })
  const rival = isShared ? await open(name, SENDER) : store
  await Promise.all([store.sync(), rival.sync()])
  // In version 2 the loser's record stays in the log. If it counted, its message would be there twice.
  await Promise.all([pay(store, 'waiting'), pay(rival, 'raced')])
  if (isShared) await rival.close()
  // These share a record.
  await Promise.all(['read', 'unread'].map((event) => store.transact((tx) => emit(tx, event))))
  await store.close()
}

async function write(place: Place): Promise<void> {
  for (const name of NAMES) {
    await writeHandled(place, name)
    await writeWaiting(place, name)
  }
}

async function askOne({ open, describe, format }: Place, name: Name): Promise<object> {
  const { version, changes, store: summary } = JSON.parse(await describe(name)) as Described
  const [warnings, delivered, handled] = [[] as string[], [] as unknown[], [] as string[]]
  const onEvent = ({ level, event }: LogEvent) => level === 'info' || warnings.push(event)

  let store = await open(name, {
    ...SENDER,
    onEvent,
    subscribers: { audit: ({ events }) => delivered.push(...events.map(({ value }) => value)) },
  })
  const found = store.read((view) => ({
    rowCount: view.count('cents'),
    lastRow: view.list('cents', { reverse: true, limit: 1 }),
    payouts: view.list('payouts').map(({ key, value }) => `${key} ${value}`),
    mails: view.list('mails').map(({ key, value }) => `${key} ${value}`),
  }))
  const requests = ['done before', 'discarded after', 'waiting', 'new']
  const ids = await Promise.all(requests.map((it) => pay(store, it)))
  await store.close()

  store = await open(name, {
    ...withHandler({ handle: ({ id, value }) => (handled.push(value), id) }),
    onEvent,
  })
  await eventually('no payouts', () => store.read((it) => it.count('payouts')) === 0 || undefined)
  // The keys of the new mails have the time of this run.
  const later = store.read((view) => ({
    receipts: view.list('receipts').map(({ key, value }) => `${key} ${value}`),
    mails: view.list('mails').map(({ id, value }) => `${id} ${value}`),
  }))
  const stats = { ...store.stats() }
  // The release of format 9, the last with `upgrade`, did not store that an outbox has a `done`.
  if (format === 9 && !('upgrade' in store)) stats.sizeBytes -= DONE_ROW_BYTES
  await store.close()
  const ignoredCount = changes.filter(({ kind }) => kind === 'ignored').length
  return { version, ignoredCount, summary, found, ids, delivered, handled, later, stats, warnings }
}

function ask(place: Place): Promise<object> {
  return Promise.all(NAMES.map((name) => askOne(place, name)))
}

async function inFolder<T>(scene: Scene, work: (place: Place) => Promise<T>): Promise<T> {
  const { openStore } = await load(scene, 'embedded')
  return work({
    isShared: false,
    format: scene.format,
    open: (name, settings) => openStore<Tables>(join(scene.folder, name), settings),
    describe: (name) =>
      scene.command('log', 'describe', join(scene.folder, name), ...DESCRIBE_FLAGS),
  })
}

async function onNode<T>(scene: Scene, work: (place: Place) => Promise<T>): Promise<T> {
  const { openStore } = await load(scene, 'replicated/package')
  return withNode(scene, {}, ({ brokers }) =>
    work({
      isShared: true,
      format: scene.format,
      open: (name, settings) => openStore<Tables>(name, { ...settings, brokers }),
      describe: (name) => scene.command('log', 'describe', name, ...DESCRIBE_FLAGS, '-b', brokers),
    }),
  )
}

export const embeddedOutboxes: Story = {
  since: 9,
  write: (scene) => inFolder(scene, write),
  ask: (scene) => inFolder(scene, ask),
}

export const replicatedOutboxes: Story = {
  since: 9,
  write: (scene) => onNode(scene, write),
  ask: (scene) => onNode(scene, ask),
}
