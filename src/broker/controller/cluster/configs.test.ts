import { describe, expect, it } from 'vitest'
import { applyRecords, configResourceTypes, metadataRecord } from '#kafka/metadata'
import type { MetadataImage, MetadataRecord } from '#kafka/metadata'
import { errorName, IncrementalAlterConfigsResponse } from '#kafka/protocol'
import { clusterOf, contextOf, directoryOf, withTopic } from '../images.fixture.ts'
import { alterConfigs, incrementalAlterConfigs } from './configs.ts'

const { TOPIC, BROKER, GROUP } = configResourceTypes
const [SET, DELETE, APPEND, SUBTRACT] = [0, 1, 2, 3] as const
const TOPIC_ID = '9iiqe6m8TGGSiCMo2GYFLw'

function config(resourceType: number, resourceName: string, name: string, value: string | null) {
  return metadataRecord('config', { resourceType, resourceName, name, value })
}

const image = applyRecords(withTopic(clusterOf(1), 'orders', TOPIC_ID, [{}]), [
  config(TOPIC, 'orders', 'retention.ms', '1000'),
  config(TOPIC, 'orders', 'cleanup.policy', 'compact'),
  config(BROKER, '', 'log.cleaner.threads', '2'),
])

type Edit = readonly [name: string, operation: number, value: string | null]

interface Outcome {
  readonly error: string
  readonly records: readonly MetadataRecord[]
  readonly after: MetadataImage
}

function edit(
  resourceType: number,
  resourceName: string,
  edits: readonly Edit[],
  base = image,
): Outcome {
  const configs = edits.map(([name, configOperation, value]) => ({ name, configOperation, value }))
  const request = { resources: [{ resourceType, resourceName, configs }], validateOnly: false }
  const { records, response } = incrementalAlterConfigs(base, request, contextOf())
  const error = errorName(response.responses[0]?.errorCode ?? -99)
  return { error, records, after: applyRecords(base, records) }
}

function ofTopic({ error, after }: Outcome): unknown {
  expect(error).toBe('NONE')
  return Object.fromEntries(after.configs.ofTopic('orders'))
}

