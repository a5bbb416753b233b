/**
 * Overrides and restores throttle rates, which are settings of individual brokers.
 *
 * A command that changes a rate for a while may be killed, and another run must put the former
 * rate back. So the request that sets the rate also sets a memo: a key of the same broker, such
 * as `highwater.before.decommission-4.leader.replication.throttled.rate.1000000`. The former rate
 * is part of the key, because brokers store keys that they do not know, but hide their values.
 */
import { Backoff } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { alterConfigs, describeConfigs } from './configs.ts'
import type { ConfigChange, ConfigTarget } from './configs.ts'
import { listLogDirMoves } from './log-dir-moves.ts'

export const REPLICATION_RATES = [
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
] as const
const LOG_DIR_RATE = 'replica.alter.log.dirs.io.max.bytes.per.second'
const LOG_DIR_OWNER = 'reassign'

const UNSET = 'unset'
const MEMO = /^highwater\.before\.([\w-]+)\.(.+)\.(\d+|unset)$/

interface Memo {
  /** The key that holds it. */
  readonly name: string
  readonly owner: string
  readonly former: ConfigChange
}

/** What is set for one broker alone. */
type OwnSettings = ReadonlyMap<string, string | null>

async function ownSettings(client: ClusterClient, id: number): Promise<OwnSettings> {
  const values = await describeConfigs(client, brokerTarget(id))
  return new Map(
    values.filter(({ source }) => source === 'broker').map((it) => [it.name, it.value]),
  )
}

function memosIn(settings: OwnSettings): Memo[] {
  return [...settings.keys()].flatMap((name) => {
    const [, owner, key, value] = MEMO.exec(name) ?? []
    if (owner === undefined || key === undefined || value === undefined) return []
    return { name, owner, former: { name: key, value: value === UNSET ? null : value } }
  })
}

/** The rates of replication that are set for this one broker; null where none is. */
export async function ratesOf(client: ClusterClient, id: number): Promise<ConfigChange[]> {
  const settings = await ownSettings(client, id)
  return REPLICATION_RATES.map((name) => ({ name, value: settings.get(name) ?? null }))
}

/** The keys of all rates and memos that this broker has. */
export async function throttleKeysOf(client: ClusterClient, id: number): Promise<string[]> {
  const rates: readonly string[] = [...REPLICATION_RATES, LOG_DIR_RATE]
  const settings = await ownSettings(client, id)
  return [...settings.keys()].filter((key) => rates.includes(key) || MEMO.test(key))
}

/** Sets rates until {@link restoreRates} is called for the same owner, by any process. */
export async function overrideRates(
  client: ClusterClient,
  owner: string,
  id: number,
  keys: readonly string[],
  bytesPerSecond: number,
): Promise<void> {
  const settings = await ownSettings(client, id)
  const memos = keys.map((key) => {
    // If the rate is overridden already, its present value is not the one to come back to.
    const earlier = memosIn(settings).find(({ former }) => former.name === key)
    const value = earlier === undefined ? settings.get(key) : earlier.former.value
    return `highwater.before.${owner}.${key}.${value ?? UNSET}`
  })
  const changes = [...allTo(keys, String(bytesPerSecond)), ...allTo(memos, 'true')]
  await change(client, id, changes)
}

/** A broker may answer before it shows the change, and the next step must not read old memos. */
async function change(
  client: ClusterClient,
  id: number,
  changes: readonly ConfigChange[],
): Promise<void> {
  await alterConfigs(client, brokerTarget(id), changes, false)
  const backoff = new Backoff(client, client.timeoutMs)
  const isShown = (shown: OwnSettings): boolean =>
    changes.every(({ name, value }) => shown.has(name) === (value !== null))
  while (!isShown(await ownSettings(client, id)) && (await backoff.wait()));
}

/**
 * Puts back each rate that no other owner overrides. Returns false if that is left to a later call.
 *
 * @param isInUse whether moves depend on the present rates, which then stay with one memo each
 */
export async function restoreRates(
  client: ClusterClient,
  owner: string,
  id: number,
  isInUse = false,
): Promise<boolean> {
  const memos = memosIn(await ownSettings(client, id))
  const needed = memos.filter((it) => it.owner !== owner).map(({ former }) => former.name)
  const own = memos.filter((it) => it.owner === owner)
  const ending = own.filter(({ former }) => !isInUse || needed.includes(former.name))
  const changes = ending.flatMap(({ name, former }) => [
    { name, value: null },
    ...(needed.includes(former.name) ? [] : [former]),
  ])
  if (changes.length > 0) await change(client, id, changes)
  return ending.length === own.length
}

/** Changes the rates of replication that any owner overrides on this broker. */
export async function changeOverriddenRates(
  client: ClusterClient,
  id: number,
  bytesPerSecond: number,
): Promise<void> {
  const memos = memosIn(await ownSettings(client, id))
  const keys = REPLICATION_RATES.filter((key) => memos.some(({ former }) => former.name === key))
  if (keys.length > 0) await change(client, id, allTo(keys, String(bytesPerSecond)))
}

/** The present value of a rate that the owner overrides on this broker, or null. */
export async function overriddenRate(
  client: ClusterClient,
  owner: string,
  id: number,
): Promise<number | null> {
  const settings = await ownSettings(client, id)
  const memo = memosIn(settings).find((it) => it.owner === owner)
  return Number(settings.get(memo?.former.name ?? '')) || null
}

/** Limits how fast these brokers copy between their log dirs. Throws KafkaError. */
export async function setLogDirThrottle(
  client: ClusterClient,
  brokerIds: readonly number[],
  bytesPerSecond: number,
): Promise<void> {
  for (const id of await running(client, brokerIds))
    await overrideRates(client, LOG_DIR_OWNER, id, [LOG_DIR_RATE], bytesPerSecond)
}

/**
 * Takes back {@link setLogDirThrottle} on those of the brokers that move nothing between their log
 * dirs any more. Throws KafkaError.
 */
export async function releaseLogDirThrottle(
  client: ClusterClient,
  brokerIds: readonly number[],
): Promise<void> {
  for (const id of await running(client, brokerIds)) {
    const moves = await listLogDirMoves(client, [id], null)
    if (moves.length === 0) await restoreRates(client, LOG_DIR_OWNER, id)
  }
}

/**
 * Leaves out the brokers that are down: they neither send nor receive, and cannot be configured.
 *
 * @param ids null: all
 */
export async function running(
  client: ClusterClient,
  ids: readonly number[] | null,
): Promise<number[]> {
  const { brokers } = await client.metadata([])
  return brokers.map(({ nodeId }) => nodeId).filter((id) => ids?.includes(id) ?? true)
}

export function allTo(keys: readonly string[], value: string | null): ConfigChange[] {
  return keys.map((name) => ({ name, value }))
}

export function brokerTarget(id: number): ConfigTarget {
  return { kind: 'broker', name: String(id) }
}
