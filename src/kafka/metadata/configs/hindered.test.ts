import { expect, test } from 'vitest'
import { BrokerSettings } from './broker-settings.ts'
import { checkBrokerConfigs } from './checks/broker-check.ts'
import { checkTopicConfigs } from './checks/topic-check.ts'
import { conflictingTopicConfigs } from './hindered.ts'

const broker = new BrokerSettings(new Map())

function valuesOf(text: string): Map<string, string> {
  return new Map(text.split(' ').map((pair) => pair.split('=') as [string, string]))
}

test.each([
  ['retention.bytes=5000000', 'segment.bytes=5000000', /segment\.bytes, 1073741824/],
  ['retention.bytes=5000000', 'segment.ms=60000', /whole segments/],
  ['retention.bytes=2000000000 cleanup.policy=compact', 'cleanup.policy=delete', /lacks delete/],
  ['retention.ms=5 cleanup.policy=compact', 'cleanup.policy=compact,delete', /lacks delete/],
  ['delete.retention.ms=5', 'cleanup.policy=compact', /lacks compact/],
  ['min.compaction.lag.ms=5', 'cleanup.policy=compact', /lacks compact/],
  ['max.compaction.lag.ms=5', 'cleanup.policy=compact', /lacks compact/],
  ['min.cleanable.dirty.ratio=0.1', 'cleanup.policy=compact', /lacks compact/],
  ['max.message.bytes=3000000 segment.bytes=2000000', 'segment.bytes=3000000', /segment\.bytes/],
  ['max.message.bytes=104857601', 'max.message.bytes=104857600', /socket\.request\.max/],
  ['compression.gzip.level=9', 'compression.type=gzip', /not gzip/],
  ['compression.zstd.level=9 compression.type=gzip', 'compression.type=zstd', /not zstd/],
  [
    'message.timestamp.after.max.ms=5 message.timestamp.type=LogAppendTime',
    'message.timestamp.type=CreateTime',
    /LogAppendTime/,
  ],
  ['min.insync.replicas=3', 'min.insync.replicas=2', /replication factor is 2/],
])('a topic accepts %s, but the first value is hindered until %s', (given, remedy, reason) => {
  const values = valuesOf(given)
  const [key] = values.keys()
  expect(checkTopicConfigs(values, broker)).toEqual([])
  expect([...conflictingTopicConfigs(values, broker, 2)]).toEqual([
    [key, expect.stringMatching(reason)],
  ])
  expect([...conflictingTopicConfigs(valuesOf(`${given} ${remedy}`), broker, 2)]).toEqual([])
})

test.each([
  'cleanup.policy=compact retention.ms=-1 retention.bytes=-1',
  'cleanup.policy=compact retention.ms=604800000',
  'min.cleanable.dirty.ratio=0.5 compression.zstd.level=3',
  'retention.bytes=0',
  'segment.bytes=1048576',
])('%s gets no warning', (given) => {
  expect([...conflictingTopicConfigs(valuesOf(given), broker)]).toEqual([])
})

test('a node warns at its start of a default size limit below its size of segments', () => {
  const { warnings } = checkBrokerConfigs(
    valuesOf('log.retention.bytes=5000000 log.cleaner.min.cleanable.ratio=0.1'),
  )
  expect(warnings).toMatchObject([
    { key: 'log.retention.bytes', message: expect.stringContaining('whole segments') },
  ])
})
