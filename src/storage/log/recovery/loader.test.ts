import { expect, onTestFinished, test } from 'vitest'
import type { Disk, DiskFile } from '#foundation/io'
import {
  batch,
  crashCopy,
  EPOCH,
  FaultyDisk,
  freshUuid,
  logOf,
  numbered,
  openManager,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'

/** Adds the path of every read on the loop to `paths`. */
function recordingReads(paths: string[]): Disk {
  const { disk } = new FaultyDisk()
  const record = (file: DiskFile): DiskFile => ({
    ...file,
    read: (target, position) => {
      paths.push(file.path)
      return file.read(target, position)
    },
  })
  return {
    ...disk,
    open: (path, mode) => record(disk.open(path, mode)),
    openAsync: (path, mode) => disk.openAsync(path, mode).then(record),
    readFile: (path) => {
      paths.push(path)
      return disk.readFile(path)
    },
  }
}

test.each([
  ['with', '0\n1\nt 0 50\n'],
  ['without', '0\n0\n'],
])(
  'opening a crashed log %s a recovery point reads no segment on the event loop',
  async (_, checkpoint) => {
    const home = temporaryDirectory()
    const { manager: first } = await openManager(home)
    const written = await first.openOrCreate('t', 0, freshUuid(), SMALL)
    for (let i = 0; i < 100; i++) written.append(numbered(7, i), { leaderEpoch: i >> 5 })
    const path = crashCopy(home)
    await first.close()
    realDisk.writeFile(`${path}/recovery-point-offset-checkpoint`, Buffer.from(checkpoint))
    const names = realDisk
      .list(`${path}/t-0`)
      .map(({ name }) => name)
      .sort()
    const torn = `${path}/t-0/${names.findLast((name) => name.endsWith('.log'))}`
    realDisk.writeFile(torn, realDisk.readFile(torn).subarray(0, -10))

    const reads: string[] = []
    const { manager } = await openManager(path, { disk: recordingReads(reads) })
    onTestFinished(async () => {
      await manager.close()
      for (const dir of [home, path]) realDisk.removeTree(dir)
    })
    const log = await logOf(manager, 't', 0)
    expect([log.logEnd, log.recovery.cut === null]).toEqual([99, false])
    expect(reads.filter((name) => /(\.log|index)$/.test(name))).toEqual([])
  },
)

test('an open that failed to lower the recovery point lowers it when it is repeated', async () => {
  const path = temporaryDirectory()
  const { manager: first } = await openManager(path)
  const written = await first.openOrCreate('t', 0, freshUuid(), SMALL)
  written.append(batch(), EPOCH)
  await first.close()
  // As if an older copy of the log had been restored.
  const checkpoint = `${path}/recovery-point-offset-checkpoint`
  realDisk.writeFile(checkpoint, Buffer.from('0\n1\nt 0 50\n'))

  const faulty = new FaultyDisk()
  const { manager } = await openManager(path, { disk: faulty.disk })
  onTestFinished(async () => {
    await manager.close()
    realDisk.removeTree(path)
  })
  faulty.fault = (_, name) => (name.startsWith(checkpoint) ? 'NO_SPACE' : null)
  await expect(logOf(manager, 't', 0)).rejects.toMatchObject({ code: 'NO_SPACE' })
  faulty.fault = () => null
  await logOf(manager, 't', 0)
  expect(realDisk.readFile(checkpoint).toString()).toBe('0\n1\nt 0 1\n')
})