describe('incrementalAlterConfigs', () => {
  it('sets, keeps and takes away single keys', () => {
    const outcome = edit(TOPIC, 'orders', [
      ['retention.ms', DELETE, null],
      ['segment.bytes', SET, '2000000'],
    ])
    expect(ofTopic(outcome)).toEqual({ 'cleanup.policy': 'compact', 'segment.bytes': '2000000' })
  })

  it('appends to lists and subtracts from them', () => {
    const appended = edit(TOPIC, 'orders', [['cleanup.policy', APPEND, 'delete,compact']])
    expect(ofTopic(appended)).toMatchObject({ 'cleanup.policy': 'compact,delete' })
    const subtracted = edit(
      TOPIC,
      'orders',
      [['cleanup.policy', SUBTRACT, 'compact']],
      appended.after,
    )
    expect(ofTopic(subtracted)).toMatchObject({ 'cleanup.policy': 'delete' })
  })

  it('appends to the default where nothing is set', () => {
    const bare = withTopic(clusterOf(1), 'orders', TOPIC_ID, [{}])
    const outcome = edit(TOPIC, 'orders', [['cleanup.policy', APPEND, 'compact']], bare)
    expect(ofTopic(outcome)).toEqual({ 'cleanup.policy': 'delete,compact' })
  })

  it('refuses a list that has outgrown a record', () => {
    const key = 'leader.replication.throttled.replicas'
    const pairs = (from: number) =>
      Array.from({ length: 2000 }, (_, i) => `${from + i}:1000`).join(',')
    const first = edit(TOPIC, 'orders', [[key, SET, pairs(10_000)]])
    expect(first.error).toBe('NONE')
    const second = edit(TOPIC, 'orders', [[key, APPEND, pairs(20_000)]], first.after)
    expect(second).toMatchObject({ error: 'INVALID_CONFIG', records: [] })
  })

  it('writes no record for a topic key that stays as it is, but one for a broker', () => {
    expect(edit(TOPIC, 'orders', [['retention.ms', SET, '1000']]).records).toEqual([])
    expect(edit(BROKER, '', [['log.cleaner.threads', SET, '2']]).records).toHaveLength(1)
  })

  it('sets keys of one broker and of all', () => {
    const { after } = edit(BROKER, '1', [['message.max.bytes', SET, '4096']])
    expect(after.configs.ofBroker(1)).toEqual(new Map([['message.max.bytes', '4096']]))
    const all = edit(BROKER, '', [['message.max.bytes', SET, '4096']]).after
    expect(all.configs.ofDefaultBroker().get('message.max.bytes')).toBe('4096')
  })

  it.each<[number, string, Edit[], string]>([
    [TOPIC, 'orders', [['retention.ms', SET, 'x']], 'INVALID_CONFIG'],
    [TOPIC, 'orders', [['no.such.key', SET, '1']], 'INVALID_CONFIG'],
    [TOPIC, 'orders', [['retention.ms', APPEND, '1']], 'INVALID_CONFIG'],
    [TOPIC, 'orders', [['retention.ms', SET, null]], 'INVALID_REQUEST'],
    [TOPIC, 'orders', [['retention.ms', 7, '1']], 'INVALID_REQUEST'],
    [
      TOPIC,
      'orders',
      [
        ['retention.ms', SET, '1'],
        ['retention.ms', SET, '2'],
      ],
      'INVALID_REQUEST',
    ],
    [
      TOPIC,
      'orders',
      [
        ['max.compaction.lag.ms', SET, '5'],
        ['min.compaction.lag.ms', SET, '6'],
      ],
      'INVALID_CONFIG',
    ],
    [TOPIC, '', [['retention.ms', SET, '1']], 'INVALID_REQUEST'],
    [TOPIC, 'a/b', [['retention.ms', SET, '1']], 'INVALID_TOPIC_EXCEPTION'],
    [TOPIC, 'unknown', [['retention.ms', SET, '1']], 'UNKNOWN_TOPIC_OR_PARTITION'],
    [BROKER, 'x', [['message.max.bytes', SET, '1']], 'INVALID_REQUEST'],
    [BROKER, '9', [['message.max.bytes', SET, '1']], 'BROKER_ID_NOT_REGISTERED'],
    [BROKER, '', [['node.id', SET, '1']], 'INVALID_REQUEST'],
    [BROKER, '', [['message.max.bytes', SET, 'x']], 'INVALID_REQUEST'],
    [GROUP, '', [['x', SET, '1']], 'INVALID_REQUEST'],
    [configResourceTypes.CLIENT_METRICS, 'm', [['x', SET, '1']], 'INVALID_REQUEST'],
  ])('refuses %i %j %j', (type, name, edits, error) => {
    const outcome = edit(type, name, edits)
    expect(outcome.error).toBe(error)
    expect(outcome.records).toEqual([])
  })

  it('applies the other resources if one is refused', () => {
    const configs = [{ name: 'retention.ms', configOperation: SET, value: '5' }]
    const resources = ['unknown', 'orders', 'twice', 'twice'].map((resourceName) => {
      return { resourceType: TOPIC, resourceName, configs }
    })
    const request = { resources, validateOnly: false }
    const { records, response } = incrementalAlterConfigs(image, request, contextOf())
    const answers = response.responses.map(({ resourceName, errorCode }) => {
      return `${resourceName} ${errorName(errorCode)}`
    })
    expect(answers.toSorted()).toEqual([
      'orders NONE',
      'twice INVALID_REQUEST',
      'unknown UNKNOWN_TOPIC_OR_PARTITION',
    ])
    expect(records).toHaveLength(1)
    const asked = { ...request, validateOnly: true }
    expect(incrementalAlterConfigs(image, asked, contextOf()).records).toEqual([])
  })
})

describe('alterConfigs', () => {
  function replace(name: string, values: Readonly<Record<string, string | null>>): Outcome {
    const configs = Object.entries(values).map(([key, value]) => ({ name: key, value }))
    const resources = [{ resourceType: TOPIC, resourceName: name, configs }]
    const request = { resources, validateOnly: false }
    const { records, response } = alterConfigs(image, request, contextOf())
    const error = errorName(response.responses[0]?.errorCode ?? -99)
    return { error, records, after: applyRecords(image, records) }
  }

  it('takes away what the request does not name', () => {
    expect(ofTopic(replace('orders', { 'segment.ms': '7', 'retention.ms': '1000' }))).toEqual({
      'segment.ms': '7',
      'retention.ms': '1000',
    })
  })

  it.each([
    [TOPIC, 'orders', 'highwater.restoring', 'orders/p/9'],
    [BROKER, '', 'backup.archive.begun', 'hash'],
    [BROKER, '', 'backup.restored.at.ms', '1'],
    [BROKER, '', 'retention.suspended', 'true'],
  ])('keeps what backup and restore have set: %i %j %s', (type, name, key, value) => {
    const base = applyRecords(image, [config(type, name, key, value)])
    const resources = [{ resourceType: type, resourceName: name, configs: [] }]
    const { records } = alterConfigs(base, { resources, validateOnly: false }, contextOf())
    expect([...applyRecords(base, records).configs.of(type, name)]).toEqual([[key, value]])
  })

  it('refuses null and invalid values', () => {
    expect(replace('orders', { 'segment.ms': null }).error).toBe('INVALID_REQUEST')
    expect(replace('orders', { 'segment.ms': 'x' }).error).toBe('INVALID_CONFIG')
    expect(replace('unknown', {}).error).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  })
})

