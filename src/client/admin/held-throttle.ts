/**
 * The throttle for emptying one broker. The cluster itself says which part of its throttles belongs
 * to it, so any process can change or end it, and nobody else's part is lost.
 *
 * Rates have memos (`throttle-rates.ts`). In a topic's list, the entries stand between two marks,
 * which name partitions that no topic has: `0:1,2147483646:4,7:4,7:2,2147483647:4`.
 */
import { INT32_MAX } from '../../base/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import {
  overriddenRate,
  overrideRates,
  REPLICATION_RATES,
  restoreRates,
  running,
} from './throttle-rates.ts'
import { brokersOf, missingEntries, nameOf, readLists, writeLists } from './throttle.ts'
import type { Copy, Listed } from './throttle.ts'

/** Throttles these copies in place of those of the last call. Throws KafkaError. */
export async function holdThrottle(
  client: ClusterClient,
  leavingId: number,
  copies: readonly Copy[],
  bytesPerSecond: number,
): Promise<void> {
  for (const id of await running(client, brokersOf(copies)))
    await overrideRates(client, ownerOf(leavingId), id, REPLICATION_RATES, bytesPerSecond)
  await replaceEntries(client, leavingId, copies)
}

/** Ends the throttle, except on brokers that are down. Returns false if there was none. */
export async function endThrottle(client: ClusterClient, leavingId: number): Promise<boolean> {
  let wasHeld = await replaceEntries(client, leavingId, [])
  for (const id of await running(client, null)) {
    if (await restoreRates(client, ownerOf(leavingId), id)) wasHeld = true
  }
  return wasHeld
}

/** The throttle's present rate in bytes per second, or null if there is no throttle. */
export async function heldRate(client: ClusterClient, leavingId: number): Promise<number | null> {
  for (const id of await running(client, null)) {
    const rate = await overriddenRate(client, ownerOf(leavingId), id)
    if (rate !== null) return rate
  }
  return null
}

function ownerOf(leavingId: number): string {
  return `decommission-${leavingId}`
}

/** Returns whether there were entries before. */
async function replaceEntries(
  client: ClusterClient,
  leavingId: number,
  copies: readonly Copy[],
): Promise<boolean> {
  const [opening, closing] = [`${INT32_MAX - 1}:${leavingId}`, `${INT32_MAX}:${leavingId}`]
  const needed = new Set(copies.map(({ topic }) => topic))
  const names = (await client.metadata(null)).topics.map(({ name }) => name ?? '')
  const listed = [
    ...(await readLists(client, [...needed])),
    // A topic that cannot be read has just been deleted, or we could not have written its lists.
    ...(await readLists(
      client,
      names.filter((name) => !needed.has(name)),
      () => {},
    )),
  ]
  const old = listsOf(listed).flatMap((list) => {
    const pairs = list.map(({ pair }) => pair)
    const [first, last] = [pairs.indexOf(opening), pairs.indexOf(closing)]
    return first < 0 ? [] : list.slice(first, Math.max(first, last) + 1)
  })
  const oldNames = new Set(old.map(nameOf))
  const others = listed.filter((it) => !oldNames.has(nameOf(it)))
  const added = listsOf(missingEntries(copies, others)).flatMap((list) => {
    const mark = (pair: string): Listed[] => list.slice(0, 1).map((it) => ({ ...it, pair }))
    return [...mark(opening), ...list, ...mark(closing)]
  })
  await writeLists(client, [...old, ...added], [...others, ...added])
  return old.length > 0
}

function listsOf(entries: readonly Listed[]): Listed[][] {
  return [...Map.groupBy(entries, ({ topic, key }) => `${topic} ${key}`).values()]
}
