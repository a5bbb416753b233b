import { describe, expect, it } from 'vitest'
import { BrokerSettings, configSources } from '../broker-settings.ts'
import { checkGroupConfigs } from '../checks/group-check.ts'
import { describeGroupConfigs } from '../describe.ts'
import { GroupSettings } from './group-settings.ts'
import { parseOffsetReset } from './group-configs.ts'

const LOCK = 'share.record.lock.duration.ms'
const values = (entries: Record<string, string>) => new Map(Object.entries(entries))
const brokerWith = (entries: Record<string, string>) => new BrokerSettings(values(entries))

describe("a group's settings", () => {
  it.each([
    ['the default', {}, {}, 30_000, false],
    ["the broker's value", {}, { [`group.${LOCK}`]: '40000' }, 40_000, true],
    ['its own value', { [LOCK]: '20000' }, { [`group.${LOCK}`]: '40000' }, 20_000, true],
    ['the lower bound', { [LOCK]: '2000' }, {}, 15_000, true],
    ['the upper bound', { [LOCK]: '90000' }, {}, 60_000, true],
    ['the default in place of a value that is no number', { [LOCK]: 'long' }, {}, 30_000, false],
  ])('give %s', (_, own, broker, value, isSet) => {
    const settings = new GroupSettings(values(own), brokerWith(broker))
    expect([settings.get(LOCK), settings.isSet(LOCK)]).toEqual([value, isSet])
  })

  it('are described with the value in effect and where it comes from', () => {
    const own = values({ [LOCK]: '90000', 'streams.num.warmup.replicas': '1' })
    const names = [...own.keys(), 'share.delivery.count.limit', 'share.isolation.level']
    const broker = brokerWith({ 'group.share.delivery.count.limit': '7' })
    const rows = describeGroupConfigs(own, broker, names)
    expect(rows.map(({ name, value, source }) => [name, value, source])).toEqual([
      [LOCK, '60000', configSources.GROUP_CONFIG],
      ['share.delivery.count.limit', '7', configSources.STATIC_BROKER_CONFIG],
      ['share.isolation.level', 'read_uncommitted', configSources.DEFAULT_CONFIG],
      ['streams.num.warmup.replicas', '1', configSources.GROUP_CONFIG],
    ])
    expect(rows.at(-1)?.documentation).toContain('no warm-up tasks')
  })

  it('of a streams group follow the broker, within the one bound that some have', () => {
    const broker = brokerWith({ 'group.streams.rack.aware.assignment.tags': 'zone,rack' })
    const own = { 'streams.num.standby.replicas': '5', 'streams.task.offset.interval.ms': '1' }
    const settings = new GroupSettings(values(own), broker)
    expect(settings.get('streams.rack.aware.assignment.tags')).toEqual(['zone', 'rack'])
    expect(settings.get('streams.num.standby.replicas')).toBe(2)
    expect(settings.get('streams.task.offset.interval.ms')).toBe(15_000)
    const listed = describeGroupConfigs(values(own), broker).map(({ name }) => name)
    expect(listed).toContain('streams.task.offset.interval.ms')
    expect(listed).not.toContain('streams.acceptable.recovery.lag')
  })

  it('refuse a session that would end between two heartbeats', () => {
    const broker = brokerWith({ 'group.share.min.session.timeout.ms': '1000' })
    const check = (ms: string) =>
      checkGroupConfigs(values({ 'share.session.timeout.ms': ms }), new Map(), {
        broker,
        shareVersion: 1,
      }).map(({ message }) => message)
    expect(check('5001')).toEqual([])
    expect(check('5000')).toEqual([
      expect.stringContaining('more than share.heartbeat.interval.ms'),
    ])
  })
})

describe('share.auto.offset.reset', () => {
  it.each([
    ['PT1H', 3_600_000],
    ['P2DT3M', 172_980_000],
    ['pt0,25s', 250],
    ['PT0S', 0],
  ])('reads by_duration:%s', (text, durationMs) => {
    expect(parseOffsetReset(`by_duration:${text}`)).toEqual({ to: 'by_duration', durationMs })
  })

  it.each([
    '',
    'none',
    'Latest',
    'by_duration',
    'by_duration:P',
    'by_duration:PT',
    'by_duration:P1M',
    'by_duration:-PT1H',
    'by_duration:1h',
  ])("refuses '%s'", (text) => expect(parseOffsetReset(text)).toBeNull())
})
