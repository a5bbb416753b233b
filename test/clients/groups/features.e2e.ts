/** What groups offer beyond plain consuming, as real clients use it, on a broker without faults. */
import { afterAll, test } from 'vitest'

import { TestClient } from '../../harness/client.ts'
import { useBroker } from '../broker.ts'
import { nameMaker } from '../context.ts'
import { expectEqual } from '../records.ts'
import { Group, heartbeatSettings, type Stage } from './group.ts'
import { DELIVERY_LIMIT } from './history.ts'
import { Load } from './load.ts'
import { LIBRARIES, MemberProgram, type Ability } from './program.ts'

/** The shortest that a broker allows by default. */
const LOCK_MS = 15_000
const EXPLICIT = { 'share.acknowledgement.mode': 'explicit' }
const name = nameMaker('features')
const bootstrap = await useBroker(heartbeatSettings)
const stage: Stage = { bootstrap, client: new TestClient(bootstrap) }

afterAll(() => stage.client.close())

interface Feature {
  readonly title: string
  /** The ability that it needs, or the one library whose program can do it. */
  readonly needs: Ability | 'java'
  readonly kind?: 'share'
  readonly partitions: number
  readonly check: (group: Group, load: Load) => Promise<void>
}

const FEATURES: readonly Feature[] = [
  {
    title: 'a regular expression finds old and new topics, and no others',
    needs: 'regex',
    partitions: 1,
    async check(group, { topic }) {
      const { client } = stage
      const first = await Load.create(client, `${topic}-1`, 1)
      await client.createTopic(`${topic}-1x`)
      const member = group.join(`^${topic}-[0-9]+$`)
      await first.write('value')
      await group.catchUp(first)
      const second = await Load.create(client, `${topic}-2`, 1)
      await second.write('value')
      await group.catchUp(second)
      const wanted = [...first.partitions, ...second.partitions]
      expectEqual('its partitions', group.history.partitionsOf(member), wanted)
      await group.expectType('consumer')
    },
  },
  {
    title: 'a static member gets its partitions back without a rebalance',
    needs: 'static',
    partitions: 4,
    async check(group, load) {
      const { history } = group
      const instance = { 'group.instance.id': 'fixed' }
      await load.start()
      const [first, other] = [group.join(load.topic, instance), group.join(load.topic)]
      await group.settle(load)
      const partitions = history.partitionsOf(first)
      const before = { changes: history.changes.length, epoch: await group.epoch() }
      await group.leave(first)
      const second = group.join(load.topic, instance)
      await group.settle(load)
      expectEqual('its partitions', history.partitionsOf(second), partitions)
      expectEqual('the epoch of the group', await group.epoch(), before.epoch)
      const seen = history.changes.slice(before.changes).filter(({ member }) => member === other)
      expectEqual('what the other member saw', seen, [])
    },
  },
  {
    title: 'a busy group changes from the classic protocol to the new one and back',
    needs: 'java',
    partitions: 4,
    async check(group, load) {
      const classic = { 'group.protocol': 'classic' }
      await load.start()
      group.join(load.topic, classic)
      group.join(load.topic, classic)
      await group.settle(load)
      await group.expectType('classic')
      for (const [settings, type] of [
        [{}, 'consumer'],
        [{}, 'consumer'],
        [classic, 'consumer'],
        [classic, 'classic'],
      ] as const) {
        await group.leave()
        group.join(load.topic, settings)
        await group.settle(load)
        await group.expectType(type)
      }
      await load.stop()
      await group.finish(load)
    },
  },
  {
    title: 'with offsets in transactions, each record is read once while members change',
    needs: 'java',
    partitions: 4,
    async check(group, load) {
      await load.start()
      for (const id of ['first', 'second']) {
        group.join(load.topic, { 'transactional.id': `${group.id}-${id}` })
        await group.settle(load)
      }
      await group.leave()
      await group.settle(load)
      await load.stop()
      await group.finish(load)
      const again = [...group.history.deliveries].filter(([, counts]) => counts.length > 1)
      expectEqual('records that were read again', again, [])
    },
  },
  {
    title: 'a released record returns up to the delivery limit, a rejected one never',
    needs: 'java',
    kind: 'share',
    partitions: 1,
    async check(group, load) {
      const { deliveries } = group.history
      await load.write('ACCEPT', 'RELEASE', 'REJECT')
      group.join(load.topic, EXPLICIT)
      const released = load.records[1] ?? ''
      await group.until('the limit', () => deliveries.get(released)?.at(-1) === DELIVERY_LIMIT)
      // Whatever is still available comes before a newer record.
      await load.write('ACCEPT')
      await group.catchUp(load)
      const counts = load.records.map((record) => deliveries.get(record))
      expectEqual('the deliveries', counts, [[1], [1, 2, 3, 4, 5], [1], [1]])
    },
  },
  {
    title: 'a member that renews its lock keeps a record for longer than the lock lasts',
    needs: 'java',
    kind: 'share',
    partitions: 1,
    async check(group, load) {
      const { deliveries, done } = group.history
      await group.configure({ 'share.record.lock.duration.ms': String(LOCK_MS) })
      await load.write(`RENEW ${LOCK_MS + 3_000}`)
      group.join(load.topic, EXPLICIT)
      const record = load.records[0] ?? ''
      await group.until('the record is accepted', () => done.has(record))
      expectEqual('its delivery counts', [...new Set(deliveries.get(record))], [1])
    },
  },
]

for (const library of LIBRARIES) {
  const offers = [library.name, ...library.abilities]
  for (const feature of FEATURES.filter(({ needs }) => offers.includes(needs))) {
    test.concurrent(`${library.name}: groups: ${feature.title}`, async () =>
      checkFeature(feature, await MemberProgram.of(library)))
  }
}

async function checkFeature(feature: Feature, program: MemberProgram): Promise<void> {
  const group = new Group(program, stage, feature.kind ?? 'consumer')
  const load = await Load.create(stage.client, name('topic'), feature.partitions)
  try {
    if (group.kind === 'share') await group.configure({ 'share.auto.offset.reset': 'earliest' })
    await feature.check(group, load)
    await group.leaveAll()
  } finally {
    await load.stop()
  }
}
