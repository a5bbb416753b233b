/** @module-tag ci */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { machineIo, openLog, openStateMachine } from '#libraries/embedded-log'
import type { Log, LogEvent } from '#libraries/embedded-log'
import { filesWith, MARK } from '../../../test/harness/traces.ts'
import { realDisk } from '../../storage/log/logs.fixture.ts'
import { listArchives, listPoints, restoreLog, startBackup, verifyArchive } from './index.ts'
import type { Backup, BackupOptions, RestoreOptions } from './index.ts'

let root = ''
let url = ''
let events: LogEvent[] = []
const running: Array<{ log: Log; backup: Backup }> = []
const at = (...names: string[]): string => join(root, ...names)

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'highwater-backup-'))
  mkdirSync(at('store'))
  url = pathToFileURL(at('store')).href
  events = []
})

afterEach(async () => {
  for (const { log, backup } of running.splice(0)) {
    await backup.close({ timeoutMs: 0 }).catch(() => {})
    await log.close()
  }
  rmSync(root, { recursive: true })
})

async function start(name: string, options: Partial<BackupOptions> = {}) {
  const log = await openLog(at(name))
  const backup = await startBackup(log, { url, onEvent: (event) => events.push(event), ...options })
  running.push({ log, backup })
  return { log, backup }
}

/** Restores into a new directory, and returns the snapshot and the records. */
async function restored(options: Partial<RestoreOptions> = {}, path = mkdtempSync(at('to-'))) {
  await restoreLog(path, { url, ...options })
  const log = await openLog(path)
  const snapshot = log.loadSnapshot()
  const found = snapshot === null ? [] : [`${snapshot.offset} (${String(snapshot.data)})`]
  for await (const { offset, value } of log.iterate()) found.push(`${offset} ${String(value)}`)
  expect(log.recovery).toMatchObject({ clean: true, notes: [] })
  await log.close()
  return found
}

it('restores offsets and snapshots, at the newest point or an earlier one, with its key', async () => {
  const encryptionKey = 'ab'.repeat(32)
  const { log, backup } = await start('log', { encryptionKey })
  log.appendAll(['a', 'b', 'c'])
  const first = await backup.archiveNow()
  await log.saveSnapshot({ offset: 2, data: Buffer.from('ab') }, { truncate: true })
  log.append('d')
  await backup.close()
  expect(backup.status()).toMatchObject({ point: { start: 2, end: 4 }, gaps: [], troubles: [] })
  expect(await restored({ encryptionKey })).toEqual(['2 (ab)', '2 c', '3 d'])
  expect(await restored({ encryptionKey, point: first.id })).toEqual(['0 a', '1 b', '2 c'])
  expect(await listPoints({ url, encryptionKey })).toContainEqual(
    expect.objectContaining({ id: first.id }),
  )
  await expect(restored({ encryptionKey, time: new Date(0) })).rejects.toMatchObject({
    code: 'NO_POINT',
  })
  await expect(restored()).rejects.toMatchObject({ name: 'BackupError', code: 'NO_KEY' })
})

it('leaves deleted records out of a first copy and of later points, and follows an erasure', async () => {
  const log = await openLog(at('log'))
  await log.commitAll(['never copied', MARK, 'a'])
  await log.saveSnapshot({ offset: 1, data: Buffer.from('1') }, { truncate: true })
  const backup = await startBackup(log, { url })
  running.push({ log, backup })
  await backup.archiveNow()
  expect(filesWith(realDisk, at('store'), 'never copied')).toEqual([])
  expect(filesWith(realDisk, at('store'))).toHaveLength(1)
  await log.saveSnapshot({ offset: 2, data: Buffer.from('2') }, { truncate: true })
  await log.erase()
  await log.commit('b')
  await backup.archiveNow()
  await backup.archiveNow()
  expect(await restored({}, at('copy'))).toEqual(['2 (2)', '2 a', '3 b'])
  expect(filesWith(realDisk, at('copy'))).toEqual([])
  expect(await listArchives({ url })).toHaveLength(1)
})

