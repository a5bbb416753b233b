/** A snapshot that the log removes stays whole for whoever still reads it. */
import { closeSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { offsetFileName } from '#storage/log'
import { log, open, path, withLogs } from './embedded-logs.fixture.ts'
import { decodeSnapshot } from './snapshot-file.ts'

const LARGE = Buffer.alloc(20 * 1024 * 1024, 'large')
const nameOf = (offset: number): string => `snapshot-${offsetFileName(offset, '')}`
const snapshotNames = () => readdirSync(path).filter((name) => name.startsWith('snapshot-'))

withLogs()

async function save(data = Buffer.from('small')): Promise<void> {
  await log.commit('a')
  await log.saveSnapshot({ offset: log.end, data })
}

test(
  'a program that has an obsolete snapshot open reads all its bytes',
  { tags: 'ci' },
  async () => {
    await open()
    await save(LARGE)
    await save()
    const fd = openSync(`${path}/${nameOf(1)}`, 'r')
    await save()
    const bytes = readFileSync(fd)
    closeSync(fd)
    expect(snapshotNames()).toEqual([nameOf(2), nameOf(3)])
    expect(LARGE.equals(decodeSnapshot(bytes, 1)?.data ?? Buffer.alloc(0))).toBe(true)
  },
)

test('erase removes a file that a failed write has left', async () => {
  await open()
  await save()
  writeFileSync(`${path}/${nameOf(0)}.tmp`, 'secret')
  await log.erase()
  expect(snapshotNames()).not.toContain(`${nameOf(0)}.tmp`)
})