describe('min.insync.replicas with eligible leader replicas', () => {
  const elr = { name: 'eligible.leader.replicas.version', featureLevel: 1 }
  const withElr = applyRecords(image, [metadataRecord('featureLevel', elr)])
  const key = 'min.insync.replicas'

  it('clears the eligible replicas when it changes, of the topic or of all', () => {
    const cleared = (records: readonly MetadataRecord[]) =>
      records.flatMap(({ type, value }) => (type === 'clearElr' ? [value.topicName] : []))
    expect(cleared(edit(TOPIC, 'orders', [[key, SET, '2']], withElr).records)).toEqual(['orders'])
    expect(cleared(edit(BROKER, '', [[key, SET, '2']], withElr).records)).toEqual([''])
    expect(cleared(edit(TOPIC, 'orders', [[key, SET, '2']]).records)).toEqual([])
  })

  it('leaves them to lead where nobody is in sync', () => {
    const dark = withTopic(withElr, 'dark', directoryOf(50), [
      { isr: [], leader: -1, eligibleLeaderReplicas: [2, 3], replicas: [1, 2, 3] },
      { isr: [], leader: -1, lastKnownElr: [1] },
      { isr: [1], eligibleLeaderReplicas: [2], replicas: [1, 2] },
    ])
    const { after } = edit(BROKER, '', [[key, SET, '2']], dark)
    expect(after.topics.byName('dark')?.partitions).toMatchObject([
      { isr: [2, 3], elr: [], leader: -1 },
      { isr: [], elr: [], lastKnownElr: [1] },
      { isr: [1], elr: [] },
    ])
  })

  it('is one value for all brokers, and never taken away', () => {
    expect(edit(BROKER, '1', [[key, SET, '2']], withElr).error).toBe('INVALID_CONFIG')
    const { after } = edit(BROKER, '', [[key, SET, '2']], withElr)
    expect(edit(BROKER, '', [[key, DELETE, null]], after).error).toBe('INVALID_CONFIG')
    expect(edit(BROKER, '', [[key, DELETE, null]]).error).toBe('NONE')
  })
})

it('an error message fits into a response, however long the names in it are', () => {
  const configs = [{ name: 'x'.repeat(32_767), configOperation: SET, value: null }]
  const resources = [{ resourceType: TOPIC, resourceName: 'orders', configs }]
  const { response } = incrementalAlterConfigs(
    image,
    { resources, validateOnly: false },
    contextOf(),
  )
  expect(IncrementalAlterConfigsResponse.toBuffer(1, response).length).toBeLessThan(2_000)
})

