/**
 * A store goes on after its cluster has changed to Apache Kafka in place, node by node and under load.
 *
 * @module-tag long
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'

import { LogError, openStore } from '#libraries/replicated-log/package'
import type { Outbox, Store } from '#libraries/replicated-log/package'
import { testsApache } from '../../harness/broker.ts'
import { highwater } from '../../harness/cli.ts'
import { eventually } from '../../harness/eventually.ts'
import { step } from '../step.ts'
import { changingNodes } from './changing-nodes.ts'

type Tables = { counts: number; orders: Outbox<null> }

const PATIENCE_MS = 180_000

function open(name: string, brokers: string, seen: number[] | null = null) {
  return openStore<Tables>(name, {
    brokers,
    tables: ['counts'],
    snapshotBytes: 16 * 1024,
    outboxes: {
      orders: {
        concurrency: 10,
        handle() {},
        done: (tx) => tx.set('counts', 'booked', (tx.get('counts', 'booked') ?? 0) + 1),
      },
    },
    subscribers: seen
      ? {
          all: ({ writes }) =>
            void seen.push(
              ...writes.flatMap((it) => (it.key === 'ordered' ? [Number(it.value)] : [])),
            ),
        }
      : {},
    onEvent() {},
  })
}

/** Resolves with the order's number. It repeats the call after an outage. */
async function order(store: Store<Tables>, id: string): Promise<number> {
  for (const endMs = Date.now() + PATIENCE_MS; ;) {
    try {
      return await store.transact(
        (tx) => {
          const number = (tx.get('counts', 'ordered') ?? 0) + 1
          tx.set('counts', 'ordered', number)
          tx.send('orders', null)
          return number
        },
        { id, request: null },
      )
    } catch (error) {
      if (!(error instanceof LogError && error.code === 'UNAVAILABLE') || Date.now() > endMs)
        throw error
    }
  }
}

if (!testsApache) {
  test('a store goes on when its cluster becomes Apache Kafka', async ({ annotate }) => {
    const nodes = await changingNodes()
    await Promise.all(nodes.map((node) => node.start()))
    const brokers = nodes.map(({ bootstrap }) => bootstrap).join()
    const seen: number[] = []
    await using first = await open('shop', brokers, seen)
    await using second = await open('shop', brokers)
    await using idle = await open('idle', brokers)
    await order(idle, 'before')

    const numbers: number[] = []
    const stop = new AbortController()
    onTestFinished(() => stop.abort())
    const load = Promise.all(
      [first, second].map(async (store, instance) => {
        for (let index = 0; !stop.signal.aborted; index++) {
          numbers.push(await order(store, `${instance}.${index}`))
          await sleep(50)
        }
      }),
    )
    const flows = (wanted = numbers.length + 30) =>
      Promise.race([
        load,
        eventually('orders', () => numbers.length >= wanted || undefined, PATIENCE_MS),
      ])
    for (const node of nodes) {
      await step(`node ${node.id} becomes Apache Kafka`, async () => {
        await flows()
        await node.stop()
        node.change()
        await node.start()
        await flows()
      })
    }
    stop.abort()
    await load

    const all = numbers.map((_, index) => index + 1)
    expect(numbers.toSorted((a, b) => a - b)).toEqual(all)
    await expect.poll(() => seen).toEqual(all)
    await using third = await open('shop', brokers)
    await expect
      .poll(() => third.read((view) => [view.count('orders'), view.get('counts', 'booked')]))
      .toEqual([0, all.length])
    expect(await order(third, '0.0')).toBeLessThanOrEqual(all.length)
    await expect(third.erase({ dropAnswers: true })).rejects.toMatchObject({ code: 'UNSUITABLE' })
    expect(await order(third, 'last')).toBe(all.length + 1)
    const got = await highwater(['store', 'get', 'shop', 'counts', 'ordered', '-b', brokers])
    expect(Number(got.stdout)).toBe(all.length + 1)

    await step('a store that was idle meanwhile goes on too', async () => {
      expect(await order(idle, 'after')).toBe(2)
    })
    await annotate(`${all.length} orders were numbered, delivered and booked once`)
  })
}
