/**
 * Directories in a log dir that are no replicas of the node: they stay as they are, and are renamed
 * where they are in the way.
 */
import { dirname } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import type { LogManager } from '../log-manager.ts'
import {
  batch,
  EPOCH,
  FaultyDisk,
  freshUuid,
  openManager,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { OpenOptions } from '../logs.fixture.ts'

const SEGMENT = '00000000000000000000.log'
let path = ''
let manager: LogManager
const topicId = freshUuid()

beforeEach(async () => {
  path = temporaryDirectory()
  await reopen()
  ;(await manager.openOrCreate('t', 0, topicId, SMALL)).append(batch(), EPOCH)
  await manager.close()
})

afterEach(async () => {
  await manager.close()
  realDisk.removeTree(path)
})

async function reopen(options: OpenOptions = {}): Promise<void> {
  manager = (await openManager(path, options)).manager
}

/** Opens the log dir and treats all its partitions as strays. */
async function reopenAsStranger(options: OpenOptions = {}): Promise<void> {
  await reopen(options)
  for (const log of manager.list()) await manager.markStray(log)
}

const names = (): string[] =>
  realDisk
    .list(path)
    .filter(({ name }) => name.startsWith('t'))
    .map(({ name }) => name)
    .sort()
const bytesOf = (name: string): Buffer => realDisk.readFile(`${path}/${name}/${SEGMENT}`)
const STRAY = /^t-0\.[0-9a-f]{32}-stray$/

test('a stray log is not served and not changed, and is used again when its topic comes back', async () => {
  const before = bytesOf('t-0')
  await reopenAsStranger()
  expect([manager.get('t', 0), names(), manager.dirs[0]?.strays]).toEqual([null, ['t-0'], ['t-0']])
  await manager.renameConflictingStray('t', 0, topicId)
  expect(names()).toEqual(['t-0'])
  await manager.close()
  // Its place in the checkpoints stays, too.
  await reopenAsStranger()
  expect((await manager.openOrCreate('t', 0, topicId, SMALL)).logEnd).toBe(1)
  expect([bytesOf('t-0'), manager.dirs[0]?.strays]).toEqual([before, []])
})

test('a stray log is renamed and kept when another topic needs its name', async () => {
  const before = bytesOf('t-0')
  await reopenAsStranger()
  expect((await manager.openOrCreate('t', 0, freshUuid(), SMALL)).logEnd).toBe(0)
  // The new directory is created once the rename of the old one is durable.
  await expect.poll(names).toEqual(['t-0', expect.stringMatching(STRAY)])
  const [, stray = ''] = names()
  await manager.delete('t', 0)
  await manager.close()
  await reopen()
  expect([manager.get('t', 0), manager.dirs[0]?.strays]).toEqual([null, [stray]])
  expect(bytesOf(stray)).toEqual(before)
  realDisk.removeTree(`${path}/${stray}`)
  expect(manager.dirs[0]?.strays).toEqual([])
})

test.for(['recovery-point', 'replication'])(
  'a stray log keeps its name while a full disk keeps it in the %s checkpoint',
  async (file) => {
    const faulty = new FaultyDisk()
    await reopenAsStranger({ disk: faulty.disk })
    faulty.fault = (action, at) => (action === 'write' && at.includes(file) ? 'NO_SPACE' : null)
    const rename = () => manager.renameConflictingStray('t', 0, freshUuid())
    for (let attempt = 0; attempt < 3; attempt++) {
      await expect(rename()).rejects.toMatchObject({ code: 'NO_SPACE' })
      // After a crash, an entry without its directory would look like a lost partition.
      expect(names()).toEqual(['t-0'])
    }
    faulty.fault = () => null
    await rename()
    expect(names()).toEqual([expect.stringMatching(STRAY)])
  },
)

test('a stray log without a topic id is renamed at once, so that a new topic cannot inherit it', async () => {
  realDisk.removeFile(`${path}/t-0/partition.metadata`)
  await reopenAsStranger()
  expect(names()).toEqual([expect.stringMatching(STRAY)])
})

const ZEROS = '\0'.repeat(300_000)
const ID = `version: 0\ntopic_id: ${topicId}`

describe.each([
  ['nothing', false, {}],
  ['an empty topic id', false, { 'partition.metadata': '' }],
  [
    'an empty log',
    false,
    { 'partition.metadata': ID, [SEGMENT]: '', 'leader-epoch-checkpoint': '0\n0\n' },
  ],
  ['zeros and an index', false, { [SEGMENT]: ZEROS, '00000000000000000000.index': 'entry' }],
  ['one byte after many zeros', true, { [SEGMENT]: `${ZEROS}x` }],
  ['bytes in a later segment', true, { [SEGMENT]: '', '00000000000000000007.log': 'x' }],
  ['a segment that is being swapped', true, { [SEGMENT]: '', [`${SEGMENT}.swap`]: 'x' }],
  [
    'an empty log that begins later',
    true,
    { 'partition.metadata': ID, '00000000000000000007.log': '' },
  ],
  ["a user's empty file", true, { [SEGMENT]: '', 'notes.txt': '' }],
  ['a directory', true, { [`${SEGMENT}/inner`]: 'x' }],
])('a directory with %s is kept: %s', (_, isKept, files) => {
  function write(name: string): void {
    realDisk.makeDirectory(`${path}/${name}`)
    for (const [file, text] of Object.entries<string>(files)) {
      realDisk.makeDirectory(dirname(`${path}/${name}/${file}`))
      realDisk.writeFile(`${path}/${name}/${file}`, Buffer.from(text))
    }
  }
  const kept = isKept ? [expect.stringMatching(/^t-1\..*-stray$/)] : []

  test('when a new partition needs its name', async () => {
    write('t-1')
    realDisk.removeFile(`${path}/.kafka_cleanshutdown`)
    const opened = await openManager(path)
    manager = opened.manager
    await manager.openOrCreate('t', 1, freshUuid(), SMALL)
    expect([names(), manager.dirs[0]?.strays]).toEqual([['t-0', 't-1', ...kept], kept])
    if (!isKept) expect(opened.telemetry.lines.map(({ event }) => event)).not.toContain('log.stray')
  })

  test('when an earlier run has set it aside', async () => {
    write(`t-1.${'a'.repeat(32)}-stray`)
    await reopen()
    expect([names(), manager.dirs[0]?.strays]).toEqual([['t-0', ...kept], kept])
  })
})

test('a directory that only has the name of a partition is not renamed', async () => {
  realDisk.makeDirectory(`${path}/test-16`)
  realDisk.writeFile(`${path}/test-16/PG_VERSION`, Buffer.from('16'))
  await reopenAsStranger()
  expect(names()).toEqual(['t-0', 'test-16'])
  await manager.close()
  await reopen()
  expect(manager.get('test', 16)?.belongsTo(freshUuid())).toBe(false)
})

test('a directory or file that was copied in since startup is renamed when a new partition needs its name', async () => {
  await reopen()
  realDisk.makeDirectory(`${path}/t-1`)
  realDisk.writeFile(`${path}/t-1/${SEGMENT}`, Buffer.from('saved'))
  realDisk.writeFile(`${path}/t-2`, Buffer.from('saved'))
  expect((await manager.openOrCreate('t', 1, freshUuid(), SMALL)).logEnd).toBe(0)
  expect((await manager.openOrCreate('t', 2, freshUuid(), SMALL)).logEnd).toBe(0)
  const [directory = '', file = ''] = names().filter((name) => name.endsWith('-stray'))
  expect(bytesOf(directory).toString()).toBe('saved')
  expect(realDisk.readFile(`${path}/${file}`).toString()).toBe('saved')
})

test('a log with the id of another topic is not recovered, and is reported once', async () => {
  realDisk.writeFile(`${path}/t-0/${SEGMENT}`, Buffer.from('torn'))
  realDisk.removeFile(`${path}/.kafka_cleanshutdown`)
  const { manager: opened, telemetry } = await openManager(path, { topicIdOf: () => freshUuid() })
  manager = opened
  for (let i = 0; i < 2; i++) {
    await expect(manager.get('t', 0)?.open()).rejects.toMatchObject({ code: 'WRONG_IDENTITY' })
  }
  expect(telemetry.lines.filter(({ event }) => event === 'log.stray')).toHaveLength(1)
  expect(bytesOf('t-0').toString()).toBe('torn')
  await manager.close()
  expect(realDisk.exists(`${path}/.kafka_cleanshutdown`)).toBe(true)
})

describe('a stray log that a crash has torn', () => {
  const CONFIG = { ...SMALL, segmentBytes: 400 }
  const MARKER = '.kafka_cleanshutdown'

  /** Leaves twelve batches, of which a power cut has taken the third: the end of a segment. */
  async function crash(recoveryPoint: number | null): Promise<void> {
    await reopen()
    await manager.delete('t', 0)
    const log = await manager.openOrCreate('t', 0, topicId, CONFIG)
    for (let i = 0; i < 12; i++) log.append(batch({ records: 3, valueBytes: 10 }), EPOCH)
    await manager.close()
    const bytes = bytesOf('t-0')
    realDisk.writeFile(`${path}/t-0/${SEGMENT}`, bytes.subarray(0, (bytes.length / 3) * 2))
    const lines = recoveryPoint === null ? '0\n0\n' : `0\n1\nt 0 ${recoveryPoint}\n`
    realDisk.writeFile(`${path}/recovery-point-offset-checkpoint`, Buffer.from(lines))
    realDisk.removeFile(`${path}/${MARKER}`)
  }

  const ways = {
    'left alone': () => reopenAsStranger(),
    refused: async () => {
      await reopen({ topicIdOf: () => freshUuid() })
      await expect(manager.get('t', 0)?.open()).rejects.toMatchObject({ code: 'WRONG_IDENTITY' })
    },
  }

  test.each([
    ['left alone', null],
    ['left alone', 0],
    ['left alone', 3],
    ['refused', null],
    ['refused', 0],
  ] as const)(
    'and that was %s, with recovery point %s, is recovered when its topic comes back after a shutdown',
    async (way, recoveryPoint) => {
      await crash(recoveryPoint)
      await ways[way]()
      await manager.close()
      expect(realDisk.exists(`${path}/${MARKER}`)).toBe(true)
      await reopen()
      expect((await manager.openOrCreate('t', 0, topicId, CONFIG)).logEnd).toBe(6)
      expect(names()).toEqual(recoveryPoint ? ['t-0'] : ['t-0', expect.stringMatching(STRAY)])
    },
  )

  test.each([null, 0])(
    'and that has lost its topic id, with recovery point %s, is given to no topic after a shutdown',
    async (recoveryPoint) => {
      await crash(recoveryPoint)
      realDisk.removeFile(`${path}/t-0/partition.metadata`)
      await ways.refused()
      await manager.close()
      await reopen()
      expect((await manager.openOrCreate('t', 0, freshUuid(), CONFIG)).logEnd).toBe(0)
    },
  )

  test('allows a clean shutdown once it is moved away, as does a directory that holds no log', async () => {
    await crash(null)
    realDisk.makeDirectory(`${path}/test-16`)
    realDisk.writeFile(`${path}/test-16/PG_VERSION`, Buffer.from('16'))
    await reopenAsStranger()
    realDisk.removeTree(`${path}/t-0`)
    await manager.close()
    expect(realDisk.exists(`${path}/${MARKER}`)).toBe(true)
  })
})

/** As eCryptfs: its names are shorter than those of other file systems. */
function shortNames(lengthMax: number): Disk {
  const { disk } = new FaultyDisk()
  const check = (name: string): void => {
    const { length } = name.slice(name.lastIndexOf('/') + 1)
    if (length > lengthMax) throw new DiskError('NAME_TOO_LONG', 'name', name)
  }
  return {
    ...disk,
    renameAsync: async (from, to) => {
      check(to)
      disk.rename(from, to)
    },
    makeDirectoryAsync: async (name) => {
      check(name)
      disk.makeDirectory(name)
    },
  }
}

test('a directory name that is too long is shortened or refused, and the log dir stays online', async () => {
  const topic = 't'.repeat(120)
  await reopen({ disk: shortNames(143) })
  ;(await manager.openOrCreate(topic, 0, freshUuid(), SMALL)).append(batch(), EPOCH)
  await manager.close()
  await reopenAsStranger({ disk: shortNames(143) })
  await manager.openOrCreate(topic, 0, freshUuid(), SMALL)
  const stray = names().find((name) => name.endsWith('-stray'))
  expect(stray).toMatch(/^t{102}-0\.[0-9a-f]{32}-stray$/)
  await manager.delete(topic, 0)
  await expect(manager.openOrCreate('t'.repeat(200), 0, freshUuid(), SMALL)).rejects.toThrow(
    'NAME_TOO_LONG',
  )
  await settleDown()
  expect(manager.dirs[0]?.failure).toBeNull()
})
