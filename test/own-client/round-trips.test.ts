/**
 * Counts the waits in a row of the libraries' calls, and compares them with the manual's table. Either
 * the program's network or the node's flush is slow, and nothing else takes time.
 */
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { openReplicatedStore, ReplicatedLog } from '#libraries/replicated-log'
import type { ClusterClient } from '../../src/client/cluster-client.ts'
import { sourceOf } from '../harness/test-world.ts'
import { ClientWorld } from './client-world.fixture.ts'

const WAIT_MS = 10
const INSTANT_MS = 0.001

interface Run {
  readonly world: ClientWorld
  /** Without a connection. */
  readonly client: () => ClusterClient
  readonly count: <T>(name: string, call: () => Promise<T>, times?: number) => Promise<T>
}

async function useQueue({ world, client, count }: Run, hasIds: boolean): Promise<void> {
  const job = hasIds ? 'job with an id' : 'job'
  const options = () => (hasIds ? { id: String(world.io.entropy.random()) } : {})
  const queue = await count(`open a queue, and add a ${job}`, async () => {
    const opened = await world.openQueue(client(), hasIds ? 'ids' : 'plain')
    await opened.add('', options())
    return opened
  })
  await count(`add a ${job}`, () => queue.add('', options()), 3)
  await Promise.all(Array.from({ length: 8 }, () => queue.add('', options())))
  let onJob = (): void => {}
  const nextJob = () => new Promise<void>((resolve) => (onJob = resolve))
  queue.work(() => onJob())
  await count(`then a worker's first ${job}`, nextJob)
  await count(`each further ${job}, one at a time`, nextJob, 10)
  await queue.idle()
  await queue.close()
}

async function useLog({ client, count }: Run): Promise<void> {
  const log = await count('open a log, and commit', async () => {
    const opened = await ReplicatedLog.open(client(), 'records')
    await opened.commit('')
    return opened
  })
  await log.close()
}

/** It leaves a snapshot and a later change, as does {@link useStore}. */
async function useMachine({ world, client, count }: Run): Promise<void> {
  const machine = await count('open a state machine, and commit', async () => {
    const opened = await world.openList(client())
    await opened.commit('')
    return opened
  })
  await count('`commit`', () => machine.commit(''), 3)
  await count('`sync`', () => machine.sync(), 3)
  await machine.snapshot()
  await machine.commit('')
  await machine.close()
}

async function useStore({ client, count }: Run, hasSubscriber: boolean): Promise<void> {
  const options = { tables: ['rows'], subscribers: hasSubscriber ? { mail: () => {} } : {} }
  const open = () => openReplicatedStore(client(), `store-${hasSubscriber}`, options)
  const change = (store: Awaited<ReturnType<typeof open>>) =>
    store.transact((tx) => tx.set('rows', 'end', store.log.end))
  const name = `open a store${hasSubscriber ? ' with a subscriber' : ''}, and transact`
  const store = await count(name, async () => {
    const opened = await open()
    await change(opened)
    return opened
  })
  if (!hasSubscriber) await count('`transact`', () => change(store), 3)
  await store.snapshot()
  await change(store)
  await store.close()
}

async function countWaits(world: ClientWorld, ids: number[], slow: 'network' | 'flush') {
  const counts: Record<string, number> = {}
  const count: Run['count'] = async (name, call, times = 1) => {
    const startMs = world.world.nowMs
    for (let done = 1; done < times; done++) await call()
    const result = await call()
    counts[name] = Math.round((world.world.nowMs - startMs) / times / WAIT_MS)
    return result
  }
  world.world.network.delayMs = (...ends) =>
    slow === 'network' && ends.includes(world.clientMachine) ? WAIT_MS / 2 : INSTANT_MS
  for (const id of ids) {
    world.node(id).machine.volume.latencyMs = (operation) =>
      slow === 'flush' && operation === 'sync' ? WAIT_MS : INSTANT_MS
  }
  const run = { world, client: () => world.client(ids), count }
  // The first round creates everything.
  for (let round = 0; round < 2; round++) {
    for (const hasIds of [false, true]) await useQueue(run, hasIds)
    await useLog(run)
    await useMachine(run)
    for (const hasSubscriber of [false, true]) await useStore(run, hasSubscriber)
  }
  expect(world.reports).toEqual([])
  return counts
}

function statedIn(column: string): Record<string, number> {
  const page = readFileSync(new URL('../../docs/reference/round-trips.md', import.meta.url), 'utf8')
  const [head = [], ...rows] = Array.from(page.matchAll(/^\| (.*) \|$/gm), ([, cells = '']) =>
    cells.split(' | '),
  )
  return Object.fromEntries(rows.map((row) => [row[0] ?? '', Number(row[head.indexOf(column)])]))
}

it(
  'on one node, each call takes as many round trips as the manual says',
  ClientWorld.with(async (world) => {
    await world.startAlone(1)
    expect(await countWaits(world, [1], 'network')).toEqual(statedIn('round trips, one node'))
  }),
)

it(
  'on three nodes, each call takes as many round trips as the manual says',
  { tags: 'ci' },
  ClientWorld.with(async (world) => {
    await world.startMembers(1, 2, 3)
    expect(await countWaits(world, [1, 2, 3], 'network')).toEqual(
      statedIn('round trips, three nodes'),
    )
  }),
)

it(
  'each call waits for as many flushes as the manual says',
  { tags: 'ci' },
  ClientWorld.with(async (world) => {
    // With its journal, in which flushes take turns.
    await world
      .node(1)
      .launch(sourceOf({ listeners: 'PLAINTEXT://m1:9092', 'log.dir.reserve.bytes': '0' }))
    expect(await countWaits(world, [1], 'flush')).toEqual(statedIn('flushes, one node'))
  }),
)
