/** Stores: rows and answers in a snapshot and after it, erased answers, and events that wait. */
import { join } from 'node:path'

import type { AnyStore, StoreSettings, TransactionError } from '#libraries/store'
import { withNode } from '../node.ts'
import { emit, load } from '../release.ts'
import type { Scene, Story } from '../release.ts'

interface Tables {
  cents: number
}
type Open = (settings: StoreSettings<Tables>) => Promise<AnyStore<Tables>>

const tables = ['cents'] as const

function pay(store: AnyStore<Tables>, id: string, cents: number): Promise<unknown> {
  return store
    .transact(
      (tx) => {
        const left = (tx.get('cents', 'ada') ?? 100) - cents
        if (left < 0) return tx.refuse('insufficient funds')
        tx.set('cents', 'ada', left)
        tx.set('cents', id, cents)
        tx.delete('cents', 'erased')
        emit(tx, { cents })
        return { left }
      },
      { id, request: { to: 'bank', cents } },
    )
    .catch((error: TransactionError) => error.code)
}

async function write(open: Open): Promise<void> {
  let store = await open({ tables, subscribers: { bank() {} } })
  await pay(store, 'erased', 1)
  await store.erase({ dropAnswers: true })
  await store.close()
  store = await open({ tables })
  await Promise.all([pay(store, 'a', 10), pay(store, 'b', 500)])
  await store.snapshot()
  await Promise.all([pay(store, 'c', 20), pay(store, 'd', 500)])
  await store.close()
}

async function ask(open: Open): Promise<object> {
  const delivered: unknown[] = []
  await (await open({ tables, subscribers: { bank: (it) => delivered.push(it) } })).close()
  const store = await open({ tables })
  const requests = Object.entries({ erased: 1, a: 10, b: 500, c: 20, d: 5, new: 5 })
  const answers = await Promise.all(requests.map(([id, cents]) => pay(store, id, cents)))
  const found = { rows: store.read((view) => view.list('cents')), stats: store.stats() }
  await store.close()
  return { delivered, answers, ...found }
}

async function inFolder<T>(scene: Scene, work: (open: Open) => Promise<T>): Promise<T> {
  const { openStore } = await load(scene, 'embedded')
  return work((settings) => openStore<Tables>(join(scene.folder, 'wallet'), settings))
}

async function onNode<T>(scene: Scene, work: (open: Open) => Promise<T>): Promise<T> {
  const { openStore } = await load(scene, 'replicated/package')
  return withNode(scene, {}, ({ brokers }) =>
    work((settings) => openStore<Tables>('wallet', { ...settings, brokers })),
  )
}

export const embeddedStore: Story = {
  since: 8,
  write: (scene) => inFolder(scene, write),
  ask: (scene) => inFolder(scene, ask),
}

export const replicatedStore: Story = {
  since: 8,
  write: (scene) => onNode(scene, write),
  ask: (scene) => onNode(scene, ask),
}
