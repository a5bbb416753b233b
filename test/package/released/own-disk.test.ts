import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { machineIo, openLog } from '#libraries/embedded-log'
import type { Disk, DiskFile, LogEvent } from '#libraries/embedded-log'
import { restoreLog, startBackup } from '#libraries/log-backup'
import { temporaryFolder } from '../../harness/processes.ts'
import { DISKS } from './own-disk.ts'

test.each(Object.keys(DISKS))(
  'a writer, a reader and a restore call the methods of a disk that %s',
  async (style) => {
    const calls: string[] = []
    const io = {
      ...machineIo,
      disk: DISKS[style]?.((it) => calls.push(it)) as Disk,
    }
    const warnings: LogEvent[] = []
    const onEvent = (event: LogEvent) => event.level === 'info' || warnings.push(event)
    const url = pathToFileURL(temporaryFolder('store')).href
    const log = await openLog(temporaryFolder('log'), { io, onEvent })
    await log.commit('a')
    await (await startBackup(log, { url })).close()
    await log.close()
    expect(calls.splice(0)).toContain('rename')
    const path = temporaryFolder('restored')
    await restoreLog(path, { url, io, onEvent })
    expect(calls.splice(0)).toContain('rename')
    const reader = await openLog(path, { io, onEvent, readOnly: true })
    expect(await reader.read(0)).toMatchObject([{ value: Buffer.from('a') }])
    expect(calls).toContain('read')
    expect(warnings).toEqual([])
  },
)

test("no commit bypasses a file's overridden sync by a direct write", async () => {
  let syncCount = 0
  const patch = (file: DiskFile): DiskFile => {
    const sync = file.sync.bind(file)
    return Object.assign(file, { sync: () => sync().finally(() => syncCount++) })
  }
  const disk: Disk = {
    ...machineIo.disk,
    open: (path, mode) => patch(machineIo.disk.open(path, mode)),
    openAsync: (path, mode) => machineIo.disk.openAsync(path, mode).then(patch),
  }
  const log = await openLog(temporaryFolder('log'), { io: { ...machineIo, disk } })
  for (let count = 0; count < 100; count++) await log.commit('a')
  expect(syncCount).toBeGreaterThanOrEqual(100)
  await log.close()
})

test('a disk is refused if it has a method under a name that nothing calls', async () => {
  const disk = { ...machineIo.disk, renameLater: () => Promise.resolve() }
  const opening = openLog(temporaryFolder('log'), { io: { ...machineIo, disk } })
  await expect(opening).rejects.toThrow('Name it renameAsync')
})
