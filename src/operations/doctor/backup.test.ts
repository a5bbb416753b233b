import { describe, expect, it } from 'vitest'
import type { ArchiverReport, BackupReport } from '#kafka/http-reports'
import type { ClientIo } from '#client'
import type { HttpNode } from '#client/http'
import { afterDeletion, allDisksLost, backupOf, restoreAfterLoss, unarchivedOf } from './backup.ts'
import type { Backup } from './backup.ts'
import { checkBackup } from './checks/backup-checks.ts'
import { readBackup } from './facts/gather-backup.ts'

const DAY_MS = 86_400_000
const POINT = { id: 'p', timeMs: 0, sizeBytes: 1 }
const ARCHIVER: ArchiverReport = {
  role: 'archiver',
  archiverId: 1,
  url: 'file:///backup',
  isEncrypted: false,
  intervalMs: 10_000,
  retentionMs: -1,
  point: POINT,
  condition: 'whole',
  check: { intervalMs: -1, checkedAtMs: null },
  sharesDisk: false,
  ageMs: 7_200,
  troubles: [],
  gaps: [],
  candidateIds: [1, 2],
}
const LINE = { id: 'c.2', createdMs: 9 * DAY_MS, forkReason: 'it was lost', others: ['c'] }
const GAP = { topic: 'a', partition: 3, offset: 10, offsetEnd: 20, noticedMs: 9 * DAY_MS }

const on = (change: Partial<ArchiverReport> = {}): Backup => ({
  state: 'on',
  archiver: { ...ARCHIVER, ...change },
})
const withRetentions = (retentionMs: number, values: ReadonlyArray<number | null>): Backup =>
  on({
    retentionMs,
    brokerRetentions: values.map((value, index) => ({ brokerId: index + 1, retentionMs: value })),
  })
const standby = (archiverId: number | null): BackupReport => ({ role: 'standby', archiverId })

describe('the state of the backup', () => {
  it.each<[string, BackupReport[]]>([
    ['unknown', []],
    ['off', [{ role: 'off' }]],
    ['no archiver', [{ role: 'off' }, standby(null)]],
    ['unknown', [{ role: 'off' }, standby(null), standby(1)]],
    ['on', [{ role: 'off' }, standby(2), ARCHIVER]],
  ])('is %s (%#)', (state, reports) => {
    expect(backupOf(reports, new Map()).state).toBe(state)
  })

  it('is that of the archiver with the newest point, if there are two', () => {
    const deposed = { ...ARCHIVER, ageMs: 90_000 }
    const beginner = { ...ARCHIVER, point: null, ageMs: 1 }
    expect(backupOf([deposed, beginner, ARCHIVER], new Map())).toEqual(on())
  })

  it('is unknown, with the reason, if the archiver has no such route', async () => {
    const fetchJson = async (url: string) => {
      if (new URL(url).port === '1') throw new Error('it answered with status 404')
      return standby(1)
    }
    const found = new Map(
      [1, 2].map((port) => [port, { address: { host: 'node.invalid', port } } as HttpNode]),
    )
    const client = { io: { fetchJson } as unknown as ClientIo, timeoutMs: 1 }
    expect(allDisksLost(await readBackup(client, { found, missing: new Map() }), [])).toMatchObject(
      {
        verdict: 'unknown',
        records: null,
        sentence: expect.stringMatching(/archiver, broker 1, .*status 404/),
      },
    )
  })
})

describe('the loss of all disks', () => {
  const point = { ...POINT, topics: [{ topic: 'a', topicId: 'old', ends: [40, 40, 40] }] }
  const log = (start: number, end: number) => ({ start, end })

  it('counts the records beyond the point that still exist, also in a new partition', () => {
    const partitions = [log(0, 41), log(50, 70), log(0, 30), log(0, 300), null]
    expect(unarchivedOf(point, [], [{ topic: 'a', topicId: 'old', partitions }])).toEqual([
      { topic: 'a', records: 321, uncounted: 1, partitions: [1, 20, 0, 300, null] },
    ])
  })

  it('counts the records that are damaged in the log, and no others of a gap', () => {
    const hole = { ...GAP, partition: 0, hole: { topicId: 'old' } }
    const topics = [{ topic: 'a', topicId: 'old', partitions: [log(12, 41)] }]
    expect(unarchivedOf(point, [hole, { ...GAP, partition: 0 }], topics)[0]?.records).toBe(9)
  })

  it('does not take a deleted topic for the new one of the same name', () => {
    const [topic] = unarchivedOf(
      point,
      [],
      [{ topic: 'a', topicId: 'new', partitions: [log(0, 30)] }],
    )
    expect(topic?.records).toBe(30)
  })

  it.each([
    [1_200, 0, '1,200 records would be lost: the backup is 7.2 s old.'],
    [1, 2, 'At least 1 record would be lost: the backup is 7.2 s old, and 2 partitions cannot'],
    [0, 1, 'An unknown number of records would be lost'],
  ])('says what %i records and %i silent partitions mean', (records, uncounted, text) => {
    expect(allDisksLost(on(), [{ topic: 'a', records, uncounted }])).toEqual({
      verdict: 'may lose',
      records,
      uncounted,
      ageMs: 7_200,
      sentence: expect.stringContaining(text),
    })
  })

  it('mentions the gaps of the topics in question', () => {
    const about = (topic: string) =>
      allDisksLost(on({ gaps: [GAP] }), [{ topic, records: 0, uncounted: 0 }]).sentence
    expect(about('a')).toContain('1 gap')
    expect(about('b')).not.toContain('gap')
  })

  it.each<[string, Backup]>([
    ['lost', { state: 'off' }],
    ['unknown', { state: 'no archiver' }],
    ['unknown', on({ point: null })],
    ['lost', on({ point: null, condition: 'broken' })],
    ['unknown', on({ condition: 'unconfirmed' })],
    ['lost', on({ sharesDisk: true })],
  ])('is %s, and never 0, without a point that outlives them (%#)', (verdict, backup) => {
    const topics = [{ topic: 'a', records: 0, uncounted: 0, partitions: [0] }]
    expect(restoreAfterLoss(backup, topics, new Set([1, 2])).lacking.size).toBe(0)
    expect(allDisksLost(backup, [])).toMatchObject({ verdict, records: null, ageMs: null })
  })
})

