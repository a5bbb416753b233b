/** The order of these records is judged by Apache Kafka itself in `test/apache/groups/directory.e2e.ts`. */
import { describe, expect, test } from 'vitest'
import { Reader, Writer } from '#kafka/codec'
import { groupTombstone } from '#kafka/coordinator-records'
import type { DraftRecord } from '#kafka/coordinator-records'
import { errorCodes } from '#kafka/protocol'
import { CoreHarness, defaultGroupConfig } from '../machine.fixture.ts'
import { ForeignGroups } from './stored.ts'

const { offsetsRetentionMs, offsetsRetentionCheckIntervalMs } = defaultGroupConfig

/** Records of the group 'g', each as its type and, after a colon, its member or regex. */
const CONSUMER = '5:a 3 16:re 7:a 6 8:a 5:b 8:b'
const CONSUMER_GONE = '-8:a -8:b -7:a -7:b -6 -5:a -5:b -16:re -4 -3'
const SHARE = '10:a 11 15 13:a 12 14:a'
const SHARE_GONE = '-14:a -13:a -12 -10:a -15 -11'
const STREAMS = '19:a 23 17 21:a 20 22:a'
const STREAMS_GONE = '-22:a -21:a -20 -19:a -17 -23'

/** A minus makes a tombstone. */
function records(text: string): DraftRecord[] {
  return text.split(' ').map((word) => {
    const [type = '', ...subject] = word.replace('-', '').split(':')
    const key = new Writer()
    key.int16(Number(type))
    for (const name of ['g', ...subject]) {
      key.int16(name.length)
      for (const byte of Buffer.from(name)) key.int8(byte)
    }
    return { key: key.toBuffer(), value: word.startsWith('-') ? null : blankValue(type) }
  })
}

/** The least that the record of a group can say. */
function blankValue(type: string): Buffer {
  const fields: Readonly<Record<string, string>> = {
    3: '00000001',
    5: '0000010101010000000000',
    6: '00000001',
    7: '01',
    8: '0000000000000000000101',
    10: '00010101',
    11: `00000001${'00'.repeat(8)}`,
    12: '00000001',
    13: '01',
    14: '00000000000000000001',
    15: '010101',
    16: `01${'00'.repeat(16)}`,
    17: `00000001${'00'.repeat(8)}`,
    19: `00000101${'00'.repeat(8)}01ff01`,
    20: '00000001',
    21: '010101',
    22: `${'00'.repeat(8)}${'01'.repeat(7)}`,
    23: '0000000001',
  }
  return Buffer.from(`0000${fields[type] ?? ''}00`, 'hex')
}

function wordOf({ key, value }: DraftRecord): string {
  const type = new Reader(key).int16()
  const subject = type > 2 && key.length > 5 ? `:${key.subarray(7).toString()}` : ''
  return `${value === null ? '-' : ''}${type}${subject}`
}

/** A coordinator that has loaded these records, and what it has written since. */
function loaded(...parts: ReadonlyArray<string | readonly DraftRecord[]>) {
  const before = new CoreHarness()
  for (const part of parts) before.log.push(...(typeof part === 'string' ? records(part) : part))
  const core = before.reloaded()
  core.advance(0)
  const written = (): string => core.log.slice(before.log.length).map(wordOf).join(' ')
  return { core, written }
}

function offset(): DraftRecord[] {
  const core = new CoreHarness()
  core.commit('g', 't', { 0: 42 })
  return core.log
}

function classic(): DraftRecord[] {
  const core = new CoreHarness()
  core.stableGroup('g', 1)
  return core.log
}

test('a record of an unknown type stays untouched', () => {
  const { core, written } = loaded('24')
  core.advance(2 * offsetsRetentionMs)
  expect(written()).toBe('')
})

test('a group that Apache Kafka has deleted is forgotten', () => {
  const { core, written } = loaded(STREAMS, STREAMS_GONE)
  expect([core.list(), written()]).toEqual([[], ''])
})

describe('records that were left behind', () => {
  test('by a classic group go, and that group keeps its members', () => {
    const { core, written } = loaded(CONSUMER, classic())
    expect(written()).toBe(`-2 ${CONSUMER_GONE} 2`)
    expect(core.log.at(-1)).toEqual(classic().at(-1))
    expect(core.describe('g').members).toHaveLength(1)
    // Its sessions still run.
    core.advance(60_000)
    expect(core.describe('g').groupState).toBe('Empty')
    expect(core.reloaded().timers.has('leftovers g')).toBe(false)
  })

  test('by a deletion go, and the group stays deleted', () => {
    const { core, written } = loaded(STREAMS, [groupTombstone('g')])
    expect([written(), core.list()]).toEqual([`-2 ${STREAMS_GONE}`, []])
  })

  test('go without hiding newer offsets from Apache Kafka', () => {
    const { written } = loaded(CONSUMER, [groupTombstone('g')], offset())
    expect(written()).toBe(`-2 ${CONSUMER_GONE} 2`)
  })

  test('by a share group go, and the offsets under its id move behind them', () => {
    const { core, written } = loaded(SHARE, offset())
    expect(written()).toBe(`-2 ${SHARE_GONE} 2 1`)
    expect(core.log.at(-1)).toEqual(offset()[0])
  })

  test('go without harm to the consumer group that Apache Kafka has made since', () => {
    const { core, written } = loaded(CONSUMER, classic(), [groupTombstone('g')], '5:b 3 8:b')
    expect(written()).toBe('-8:a -7:a -5:a -16:re')
    expect(core.list([], ['consumer'])).toEqual(['g'])
  })

  test('by another protocol go after the records of the present group', () => {
    const { core, written } = loaded(SHARE, [groupTombstone('g')], '23 17 20')
    core.delete('g')
    expect(written()).toBe(`-20 -17 -23 ${SHARE_GONE} -20 -17 -23`)
  })

  test('by another protocol go with the consumer group that has the id now', () => {
    const { core, written } = loaded(STREAMS, [groupTombstone('g')], '3 6')
    core.delete('g')
    expect(written()).toBe(`-6 -4 -3 ${STREAMS_GONE} -6 -4 -3`)
  })

  test('go at the next check for expired offsets if the log refuses at first', () => {
    const before = new CoreHarness()
    before.log.push(...records(CONSUMER), groupTombstone('g'))
    const core = before.reloaded()
    core.appendError = errorCodes.COORDINATOR_NOT_AVAILABLE
    core.advance(1)
    core.appendError = 0
    core.advance(offsetsRetentionCheckIntervalMs)
    expect(core.state.of(ForeignGroups).records.size).toBe(0)
  })
})
