/**
 * Sets and removes the replication throttle of a broker decommission or of `cluster grow`. The
 * cluster's settings record which throttle values belong to that operation. So any process can
 * change or end the operation's throttle, and throttles that others have set are kept.
 *
 * `throttle-rates.ts` saves and restores the former rates. In a topic's list of throttled replicas,
 * the operation's entries stand between two marker entries, whose partition numbers no topic has:
 * `0:1,2147483646:4,7:4,7:2,2147483647:4`.
 */
import { INT32_MAX } from '#foundation/base'
import type { ClusterClient } from '../cluster-client.ts'
import { nullOnError } from '../partial.ts'
import type { OnMissing } from '../partial.ts'
import { listReassignments } from './reassignments.ts'
import {
  changeOverriddenRates,
  overriddenRate,
  overrideRates,
  REPLICATION_RATES,
  restoreRates,
  running,
} from './throttle-rates.ts'
import {
  brokersOf,
  copyOf,
  missingEntries,
  nameOf,
  readLists,
  setThrottle,
  writeLists,
} from './throttle.ts'
import type { Copy, Listed } from './throttle.ts'

/** Stands in for the id of a leaving broker in the throttle of `highwater cluster grow`. */
export const GROWING = INT32_MAX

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

/**
 * Ends the throttle, except on brokers that are down. A broker also keeps its rate until a later
 * call if replicas are still moving there, because they may depend on it. Returns those brokers.
 */
export async function endThrottle(client: ClusterClient, leavingId: number): Promise<number[]> {
  await replaceEntries(client, leavingId, [])
  const busy = brokersOf((await listReassignments(client)).map(copyOf))
  const keeping: number[] = []
  for (const id of await running(client, null)) {
    if (!(await restoreRates(client, ownerOf(leavingId), id, busy.includes(id)))) keeping.push(id)
  }
  return keeping.sort((a, b) => a - b)
}

/**
 * Throttles all reassignments under way, and returns their number. Throws KafkaError.
 *
 * @param onMissing is told of each broker that takes no part in them and does not answer
 */
export async function throttleReassignments(
  client: ClusterClient,
  bytesPerSecond: number,
  onMissing?: OnMissing,
): Promise<number> {
  const copies = (await listReassignments(client)).map(copyOf)
  if (copies.length === 0) return 0
  await setThrottle(client, copies, bytesPerSecond)
  // A held throttle has one rate, also on brokers whose moves are over: `heldRate` may ask any.
  const busy = brokersOf(copies)
  for (const id of await running(client, null)) {
    if (!busy.includes(id))
      await nullOnError(changeOverriddenRates(client, id, bytesPerSecond), onMissing)
  }
  return copies.length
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
  return leavingId === GROWING ? 'grow' : `decommission-${leavingId}`
}

async function replaceEntries(
  client: ClusterClient,
  leavingId: number,
  copies: readonly Copy[],
): Promise<void> {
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
}

function listsOf(entries: readonly Listed[]): Listed[][] {
  return [...Map.groupBy(entries, ({ topic, key }) => `${topic} ${key}`).values()]
}