it('follows a truncation, even if the last batch comes back the same or no backup runs', async () => {
  const { log, backup } = await start('log')
  const last = { value: 'z', timestampMs: 1 }
  await Promise.all(['a', 'b', last].map((record) => log.commit(record)))
  await backup.archiveNow()
  await log.truncateFrom(1)
  await Promise.all(['B', last].map((record) => log.commit(record)))
  await backup.close()
  expect(await restored()).toEqual(['0 a', '1 B', '2 z'])

  await log.truncateFrom(2)
  await log.commit('C')
  await log.close()
  await (await start('log')).backup.close()
  expect(await restored()).toEqual(['0 a', '1 B', '2 C'])
  expect(readdirSync(at('log'))).not.toContain('backup.truncated')
})

it('follows cuts of the batch that holds the start, and a restored batch can be cut again', async () => {
  const { log, backup } = await start('log')
  await Promise.all(['a', 'b', 'c', 'd'].map((value) => log.commit(value)))
  await log.saveSnapshot({ offset: 1, data: Buffer.from('a') }, { truncate: true })
  await backup.archiveNow()
  await log.truncateFrom(3)
  await backup.archiveNow()
  expect(await restored({}, at('copy'))).toEqual(['1 (a)', '1 b', '2 c'])
  await log.truncateFrom(1)
  await backup.archiveNow()
  expect(await restored()).toEqual(['1 (a)'])
  await log.commit('B')
  await backup.archiveNow()
  expect(await restored()).toEqual(['1 (a)', '1 B'])
  expect(events).toEqual([])

  const copy = await start('copy')
  await copy.log.truncateFrom(2)
  expect(await copy.log.read(1)).toMatchObject([{ value: Buffer.from('b') }])
})

it('follows a log that begins anew, and reports the gap', async () => {
  const { log, backup } = await start('log')
  log.append('a')
  await backup.archiveNow()
  await log.saveSnapshot({ offset: 100, data: Buffer.from('far') }, { truncate: true })
  await backup.archiveNow()
  expect(await restored()).toEqual(['100 (far)'])
  expect(backup.status().gaps).toMatchObject([{ offset: 1, offsetEnd: 100 }])
  expect(events).toMatchObject([{ event: 'backup.gap', level: 'info' }])
  // The snapshot stands for the records that are gone.
  expect((await verifyArchive({ url })).problems).toEqual([])
})

it('names records that were truncated before they were copied as a problem of the archive', async () => {
  const { log, backup } = await start('log')
  log.append('a')
  const whole = await backup.archiveNow()
  for (const value of ['b', 'c']) log.append(value)
  await log.truncateBefore(3)
  await backup.archiveNow()
  expect(await verifyArchive({ url })).toMatchObject({
    problems: [{ code: 'GAP', gap: { offset: 1, offsetEnd: 3 } }],
    brokenPointCount: 0,
  })
  expect((await verifyArchive({ url, point: whole.id })).problems).toEqual([])
})

it('archives no record that is not durable', async () => {
  const log = await openLog(at('log'), {
    io: { ...machineIo, clock: { ...machineIo.clock, after: () => ({ cancel() {} }) } },
  })
  await log.commit('a')
  log.append('b')
  const backup = await startBackup(log, { url })
  running.push({ log, backup })
  await expect.poll(() => backup.status().point?.end).toBe(1)
})

it('a restored log does not continue the old archive', async () => {
  const original = await start('log')
  original.log.append('a')
  await original.backup.archiveNow()
  await restoreLog(at('copy'), { url })
  const copy = await start('copy')
  copy.log.append('of the copy')
  original.log.append('of the original')
  await Promise.all([copy.backup.close(), original.backup.close()])
  expect(await listArchives({ url })).toHaveLength(2)
  await expect(restored()).rejects.toMatchObject({ code: 'AMBIGUOUS' })
  expect(await restored({ archive: copy.backup.archive })).toEqual(['0 a', '1 of the copy'])
  expect(await restored({ archive: original.backup.archive })).toEqual(['0 a', '1 of the original'])
})