describe('the checks', () => {
  const brokers = [1, 2, 3].map((id) => ({ id, host: '', port: 0, rack: null, isFenced: id === 3 }))
  const check = (backup: Backup, ageMsMax?: number): string =>
    checkBackup({ backup, brokers, nowMs: 9.5 * DAY_MS }, ageMsMax)
      .map(({ severity, check: name, evidence }) => `${severity} ${name}: ${evidence.join()}`)
      .join('\n')

  it.each<[Backup, RegExp]>([
    [{ state: 'off' }, /^$/],
    [on({ ageMs: 60_000 }), /^$/],
    [on({ ageMs: 170_000, intervalMs: 60_000 }), /^$/],
    [on({ ageMs: 61_000, point: null }), /^warning backup-old: .*still copying$/],
    [on({ ageMs: 1, point: null, troubles: ['no folder'] }), /^warning backup-old: .*no folder$/],
    [on({ gaps: [GAP] }), /^warning backup-gap: a-3: offsets 10 to 19,/],
    [on({ gaps: [{ ...GAP, noticedMs: 8 * DAY_MS }] }), /^note backup-gap/],
    [
      on({ point: null, condition: 'broken', troubles: ['gone'] }),
      /^critical backup-broken: .*gone$/,
    ],
    [on({ condition: 'unconfirmed', troubles: ['down'] }), /^warning backup-unconfirmed: .*down$/],
    [on({ gaps: [{ ...GAP, noticedMs: 0, hole: { topicId: '' } }] }), /^warning backup-hole: a-3/],
    [on({ check: { intervalMs: 7 * DAY_MS, checkedAtMs: 0 } }), /^$/],
    [on({ check: { intervalMs: DAY_MS, checkedAtMs: 0 } }), /^note backup-unchecked/],
    [on({ line: LINE }), /^warning backup-forked: archive c$/],
    [on({ line: { ...LINE, createdMs: 8 * DAY_MS } }), /^note backup-forked/],
    [on({ line: { ...LINE, forkReason: null } }), /^note backup-forked/],
    [on({ line: { ...LINE, others: [] } }), /^$/],
    [on({ sharesDisk: true }), /^note backup-same-disk/],
    [on({ candidateIds: [1] }), /^note backup-no-takeover: broker 2$/],
    [withRetentions(5_000, [5_000, 5_000]), /^$/],
    [
      withRetentions(5_000, [1_000, 5_000]),
      /^note backup-retention-differs: broker 1: \S+=1000\W+broker 2: \S+=5000 \(counts\)$/,
    ],
    [withRetentions(-1, [1_000, null]), /broker 2: has not reported its value \(counts\)$/],
  ])('find what is wrong, and nothing else (%#)', (backup, wanted) => {
    expect(check(backup)).toMatch(wanted)
  })

  it('do not let the backup stop unnoticed, and name the cause', () => {
    const refused = on({ ageMs: 61_000, troubles: ['access denied'] })
    expect(check(refused)).toBe('warning backup-old: broker 1: access denied')
    expect(check(refused, 62_000)).toBe('')
  })
})

describe('after the deletion of a topic', () => {
  const point = { ...POINT, topics: [{ topic: 'a', topicId: 'id', ends: [5] }] }
  const lacking = { topic: 'a', records: 3, uncounted: 1 }

  it('a restore is promised with all that it would lack', () => {
    expect(afterDeletion(on({ point, gaps: [GAP] }), 'id', lacking)).toMatch(
      /^The backup can bring it back.*7.2 s old, and lacks 3 newer records. 1 partition cannot.*1 gap$/,
    )
  })

  it('a point that is broken or cannot be confirmed is not promised, but one on the same disk is', () => {
    const said = (change: Partial<ArchiverReport>) => afterDeletion(on(change), 'id', lacking)
    expect(said({ point: null, condition: 'broken' })).toMatch(/^Do not count on a restore/)
    expect(said({ point, condition: 'unconfirmed' })).toMatch(/^It is unknown/)
    expect(said({ point, sharesDisk: true })).toMatch(/^The backup can bring it back/)
  })

  it('an older topic of the same name is no backup of it', () => {
    expect(afterDeletion(on({ point }), 'newer', lacking)).toMatch(/^The backup cannot/)
  })

  it.each<Backup>([
    { state: 'no archiver' },
    { state: 'unknown', reason: '' },
    on({ point: null }),
  ])('nothing is claimed without a point (%#)', (backup) =>
    expect(afterDeletion(backup, 'id', undefined)).toMatch(/^It is unknown/),
  )
})
