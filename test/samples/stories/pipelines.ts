/**
 * Stores with timers, and with messages that have keys, headers and bytes, in a snapshot and after it.
 * On a node also an inbox's position, and an outbox that has published some messages to a topic.
 */
import { join } from 'node:path'

import type { AnyStore, Outbox, StoreSettings } from '#libraries/store'
import { eventually } from '../../harness/eventually.ts'
import { withNode } from '../node.ts'
import type { SampleNode } from '../node.ts'
import { load, OPENED_MS } from '../release.ts'
import type { Scene, Story } from '../release.ts'

interface Tables {
  timers: string
  reminders: Outbox<string>
  parcels: Outbox<unknown>
}
type Open = (settings: StoreSettings<Tables>) => Promise<AnyStore<Tables>>

const WHENS = ['before', 'after'] as const
const MINUTE_MS = 60_000

const SENDER: StoreSettings<Tables> = {
  tables: ['timers'],
  outboxes: { reminders: {}, parcels: {} },
}

function untilEmpty(count: () => number): Promise<unknown> {
  return eventually('no messages', () => count() === 0 || undefined)
}

async function writeMessages(open: Open): Promise<void> {
  const store = await open(SENDER)
  for (const when of WHENS) {
    await store.transact(
      (tx) => {
        tx.send('reminders', `due ${when}`, { at: OPENED_MS - MINUTE_MS })
        tx.set('timers', when, tx.send('reminders', when, { at: OPENED_MS + 60 * MINUTE_MS }))
        tx.cancel('reminders', tx.send('reminders', 'cancelled', { at: OPENED_MS - MINUTE_MS }))
        tx.send('parcels', { when }, { key: 'grüße', headers: { text: when } })
        tx.send('parcels', Buffer.of(0, 255), { key: Buffer.of(1), headers: { b: Buffer.of(2) } })
        tx.send('parcels', `plain ${when}`)
      },
      { id: when, request: null },
    )
    if (when === 'before') await store.snapshot()
  }
  await store.close()
}

async function askMessages(open: Open): Promise<object> {
  const [reminders, parcels] = [[] as unknown[], [] as unknown[]]
  const store = await open({
    ...SENDER,
    outboxes: {
      reminders: { handle: ({ id, value }) => void reminders.push({ id, value }) },
      parcels: {
        handle: ({ id, key, headers, value }) => void parcels.push({ id, key, headers, value }),
      },
    },
  })
  await eventually('the due timers', () => reminders.length >= WHENS.length || undefined)
  await untilEmpty(() => store.read((view) => view.count('reminders') + view.count('parcels')))
  const cancelled = await store.transact((tx) =>
    WHENS.map((when) => tx.cancel('reminders', tx.get('timers', when) ?? '')),
  )
  await store.close()
  return { reminders, parcels, cancelled }
}

/** Sums each customer's usage up to `total`. Unless it `publishes`, the sums wait in the outbox. */
async function bill(scene: Scene, node: SampleNode, total: number, publishes: boolean) {
  const { openStore } = await load(scene, 'replicated/package')
  const store = await openStore<{ units: number; totals: Outbox<number> }>('billing', {
    brokers: node.brokers,
    tables: ['units'],
    inboxes: {
      usage(tx, { key, value }) {
        const units = (tx.get('units', String(key)) ?? 0) + Number(String(value))
        tx.set('units', String(key), units)
        tx.send('totals', units, { key: String(key) })
      },
    },
    outboxes: { totals: publishes ? { topic: 'totals' } : {} },
  })
  const units = () => store.read((view) => view.get('units', 'ada') ?? 0)
  await eventually('the sum', () => units() >= total || undefined)
  if (publishes) await untilEmpty(() => store.read((view) => view.count('totals')))
  await store.close()
}

async function openerOn(scene: Scene, node: SampleNode | null): Promise<Open> {
  if (node === null) {
    const { openStore } = await load(scene, 'embedded')
    return (settings) => openStore<Tables>(join(scene.folder, 'post'), settings)
  }
  const { openStore } = await load(scene, 'replicated/package')
  return (settings) => openStore<Tables>('post', { ...settings, brokers: node.brokers })
}

export const embeddedTimers: Story = {
  since: 10,
  write: async (scene) => writeMessages(await openerOn(scene, null)),
  ask: async (scene) => askMessages(await openerOn(scene, null)),
}

export const replicatedPipeline: Story = {
  since: 10,
  write: (scene) =>
    withNode(scene, {}, async (node) => {
      await writeMessages(await openerOn(scene, node))
      for (const topic of ['usage', 'totals']) await node.client.createTopic(topic)
      await node.cli('produce usage -K :', 'ada:1\nada:2\n')
      await bill(scene, node, 3, true)
      await node.cli('produce usage -K :', 'ada:4\n')
      await bill(scene, node, 7, false)
      await node.cli('produce usage -K :', 'ada:8\n')
    }),
  ask: (scene) =>
    withNode(scene, {}, async (node) => {
      const messages = await askMessages(await openerOn(scene, node))
      await bill(scene, node, 15, true)
      return { ...messages, totals: await node.cli('consume totals --exit -f %k=%s,%h;') }
    }),
}
