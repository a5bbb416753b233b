import { expect, test } from 'vitest'
import { unsupportedTopicReason } from './topic-support.ts'

const refusalOf = (pair: string) =>
  unsupportedTopicReason(new Map([pair.split('=') as [string, string]]))

test.each([
  'remote.storage.enable=false',
  'remote.copy.lag.ms=5',
  'remote.copy.lag.bytes=-1',
  'remote.log.delete.on.disable=true',
  'local.retention.ms=-2',
  'cleanup.policy=',
  'cleanup.policy=compact, delete',
  'cleanup.policy=compact,compact',
  'retention.ms=9223372036854775807',
  'max.compaction.lag.ms=9223372036854775807',
  'segment.bytes=1024',
  'message.downconversion.enable=true',
  'confluent.tier.enable=false',
])('a topic with %s is served', (pair) => {
  expect(refusalOf(pair)).toBeNull()
})

test.each([
  'remote.storage.enable= TRUE',
  'confluent.tier.enable=true',
  'retention.policy=forever',
  'retention.ms=forever',
  'encryption.key=hunter2',
])('a topic with %s is refused by the name of that key', (pair) => {
  expect(refusalOf(pair)).toContain(pair.split('=')[0])
  expect(refusalOf(pair)).not.toContain('hunter2')
})