it.each([
  ['rolled back', ['log']],
  ['left without its last records', ['log', 'log-0']],
])('a log that was %s begins another archive, and a restore must choose', async (_, part) => {
  const write = async (...values: string[]) => {
    const { log, backup } = await start('log')
    for (const value of values) await log.commit(value)
    await backup.close()
    await log.close()
    return backup
  }
  const { archive } = await write('first')
  cpSync(at(...part), at('snapshot'), { recursive: true })
  await write('abandoned')
  rmSync(at(...part), { recursive: true })
  renameSync(at('snapshot'), at(...part))
  await (await openLog(at('log'), { acceptLossFrom: 1, onEvent() {} })).close()
  await write('second')
  const backup = await write('third')

  expect(events).toMatchObject([{ level: 'error', event: 'backup.forked' }])
  expect([backup.archive, backup.status().otherArchives]).toEqual([`${archive}.2`, [archive]])
  await expect(restored()).rejects.toMatchObject({ code: 'AMBIGUOUS' })
  const onEvent = (event: LogEvent) => events.push(event)
  expect(await restored({ archive, onEvent })).toEqual(['0 first', '1 abandoned'])
  expect(events.at(-1)?.message).toContain(`other histories in ${archive}.2 (begun`)
  const newest = await restored({ archive: backup.archive, onEvent })
  expect(newest).toEqual(['0 first', '1 second', '2 third'])
})

it('an archive that was moved to another folder is continued', async () => {
  const first = await start('log')
  await first.backup.close()
  await first.log.close()
  renameSync(at('store'), at('moved'))
  url = pathToFileURL(at('moved')).href
  await (await start('log')).backup.close()
  expect(await listArchives({ url })).toHaveLength(1)
})

it('a copy of a log that runs beside it gets an archive of its own', async () => {
  const original = await start('log')
  await original.log.commit('a')
  await original.backup.archiveNow()
  cpSync(at('log'), at('clone'), { recursive: true })
  const clone = await start('clone')
  for (const round of [1, 2]) {
    for (const [name, { log, backup }] of Object.entries({ clone, original })) {
      await log.commit(`${name} ${round}`)
      await backup.archiveNow()
    }
  }
  expect(await listArchives({ url })).toHaveLength(2)
  for (const [name, { backup }] of Object.entries({ clone, original })) {
    const found = await restored({ archive: backup.archive, onEvent() {} })
    expect(found).toEqual(['0 a', `1 ${name} 1`, `2 ${name} 2`])
  }
})

it('a missing object is named, the half-restored directory does not open, and the restore can run again', async () => {
  const { log, backup } = await start('log')
  log.append('a')
  await backup.close()
  const [pack = ''] = readdirSync(at('store', backup.archive, 'packs'))
  const path = at('store', backup.archive, 'packs', pack)
  renameSync(path, at('away'))
  expect((await verifyArchive({ url })).problems).toMatchObject([{ code: 'MISSING' }])
  await expect(restoreLog(at('to'), { url })).rejects.toThrow(pack)
  await expect(openLog(at('to'))).rejects.toMatchObject({ code: 'UNREADABLE' })
  renameSync(at('away'), path)
  writeFileSync(at('to', 'notes'), '')
  await expect(restoreLog(at('to'), { url })).rejects.toMatchObject({ code: 'NOT_EMPTY' })
  rmSync(at('to', 'notes'))
  expect(await restored({}, at('to'))).toEqual(['0 a'])
  await expect(restoreLog(at('to'), { url })).rejects.toMatchObject({ code: 'NOT_EMPTY' })
})

