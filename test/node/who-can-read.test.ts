/** What a node and the libraries keep from web pages, and from the other users of their machine. */
import { chmodSync, readdirSync, statSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { openLog } from '#libraries/embedded-log'
import { startBackup } from '#libraries/log-backup'
import { eventually } from '../harness/eventually.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { temporaryFolder } from '../harness/processes.ts'

const LISTENERS = { listeners: 'PLAINTEXT://127.0.0.1:0' }

test('on loopback, /metrics and /api answer only to the names of the node', async () => {
  const node = await startInProcess({ ...LISTENERS, 'http.listener': '127.0.0.1:0' })
  onTestFinished(() => node.stop())
  const statusOf = (path: string, host: string) =>
    new Promise((resolve, reject) => {
      const options = { headers: { host }, agent: false }
      get(node.httpUrl + path, options, (it) => resolve(it.resume().statusCode)).on('error', reject)
    })
  for (const path of ['/metrics', '/api/node']) {
    expect(await statusOf(path, 'localhost:1234'), path).toBe(200)
    expect(await statusOf(path, 'rebound.test'), path).toBe(403)
  }
})

/** A folder that everybody may read, as after `mkdir`. */
function openFolder(): string {
  const folder = temporaryFolder('modes')
  chmodSync(folder, 0o755)
  return folder
}

/** What other users may read below the folder, but for the empty files and those of the lock. */
function readableIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => {
    const found = statSync(join(folder, name), { throwIfNoEntry: false })
    return (
      found !== undefined &&
      found.size > 0 &&
      (found.mode & 0o007) !== 0 &&
      !/lock|holder/.test(name)
    )
  })
}

test.skipIf(process.platform === 'win32')(
  'other users can read no data of a node, a log or their backups, and the group can',
  { tags: 'ci' },
  async () => {
    const [folder, backups, mounted] = [openFolder(), openFolder(), openFolder()]
    const url = pathToFileURL(backups).href
    const node = await startInProcess({
      ...LISTENERS,
      'log.dirs': join(folder, 'new/node'),
      'backup.url': url,
    })
    onTestFinished(() => node.stop())
    const log = await openLog(mounted)
    onTestFinished(() => log.close())
    await log.commit('secret')
    const backup = await startBackup(log, { url })
    await backup.close()
    await eventually('a point', () => node.log.find((line) => line.includes('backup.working')))

    expect([folder, backups, mounted].flatMap(readableIn)).toEqual([])
    const ofGroup = 0o070 & ~process.umask()
    expect(statSync(join(folder, 'new/node')).mode & 0o070).toBe(ofGroup)
  },
)
