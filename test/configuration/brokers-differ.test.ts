/** `highwater doctor` names each setting by which one broker deletes what the others keep. */
import { expect, test } from 'vitest'
import { ClusterClient } from '#client'
import { diagnose, gatherSetup } from '#operations/doctor'
import { cluster } from '../node/storage/nodes.fixture.ts'

async function differencesOf(first: Record<string, string>, second: Record<string, string>) {
  const [one, two] = await cluster(['broker,controller', 'broker'])
  await one.start(first)
  await two.start(second)
  const client = new ClusterClient(one.io as never, [{ host: 'm1', port: 9092 }], 30_000, 'test')
  const facts = await one.machine.world.settle(gatherSetup(client, []), { forMs: 120_000 })
  return diagnose(facts).find(({ check }) => check === 'retention-differs')?.evidence ?? []
}

test('the doctor names every setting that decides what a broker deletes, if it differs', async () => {
  const changed = {
    'log.retention.bytes': '1000000',
    'log.cleanup.policy': 'compact',
    'log.cleaner.delete.retention.ms': '1000',
    'log.cleaner.min.compaction.lag.ms': '1000',
    'retention.suspended': 'true',
    'offsets.retention.minutes': '60',
    'producer.id.expiration.ms': '3600000',
    'transactional.id.expiration.ms': '3600000',
    'group.share.delivery.count.limit': '2',
  }
  expect(await differencesOf({ 'log.retention.hours': '9600' }, changed)).toEqual([
    'log.retention.hours=9600 on broker 1, log.retention.hours=168 on broker 2',
    ...Object.entries(changed).map(([key, value]) =>
      expect.stringContaining(`${key}=${value} on broker 2`),
    ),
  ])
})

test.for([
  [{ 'log.retention.hours': '1' }, { 'log.retention.ms': '3600000' }],
  [{ 'log.retention.hours': '-1' }, { 'log.retention.minutes': '-1' }],
  [{ 'log.cleanup.policy': 'compact,delete' }, { 'log.cleanup.policy': 'delete,compact' }],
] as const)('the doctor takes %o and %o for the same', async ([first, second]) => {
  expect(await differencesOf(first, second)).toEqual([])
})
