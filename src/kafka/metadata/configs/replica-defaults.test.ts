import { expect, test } from 'vitest'
import { BrokerSettings } from './broker-settings.ts'
import { minIsrOf, withReplicaDefaults } from './replica-defaults.ts'

const OFFSETS = 'offsets.topic.replication.factor'
const TRANSACTIONS = 'transaction.state.log.replication.factor'
const SHARES = 'share.coordinator.state.topic.replication.factor'

function defaultsOf(given: Readonly<Record<string, string>>, brokerCount: number): BrokerSettings {
  return withReplicaDefaults(new BrokerSettings(new Map(Object.entries(given))), brokerCount)
}

test.each([
  [null, [1, 2], [], 1],
  [null, [1, 2, 3], [], 2],
  [null, [1, 2, 3, 4, 5], [], 2],
  [null, [1, 2, 3], [3], 1],
  [1, [1, 2, 3], [], 1],
  [3, [1, 2], [], 2],
])(
  'min.insync.replicas=%s on replicas %j, of which %j are being added, needs %i in sync',
  (configured, replicas, addingReplicas, count) => {
    expect(minIsrOf(configured, { replicas, addingReplicas })).toBe(count)
  },
)

test.each([
  [{ 'replication.factor': '5' }, 6, 5],
  [{ 'replication.factor': '5' }, 4, 4],
  [{ 'replication.factor': '1' }, 3, 1],
  [{ 'replication.factor': '3', 'default.replication.factor': '2' }, 1, 2],
])('with %j and %i brokers, a new topic has %i replicas', (given, brokerCount, count) => {
  expect(defaultsOf(given, brokerCount).get('default.replication.factor')).toBe(count)
})

test.each([
  [{}, 1, [1, 1, 1, 1, 1]],
  [{}, 2, [2, 2, 1, 2, 1]],
  [{}, 5, [3, 3, 2, 3, 2]],
  [{ [OFFSETS]: '1' }, 3, [1, 3, 2, 1, 1]],
  [{ [OFFSETS]: '2', [TRANSACTIONS]: '2' }, 3, [2, 2, 2, 2, 2]],
  [{ [OFFSETS]: '5' }, 5, [5, 3, 2, 3, 2]],
  [{ [OFFSETS]: '1', [SHARES]: '3' }, 1, [1, 1, 1, 3, 2]],
])(
  'with %j and %i brokers, the internal topics have the replicas and minimums %j',
  (given, brokerCount, counts) => {
    const settings = defaultsOf(given, brokerCount)
    const keys = [
      OFFSETS,
      TRANSACTIONS,
      'transaction.state.log.min.isr',
      SHARES,
      'share.coordinator.state.topic.min.isr',
    ] as const
    expect(keys.map((key) => settings.get(key))).toEqual(counts)
  },
)
