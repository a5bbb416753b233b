/** What `highwater log verify` says of a log dir, whole and damaged. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  batch,
  BY_COORDINATOR,
  EPOCH,
  freshUuid,
  marker,
  numbered,
  openManager,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { VerifyFinding } from './verify-segment.ts'
import { verifyLogDir } from './verify-log-dir.ts'

let path = ''
const FIRST = '00000000000000000000'

beforeEach(async () => {
  path = temporaryDirectory()
  const { manager } = await openManager(path)
  const config = { ...SMALL, segmentBytes: 1500 }
  const log = await manager.openOrCreate('t', 0, freshUuid(), config)
  for (let i = 0; i < 40; i++) {
    log.append(numbered(7, i, { transactional: true, timestampMs: 1_700_000_000_000 + i }), EPOCH)
    if (i % 10 === 9) log.append(marker(7, i % 20 === 9), BY_COORDINATOR)
  }
  ;(await manager.openOrCreate('u', 0, freshUuid(), SMALL)).append(batch(), EPOCH)
  await manager.close()
})

afterEach(() => realDisk.removeTree(path))

async function findings(disk = realDisk): Promise<VerifyFinding[]> {
  const found: VerifyFinding[] = []
  const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
  for await (const finding of verifyLogDir(disk, path, totals)) found.push(finding)
  expect(totals.partitions).toBe(2)
  return found
}

function change(name: string, at: number): void {
  const bytes = realDisk.readFile(`${path}/${name}`)
  bytes[at] = (bytes[at] ?? 0) ^ 0x20
  realDisk.writeFile(`${path}/${name}`, bytes)
}

test('log verify reports nothing for a healthy log dir, and changes nothing', async () => {
  const before = realDisk.list(path).length
  expect(await findings()).toEqual([])
  expect(realDisk.list(path).length).toBe(before)
})

test('log verify reports a changed bit in records as damage, with its file and offsets', async () => {
  change(`t-0/${FIRST}.log`, 150)
  expect(await findings()).toMatchObject([
    { severity: 'damage', file: `${path}/t-0/${FIRST}.log`, offset: 1, offsetEnd: 2 },
  ])
})

test('log verify reports a raised base offset of the last batch as damage after a clean shutdown', async () => {
  change(`u-0/${FIRST}.log`, 5)
  const [first] = await findings()
  expect(first).toMatchObject({ severity: 'damage', position: 0, offset: 0, offsetEnd: 1 })
})

test.each([
  [`t-0/${FIRST}.index`, 5],
  [`t-0/${FIRST}.timeindex`, 9],
  [`t-0/${FIRST}.txnindex`, 16],
  ['t-0/leader-epoch-checkpoint', 0],
  ['t-0/partition.metadata', 0],
  ['recovery-point-offset-checkpoint', 0],
  ['replication-offset-checkpoint', 2],
])('log verify reports a changed bit in %s as a problem of a derived file', async (name, at) => {
  if (!realDisk.exists(`${path}/${name}`)) realDisk.writeFile(`${path}/${name}`, Buffer.alloc(34))
  change(name, at)
  expect(await findings()).toMatchObject([{ severity: 'derived', file: `${path}/${name}` }])
})

test('log verify reports a changed bit in a producer snapshot', async () => {
  const names = realDisk.list(`${path}/t-0`).map(({ name }) => name)
  const name = `t-0/${names.find((one) => one.endsWith('.snapshot')) ?? ''}`
  change(name, 20)
  expect(await findings()).toMatchObject([{ severity: 'derived', file: `${path}/${name}` }])
})

test('log verify reports a torn unflushed tail as a note, and as damage after a clean shutdown', async () => {
  const file = `${path}/u-0/${FIRST}.log`
  realDisk.writeFile(file, Buffer.concat([realDisk.readFile(file), Buffer.alloc(30, 1)]))
  expect(await findings()).toMatchObject([{ severity: 'damage', file }])
  realDisk.removeFile(`${path}/.kafka_cleanshutdown`)
  expect(await findings()).toMatchObject([{ severity: 'note', file, offset: 1 }])
})

test('log verify reports flushed records that are missing at the end as damage', async () => {
  realDisk.writeFile(`${path}/u-0/${FIRST}.log`, Buffer.alloc(0))
  expect(await findings()).toMatchObject([
    { severity: 'damage', file: `${path}/u-0`, offset: 0, offsetEnd: 1 },
  ])
})

/** Verifies the log dir, and runs `change` right before or after the listing of `t-0`. */
async function findingsBeside(when: string, change: () => void): Promise<VerifyFinding[]> {
  const list = (dir: string): ReturnType<typeof realDisk.list> => {
    if (when === 'before' && dir.endsWith('/t-0')) change()
    const entries = realDisk.list(dir)
    if (when === 'after' && dir.endsWith('/t-0')) change()
    return entries
  }
  const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
  const found: VerifyFinding[] = []
  for await (const finding of verifyLogDir({ ...realDisk, list }, path, totals)) found.push(finding)
  return found
}

test.each(['before', 'after'])(
  'log verify continues, and reports no damage, if a node deletes a partition %s its listing',
  async (when) => {
    change(`u-0/${FIRST}.log`, 70)
    const found = await findingsBeside(when, () => realDisk.removeTree(`${path}/t-0`))
    expect(found.slice(0, 2)).toMatchObject([
      { severity: 'note', file: `${path}/t-0` },
      { severity: 'damage', file: `${path}/u-0/${FIRST}.log` },
    ])
  },
)

test('log verify does not report producer snapshots that a node removes after the listing', async () => {
  const snapshots = realDisk.list(`${path}/t-0`).filter(({ name }) => name.endsWith('.snapshot'))
  expect(snapshots).not.toEqual([])
  const remove = (): void => {
    for (const { name } of snapshots) realDisk.removeFile(`${path}/t-0/${name}`)
  }
  expect(await findingsBeside('after', remove)).toEqual([])
})

test('log verify does not report a segment that retention deletes just before it is opened', async () => {
  const open: typeof realDisk.open = (file, mode) => {
    if (file.endsWith(`t-0/${FIRST}.log`)) realDisk.removeFile(file)
    return realDisk.open(file, mode)
  }
  expect(await findings({ ...realDisk, open })).toEqual([])
})
