import { describe, expect, it } from 'vitest'
import { BrokerSettings } from './broker-settings.ts'
import {
  describeBrokerConfigs,
  describeDefaultBrokerConfigs,
  describeTopicConfigs,
} from './describe.ts'
import { reasonInDocumentation } from './ineffective.ts'
import type { DescribedConfig } from './describe.ts'

type Props = Record<string, string>

const map = (props: Props): Map<string, string> => new Map(Object.entries(props))

function settings(fixed: Props, dynamic: Props = {}, forAll: Props = {}): BrokerSettings {
  return new BrokerSettings(map(fixed)).withDynamic(map(dynamic), map(forAll))
}

const topicRow = (
  name: string,
  topic: Props,
  broker: BrokerSettings,
): DescribedConfig | undefined => {
  return describeTopicConfigs(map(topic), broker, [name])[0]
}
const brokerRow = (name: string, broker: BrokerSettings): DescribedConfig | undefined => {
  return describeBrokerConfigs(broker, [name])[0]
}

describe('describeTopicConfigs', () => {
  it('describes a key that only has its default', () => {
    expect(topicRow('segment.bytes', {}, settings({}))).toEqual({
      name: 'segment.bytes',
      value: '1073741824',
      readOnly: false,
      source: 5,
      sensitive: false,
      synonyms: [{ name: 'log.segment.bytes', value: '1073741824', source: 5 }],
      type: 3,
      documentation: expect.stringContaining('segment'),
    })
  })

  it('lists the synonyms in order of precedence, down to the default', () => {
    const broker = settings(
      { 'log.retention.hours': '24', 'log.retention.minutes': '5' },
      { 'log.retention.ms': '7' },
      { 'log.retention.ms': '8' },
    )
    const row = topicRow('retention.ms', { 'retention.ms': ' +6 ' }, broker)
    expect(row).toMatchObject({ value: '6', source: 1, type: 5 })
    expect(row?.synonyms).toEqual([
      { name: 'retention.ms', value: '6', source: 1 },
      { name: 'log.retention.ms', value: '7', source: 2 },
      { name: 'log.retention.ms', value: '8', source: 3 },
      { name: 'log.retention.minutes', value: '5', source: 4 },
      { name: 'log.retention.hours', value: '24', source: 4 },
      { name: 'log.retention.hours', value: '168', source: 5 },
    ])
    const inherited = topicRow('retention.ms', {}, settings({ 'log.retention.hours': '24' }))
    // Kafka lists no synonyms if the main broker key is unset, but still reports the source.
    expect(inherited).toMatchObject({ value: '86400000', source: 4, synonyms: [] })
  })

  it('has all keys but internal ones, or those that were asked for', () => {
    const all = describeTopicConfigs(new Map(), settings({}))
    expect(all).toHaveLength(34)
    expect(all.map(({ name }) => name)).not.toContain('internal.segment.bytes')
    const some = describeTopicConfigs(new Map(), settings({}), ['flush.ms', 'nope'])
    expect(some.map(({ name, value }) => [name, value])).toEqual([
      ['flush.ms', '9223372036854775807'],
    ])
    expect(describeTopicConfigs(new Map(), settings({}), [])).toEqual([])
  })

  it('marks as read-only what MirrorMaker must not copy to Apache Kafka', () => {
    const own = map({ 'flush.before.ack': 'true', 'from.the.future': '1', 'segment.ms': '5' })
    const forAll = new BrokerSettings(new Map(), new Map(), map({ 'log.flush.before.ack': 'true' }))
    const marked = (topic: ReadonlyMap<string, string>, broker: BrokerSettings) =>
      describeTopicConfigs(topic, broker)
        .filter(({ readOnly }) => readOnly)
        .map(({ name, value, source }) => [name, value, source])
    expect(marked(own, settings({}))).toEqual([
      ['flush.before.ack', 'true', 1],
      ['from.the.future', '1', 1],
    ])
    expect(marked(new Map(), forAll)).toEqual([['flush.before.ack', 'true', 3]])
    expect(marked(new Map(), settings({}))).toEqual([['flush.before.ack', 'auto', 5]])
  })

  it('lists a key of Apache Kafka 4.4 only if it is set or asked for', () => {
    const key = 'max.decompressed.message.bytes'
    const valueOf = (topic: Record<string, string>, broker: Record<string, string>) =>
      describeTopicConfigs(map(topic), settings(broker)).find(({ name }) => name === key)?.value
    expect(valueOf({}, {})).toBeUndefined()
    expect(valueOf({ [key]: '5' }, {})).toBe('5')
    expect(valueOf({}, { [key]: '6' })).toBe('6')
    expect(topicRow(key, {}, settings({}))?.value).toBe('2147483639')
  })

  it('says in the documentation why a key has no effect, and only then', () => {
    const reasonOf = (key: string) =>
      reasonInDocumentation(topicRow(key, {}, settings({}))?.documentation ?? null)
    expect(reasonOf('local.retention.ms')).toBe('there is no remote storage')
    expect(reasonOf('leader.replication.throttled.replicas')).toBeUndefined()
    expect(reasonOf('follower.replication.throttled.replicas')).toBeUndefined()
  })

  it('shows the effective value if the stored one is unusable', () => {
    expect(topicRow('retention.ms', { 'retention.ms': 'soon' }, settings({}))).toMatchObject({
      value: '604800000',
      source: 5,
    })
  })
})

describe('describeBrokerConfigs', () => {
  it('says which keys are dynamic, and where each value comes from', () => {
    const broker = settings({ 'num.partitions': '3' }, { 'message.max.bytes': '7' })
    expect(brokerRow('num.partitions', broker)).toMatchObject({
      value: '3',
      readOnly: true,
      source: 4,
      synonyms: [
        { name: 'num.partitions', value: '3', source: 4 },
        { name: 'num.partitions', value: '1', source: 5 },
      ],
    })
    expect(brokerRow('message.max.bytes', broker)).toMatchObject({
      value: '7',
      readOnly: false,
      source: 2,
    })
  })

  it('describes a key separately from the one that overrides it', () => {
    const broker = settings({ 'log.retention.hours': '24' })
    expect(brokerRow('log.retention.ms', broker)).toMatchObject({ value: null, synonyms: [] })
    expect(brokerRow('log.retention.hours', broker)).toMatchObject({ value: '24', source: 4 })
  })

  it('shows no secret anywhere', () => {
    const broker = settings({ 'ssl.key.password': 'hunter2' }, { 'ssl.key.password': 'hunter3' })
    expect(brokerRow('ssl.key.password', broker)).toMatchObject({ value: null, sensitive: true })
    expect(JSON.stringify(describeBrokerConfigs(broker))).not.toContain('hunter')
  })

  it('lists for the default of all brokers only what is set there', () => {
    const rows = describeDefaultBrokerConfigs(
      map({
        'log.retention.ms': '8',
        'listener.name.a.max.connections': '2',
        'no.such': '1',
        MIIEvQIBADANBg: '',
      }),
    )
    expect(rows.map(({ name, value, source }) => [name, value, source])).toEqual([
      ['log.retention.ms', '8', 3],
      ['listener.name.a.max.connections', '2', 3],
      ['no.such', null, 3],
    ])
    expect(describeDefaultBrokerConfigs(map({ 'log.retention.ms': '8' }), ['log.dirs'])).toEqual([])
  })
})
