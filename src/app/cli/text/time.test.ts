import { describe, expect, it } from 'vitest'
import { momentOf, parseMoment } from './time.ts'

const NOON_MS = Date.UTC(2026, 0, 31, 12)

describe('a timestamp', () => {
  it.each([
    ['2026-01-31T12:00:00Z', NOON_MS],
    ['2026-01-31T12:00:00', NOON_MS],
    ['2026-01-31 12:00', NOON_MS],
    ['2026-01-31T13:00+01:00', NOON_MS],
    ['2026-01-31T13:00:00.000+0100', NOON_MS],
    ['2026-01-31T07:00-05', NOON_MS],
    ['2026-01-31', Date.UTC(2026, 0, 31)],
    ['Sat, 31 Jan 2026 13:00:00 +0100', NOON_MS],
    ['Sat Jan 31 12:00:00 UTC 2026', NOON_MS],
    ['1000', 1000],
    [String(NOON_MS), NOON_MS],
  ])('is read from %s', (text, timestampMs) => {
    expect(parseMoment(text, null)).toBe(timestampMs)
  })

  it.each([
    '',
    'now',
    '2026-02-30',
    '1969-12-31T23:59:59.999Z',
    '1970-01-01T00:00+01:00',
    '01/02/2026',
    '31.01.2026',
    'Jan 31 2026',
    '2026-01-31T25:00',
  ])('is not read from %j', (text) => {
    expect(() => parseMoment(text, null)).toThrow('wanted ISO 8601')
  })
})

describe('a numeric timestamp', () => {
  it.each([
    [NOON_MS / 1000, 'looks like seconds (2026-01-31T12:00:00.000Z)'],
    [946_684_800, 'looks like seconds (2000-01-01'],
    [NOON_MS / 1000 + 0.5, 'looks like seconds (2026-01-31T12:00:00.500Z)'],
    [NOON_MS * 1000, 'looks like microseconds (2026-01-31T12:00:00.000Z)'],
    [NOON_MS * 1_000_000, 'looks like nanoseconds (2026-01-31T12:00:00.000Z)'],
    [0.5, 'whole number'],
  ])('%d is refused while its unit is not named', (value, cause) => {
    expect(() => momentOf(value, null)).toThrow(cause)
  })

  it('is taken in the unit that was named, however old it is', () => {
    expect(momentOf(NOON_MS / 1000, 's')).toBe(NOON_MS)
    expect(momentOf(1_700_000_000.123, 's')).toBe(1_700_000_000_123)
    expect(momentOf(NOON_MS * 1000, 'us')).toBe(NOON_MS)
    expect(momentOf(NOON_MS * 1_000_000, 'ns')).toBe(NOON_MS)
    expect(momentOf(1_700_000_000, 'ms')).toBe(1_700_000_000)
  })
})
