/** Random histories with failures. The bench checks the invariants after each heartbeat. */
import { expect, test } from 'vitest'
import { Prng } from '#foundation/base'
import type { DraftRecord } from '#kafka/coordinator-records'
import { errorCodes } from '#kafka/protocol'
import { seeds } from '../../../../../test/harness/depth.ts'
import { ShareBench } from './bench.fixture.ts'
import { ShareGroups } from './stored.ts'
import type { ShareGroup } from './stored.ts'

const MEMBERS = ['a', 'b', 'c']
const TOPICS = ['t', 'u']

function storedOf(group: ShareGroup | undefined) {
  if (group === undefined) return null
  const members = Array.from(group.members, ([id, { subscription, target, current }]) => {
    return [id, { subscription, target, current }] as const
  })
  const topics = new Set(group.subscribed.names())
  return {
    epochs: group.epochs,
    statePartitions: group.statePartitions,
    members: new Map(members),
    topics,
  }
}

/** Replays what is left when the cleaner has come to a random offset, and has passed over some. */
function replayCompacted(records: readonly DraftRecord[], random: Prng) {
  const newest = new Map(records.map(({ key }, offset) => [key.toString('hex'), offset]))
  const cleanEnd = random.int(0, records.length)
  const groups = new ShareGroups()
  records.forEach(({ key, value }, offset) => {
    const isReplaced = newest.get(key.toString('hex')) !== offset
    if (offset < cleanEnd && isReplaced) return
    groups.apply({ offset, key, value, transactionalProducerId: -1 })
  })
  return groups.groups.get('g')
}

async function disturb(bench: ShareBench, random: Prng): Promise<unknown> {
  const [member, topic] = [random.pick(MEMBERS), random.pick(TOPICS)]
  const events = [
    () => bench.beat(member, random.chance(0.5) ? [topic] : TOPICS, 0),
    () => bench.beat(member, random.chance(0.2) ? [topic] : null),
    () => bench.beat(member),
    () => bench.beat(member, null, -1),
    () => Promise.all(MEMBERS.map((id) => bench.beat(id, null, -1))),
    () => bench.clock.advance(random.pick([100, 1_000, 30_000])),
    () => bench.grow(topic, random.int(1, 4)),
    () => random.chance(0.3) && bench.deleteTopic(topic),
    () => bench.failOver(),
    () => bench.alter(topic, { [random.int(0, 2)]: 5 }),
    () => bench.deleteOffsets(topic),
    () => bench.deleteGroup(),
  ]
  return random.pick(events)()
}

test.each(seeds(2, 12, 100))('seed %i', async (seed) => {
  const random = new Prng(seed)
  const bench = new ShareBench()
  for (const topic of TOPICS) bench.grow(topic, 2)
  bench.fate = () => (random.chance(0.85) ? 'served' : random.pick(['lost', 'unanswered'] as const))
  bench.log.onAppend = () => {
    bench.log.appendError = random.chance(0.1) ? errorCodes.NOT_ENOUGH_REPLICAS : 0
  }
  await bench.failOver()
  for (let round = 0; round < 80; round++) {
    await disturb(bench, random)
    bench.groups.checkInvariants()
    expect(storedOf(replayCompacted(bench.records(), random))).toEqual(storedOf(bench.group))
  }

  // In peace every partition has state and a member, and the epochs stand still.
  bench.fate = () => 'served'
  bench.log.onAppend = () => (bench.log.appendError = 0)
  for (const topic of TOPICS) bench.grow(topic, 4)
  for (const member of MEMBERS) await bench.beat(member, TOPICS, 0)
  const beatAll = async (): Promise<void> => {
    await bench.clock.advance(5_000)
    for (const member of MEMBERS) expect((await bench.beat(member)).errorCode).toBe(0)
  }
  for (let round = 0; round < 4; round++) await beatAll()
  const { logEnd } = bench.log
  await beatAll()
  expect(bench.log.logEnd).toBe(logEnd)
  const assigned = new Set([...bench.members.values()].flatMap(({ partitions }) => partitions))
  expect(assigned.size).toBe(8)
  expect(new Set(Object.keys(bench.starts()))).toEqual(assigned)

  for (const member of MEMBERS) await bench.beat(member, null, -1)
  expect([await bench.deleteGroup(), bench.starts()]).toEqual([0, {}])
})
