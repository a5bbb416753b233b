/**
 * The assignor `uniform`: members get as equal numbers of partitions as their subscriptions allow,
 * and as few partitions move as that allows.
 */
import { assert } from '../../../base/index.ts'
import type { Assignor } from './assignment.ts'
import { quotasOf } from './quotas.ts'
import { Roster, slotsOf } from './roster.ts'
import type { Member, Topic } from './roster.ts'

export const assignUniform: Assignor = (subscribers, topicOf) => {
  const roster = new Roster(subscribers, topicOf)
  const subscriptions = [...new Set(roster.members.map(({ topics }) => topics))]
  const { pools, poolOfTopic } = poolsOf(roster.topics, subscriptions)
  const poolOf = ({ index }: Topic): number => poolOfTopic[index] as number
  // One topic of each pool stands for it.
  const reach = new Map(
    subscriptions.map((topics) => [
      topics,
      topics.filter((topic) => pools[poolOf(topic)]?.[0] === topic).map(poolOf),
    ]),
  )
  const takers = roster.members.map(({ topics, held, slots }) => ({
    pools: reach.get(topics) ?? [],
    held,
    slots,
  }))
  deal(pools.map(slotsOf), takers, (slot) => poolOf(roster.topicAt(slot)))
  return roster.targets()
}

/** Topics with the same subscribers form one pool. With equal subscriptions there is only one. */
function poolsOf(topics: readonly Topic[], subscriptions: ReadonlyArray<readonly Topic[]>) {
  // Each subscription splits every set of topics into those that it names and the others.
  const sets = topics.map(() => 0)
  const named = [0]
  for (const subscription of subscriptions) {
    const firstNew = named.length
    for (const { index } of subscription) {
      const set = sets[index] as number
      if ((named[set] as number) < firstNew) named[set] = named.push(0) - 1
      sets[index] = named[set] as number
    }
  }
  const pools = [...Map.groupBy(topics, ({ index }) => sets[index]).values()]
  const poolOfTopic = new Int32Array(topics.length)
  pools.forEach((pool, at) => pool.forEach(({ index }) => (poolOfTopic[index] = at)))
  return { pools, poolOfTopic }
}

interface Taker extends Pick<Member, 'held' | 'slots'> {
  readonly pools: readonly number[]
}

/** Adds each slot of `pools` to the `slots` of one taker. The slots of a pool ascend. */
function deal(
  pools: ReadonlyArray<readonly number[]>,
  takers: readonly Taker[],
  poolOf: (slot: number) => number,
): void {
  const isTaken = new Uint8Array(
    pools.reduce((end, pool) => Math.max(end, pool.at(-1) ?? 0), 0) + 1,
  )
  // The leader of a classic group may have given one partition to two members.
  const isFirstClaim = (slot: number): boolean => {
    if (isTaken[slot] === 1) return false
    isTaken[slot] = 1
    return true
  }
  const owned = takers.map(({ held }) => held.filter(isFirstClaim))
  const quotas = quotasOf(
    pools.map(({ length }) => length),
    takers.map((taker, index) => ({ pools: taker.pools, held: owned[index]?.map(poolOf) ?? [] })),
  )

  const room = new Int32Array(pools.length)
  const usesRoom = (pool: number): boolean => {
    if (room[pool] === 0) return false
    room[pool] = (room[pool] as number) - 1
    return true
  }
  const lacking = takers.map(({ slots }, index) => {
    const quota = quotas[index] ?? []
    for (const pool of quota) room[pool] = (room[pool] as number) + 1
    for (const slot of owned[index] ?? []) {
      if (usesRoom(poolOf(slot))) slots.push(slot)
      else isTaken[slot] = 0
    }
    return quota.filter(usesRoom)
  })

  const free = pools.map((pool) => pool.filter((slot) => isTaken[slot] === 0).toReversed())
  takers.forEach(({ slots }, index) => {
    for (const pool of lacking[index] ?? []) slots.push(free[pool]?.pop() as number)
  })
  assert(
    free.every(({ length }) => length === 0),
    'Cannot assign partitions: some are left without a member',
  )
}