it('an unmounted folder begins no new archive', async () => {
  const first = await start('log')
  await first.backup.close()
  await first.log.close()
  renameSync(at('store'), at('mounted'))
  mkdirSync(at('store'))
  const { backup } = await start('log')
  await expect(backup.close()).rejects.toMatchObject({ code: 'NO_ARCHIVE' })
  expect(readdirSync(at('store'))).toEqual([])
  expect(events).toMatchObject([{ level: 'error', event: 'backup.failing' }])
})

it('refuses wrong options, a second backup, and a last point of a closed log', async () => {
  const { log, backup } = await start('log')
  await expect(startBackup(log, { url })).rejects.toMatchObject({ code: 'BUSY' })
  await backup.close()
  for (const wrong of [
    { url: 'store' },
    { intervalMs: NaN },
    { retentionMs: -1 },
    { encryptionKey: 'x' },
  ]) {
    await expect(startBackup(log, { url, ...wrong })).rejects.toMatchObject({ code: 'INVALID' })
  }
  const late = await startBackup(log, { url })
  await log.close()
  await expect(late.close()).rejects.toThrow('close the backup before the log')
})

function flip(path: string, text: string): void {
  const bytes = readFileSync(path)
  bytes.write('#', bytes.indexOf(text))
  writeFileSync(path, bytes)
}

it('finds a flipped bit in an encrypted archive, and copies the records again', async () => {
  const encryptionKey = Buffer.alloc(32, 1).toString('hex')
  const { log, backup } = await start('a', { encryptionKey, intervalMs: 20, checkIntervalMs: 50 })
  await log.commit('one')
  await backup.archiveNow()
  const [pack = ''] = readdirSync(at('store', backup.archive, 'packs'))
  const path = at('store', backup.archive, 'packs', pack)
  writeFileSync(path, readFileSync(path).toReversed())
  const isTold = () => events.some(({ event }) => event === 'backup.damaged')
  await expect.poll(isTold).toBe(true)
  const { id } = await backup.archiveNow()
  expect(await verifyArchive({ url, encryptionKey, point: id })).toMatchObject({ problems: [] })
  expect(await restoreLog(at('b'), { url, encryptionKey })).toMatchObject({ end: 1, missing: [] })
})

it('archives around a damaged batch of the log, and restores the rest only on request', async () => {
  const first = await openLog(at('a'))
  for (const value of ['one', 'two', 'three']) await first.commit(value)
  await first.close()
  const segment = readdirSync(at('a'), { recursive: true, encoding: 'utf8' }).find((name) =>
    name.endsWith('0.log'),
  )
  flip(at('a', segment ?? ''), 'two')
  const { backup } = await start('a')
  await expect(backup.archiveNow()).rejects.toThrow('lacks its offsets 1 to 1')
  expect(backup.status()).toMatchObject({ point: { end: 3 }, gaps: [{ offset: 1 }] })
  await expect(restoreLog(at('b'), { url })).rejects.toMatchObject({ code: 'DAMAGED' })
  expect(await verifyArchive({ url })).toMatchObject({
    problems: [{ code: 'HOLE', gap: { offset: 1, offsetEnd: 2 } }],
    newestWhole: null,
  })
  const { missing } = await restoreLog(at('b'), { url, skipDamaged: true, onEvent() {} })
  expect(missing).toEqual([{ offset: 1, offsetEnd: 2 }])
})

it.for([1, NaN])(
  'writes no file that nodemon watches in a second run, with %d in the state',
  async (item) => {
    const rules = {
      version: 1,
      initial: (): number[] => [],
      apply: (all: number[]) => all.push(item),
    }
    const runOnce = async () => {
      const shop = await openStateMachine(at('shop'), { ...rules, snapshotBytes: 1, onEvent() {} })
      const backup = await startBackup(shop.log, { url, onEvent() {} })
      await shop.commit(1)
      await backup.close()
      await shop.close()
      const watched = readdirSync(at('shop')).filter((name) => name.endsWith('.json'))
      return [backup.archive, watched.map((name) => [name, statSync(at('shop', name)).mtimeMs])]
    }
    expect(await runOnce()).toEqual(await runOnce())
  },
)
