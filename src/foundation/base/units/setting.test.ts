import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { plainSetting, readableSetting } from './setting.ts'

describe('plainSetting', () => {
  it.each([
    ['retention.ms', '7d', '604800000'],
    ['retention.ms', '1h30m', '5400000'],
    ['retention.ms', ' 1 day 12 hours ', '129600000'],
    ['retention.ms', '1.1s', '1100'],
    ['retention.ms', '9223372036854775807ms', '9223372036854775807'],
    ['log.retention.hours', '7d', '168'],
    ['offsets.retention.minutes', '1.5h', '90'],
    ['quota.window.size.seconds', '2m', '120'],
    ['retention.bytes', '1GiB', '1073741824'],
    ['retention.bytes', '1.5GB', '1500000000'],
    ['retention.bytes', '9007199254740.993kB', '9007199254740993'],
    ['leader.replication.throttled.rate', '10MB', '10000000'],
  ])('%s=%s is %s', (key, text, value) => {
    expect(plainSetting(key, text)).toBe(value)
  })

  it.each([
    ['retention.ms', '9223372036854775807'],
    ['retention.ms', '-1'],
    ['retention.ms', ''],
    ['retention.ms', '${env:RETENTION}'],
    ['log.cleaner.io.max.bytes.per.second', '1.7976931348623157E308'],
    ['broker.rack', '7d'],
    ['listener.name.bytes.ssl.key.password', '1m'],
  ])('leaves %s=%s as it is', (key, text) => {
    expect(plainSetting(key, text)).toBe(text)
  })

  it.each([
    ['retention.bytes', '1m', 'a number of bytes, or a size such as'],
    ['retention.bytes', '1Gb', 'a number of bytes, or a size such as'],
    ['retention.bytes', '0.1KiB', 'a whole number of bytes'],
    ['retention.bytes', '8EiB', 'at most 9223372036854775807 bytes'],
    ['retention.ms', '1GiB', 'a number of milliseconds, or a duration such as'],
    ['retention.ms', '1M', 'a number of milliseconds'],
    ['retention.ms', '-1d', 'a number of milliseconds'],
    ['retention.ms', '1h30', 'a number of milliseconds'],
    ['retention.ms', '30m1h', 'a number of milliseconds'],
    ['retention.ms', '1.5ms', 'a whole number of milliseconds'],
    ['retention.ms', '9223372036854775808ms', 'at most'],
    ['log.retention.hours', '90m', 'a whole number of hours'],
  ])('refuses %s=%s', (key, text, wanted) => {
    expect(() => plainSetting(key, text)).toThrow(`${key}: found '${text}', wanted ${wanted}`)
  })
})

describe('readableSetting', () => {
  it.each([
    ['retention.ms', '604800000', '7d'],
    ['retention.ms', '5400000', '1h30m'],
    ['log.retention.hours', '168', '7d'],
    ['segment.bytes', '1073741824', '1GiB'],
    ['segment.bytes', '1500000000', '1.5GB'],
    ['max.message.bytes', '1048588', null],
    ['flush.ms', '9223372036854775807', null],
    ['retention.ms', '-1', null],
    ['retention.ms', '0', null],
    ['num.partitions', '1024', null],
  ])('%s=%s is %s', (key, value, text) => {
    expect(readableSetting(key, value)).toBe(text)
  })

  it('reads back as the same number', async () => {
    const keys = fc.constantFrom('retention.ms', 'log.roll.hours', 'retention.bytes')
    const factors = fc.constantFrom(1n, 512n, 1000n, 60_000n, 10n ** 8n, 2n ** 29n, 2n ** 50n)
    await fc.assert(
      fc.property(keys, fc.bigInt(0n, 2000n), factors, (key, count, factor) => {
        const value = String(count * factor)
        expect(plainSetting(key, readableSetting(key, value) ?? value)).toBe(value)
      }),
    )
  })
})
