/**
 * An instance of `store-topics.ts`: it counts the records of each key, and publishes each count.
 * It prints `counts` and `publishes` as it begins that work, so that a fault can meet it there.
 * On SIGTERM it waits for an empty outbox, and closes.
 *
 *     node test/soak/store-topics-instance.ts BROKERS
 */
import { once } from 'node:events'

import { TransactionalProducer } from '#client/transactional'
import { openStore } from '#libraries/replicated-log/package'
import type { Outbox } from '#libraries/replicated-log/package'
import { eventually } from '../harness/eventually.ts'
import { INPUT, OUTPUT, PATIENCE_MS, STORE } from './store-topics-judge.ts'
import type { Result } from './store-topics-judge.ts'

type Tables = { counts: number; results: Outbox<Result> }

const { prototype } = TransactionalProducer
const transact = Reflect.get(prototype, 'transact')
prototype.transact = function (...args) {
  console.log('publishes')
  return transact.apply(this, args)
}

const stopping = once(process, 'SIGTERM')
const open = () =>
  openStore<Tables>(STORE, {
    brokers: process.argv[2]?.split(',') ?? [],
    tables: ['counts'],
    // So most starts load a snapshot, and the log is trimmed meanwhile.
    snapshotBytes: 256 * 1024,
    inboxes: {
      [INPUT](tx, record) {
        if (record.key === null) return
        const key = String(record.key)
        const count = (tx.get('counts', key) ?? 0) + 1
        tx.set('counts', key, count)
        tx.send('results', { count, of: String(record.value) }, { key })
        if (record.offset % 10 === 0) console.log('counts')
      },
    },
    outboxes: { results: { topic: OUTPUT } },
    onEvent: ({ level, event, message }) => console.log(`${level} ${event}: ${message}`),
  })
const store = await eventually('the store to open', open, PATIENCE_MS)
console.log('open')
await stopping
const isEmpty = () => store.read((view) => view.count('results') === 0 || undefined)
await eventually('an empty outbox', () => store.sync().then(isEmpty), PATIENCE_MS)
await store.close()