describe('values that other software has stored', () => {
  const FOREIGN = [
    [TOPIC, 'orders', 'from.the.future', '1', 'segment.ms'],
    [TOPIC, 'orders', 'segment.bytes', '1000', 'segment.ms'],
    [TOPIC, 'orders', 'remote.copy.lag.ms', '5', 'segment.ms'],
    [BROKER, '1', 'from.the.future', '1', 'log.roll.ms'],
    [BROKER, '1', 'listeners', 'A://:1', 'log.roll.ms'],
  ] as const

  function replace(type: number, name: string, values: object, base: MetadataImage) {
    const configs = Object.entries(values).map(([name, value]) => ({ name, value: String(value) }))
    const resources = [{ resourceType: type, resourceName: name, configs }]
    const { records } = alterConfigs(base, { resources, validateOnly: false }, contextOf())
    return Object.fromEntries(applyRecords(base, records).configs.of(type, name))
  }

  it.each(FOREIGN)(
    '%i %s: %s=%s stays, and blocks no other key',
    (type, name, key, value, other) => {
      const base = applyRecords(image, [config(type, name, key, value)])
      const { error, records } = edit(type, name, [[other, SET, '7']], base)
      expect([error, records]).toEqual(['NONE', [config(type, name, other, '7')]])
      const repeated = { [key]: value, [other]: '7' }
      expect(replace(type, name, repeated, base)).toEqual(repeated)
      expect(
        edit(type, name, [[key, DELETE, null]], base)
          .after.configs.of(type, name)
          .has(key),
      ).toBe(false)
    },
  )

  it.each([
    [TOPIC, 'orders', 'segment.ms'],
    [BROKER, '', 'log.roll.ms'],
  ])('AlterConfigs of %i %s removes only the keys that it knows', (type, name, other) => {
    const base = applyRecords(image, [config(type, name, 'from.the.future', '1')])
    expect(replace(type, name, { [other]: 7 }, base)).toEqual({
      'from.the.future': '1',
      [other]: '7',
    })
  })

  it('remote.storage.enable=true blocks no other key, and cannot simply be removed', () => {
    const key = 'remote.storage.enable'
    const base = applyRecords(image, [config(TOPIC, 'orders', key, 'true')])
    expect(edit(TOPIC, 'orders', [['segment.ms', SET, '7']], base).error).toBe('NONE')
    const repeated = { [key]: 'true', 'segment.ms': '7' }
    expect(replace(TOPIC, 'orders', repeated, base)).toEqual(repeated)
    expect(edit(TOPIC, 'orders', [[key, DELETE, null]], base).error).toBe('INVALID_CONFIG')
  })

  it('an unknown topic key cannot get another value', () => {
    const base = applyRecords(image, [config(TOPIC, 'orders', 'from.the.future', '1')])
    expect(edit(TOPIC, 'orders', [['from.the.future', SET, '2']], base).error).toBe(
      'INVALID_CONFIG',
    )
  })

  it('a broker id with a leading zero is refused, because no broker would read its values', () => {
    expect(edit(BROKER, '01', [['log.roll.ms', SET, '7']]).error).toBe('INVALID_REQUEST')
  })
})

describe('the settings of a group', () => {
  const DEAD_LETTERS = 'errors.deadletterqueue.topic.name'
  const ofGroup = ({ after }: Outcome) => Object.fromEntries(after.configs.of(GROUP, 'jobs'))

  it('are stored for a group that does not exist yet, and taken away again', () => {
    const set = edit(GROUP, 'jobs', [['share.auto.offset.reset', SET, 'earliest']])
    expect(ofGroup(set)).toEqual({ 'share.auto.offset.reset': 'earliest' })
    const removed = edit(GROUP, 'jobs', [['share.auto.offset.reset', DELETE, null]], set.after)
    expect(ofGroup(removed)).toEqual({})
  })

  it.each([
    ['share.auto.offset.reset', 'none'],
    ['share.record.lock.duration.ms', '14999'],
    ['consumer.session.timeout.ms', '60001'],
    ['consumer.session.timeout', '50000'],
    ['streams.session.timeout.ms', '60001'],
    ['streams.num.standby.replicas', '3'],
    ['streams.num.warmup.replicas', '1'],
    ['streams.assignor.name', 'range'],
    ['constructor', '1'],
    [DEAD_LETTERS, '__jobs'],
  ])('refuse %s=%s, and with it the whole change', (key, value) => {
    const edits: Edit[] = [
      ['share.delivery.count.limit', SET, '3'],
      [key, SET, value],
    ]
    expect(edit(GROUP, 'jobs', edits)).toMatchObject({ error: 'INVALID_CONFIG', records: [] })
  })

  it('take a dead-letter topic only at a share.version that writes to it', () => {
    const at = (featureLevel: number): string => {
      const level = metadataRecord('featureLevel', { name: 'share.version', featureLevel })
      return edit(GROUP, 'jobs', [[DEAD_LETTERS, SET, 'dlq.a']], applyRecords(image, [level])).error
    }
    expect([at(1), at(2)]).toEqual(['INVALID_CONFIG', 'NONE'])
  })

  it('keep what Apache Kafka has stored for a streams group', () => {
    const stored = applyRecords(image, [config(GROUP, 'jobs', 'streams.num.warmup.replicas', '1')])
    const outcome = edit(GROUP, 'jobs', [['share.delivery.count.limit', SET, '3']], stored)
    expect(Object.keys(ofGroup(outcome))).toHaveLength(2)
  })
})
