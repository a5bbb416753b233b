import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { nodeIo } from '#foundation/io/node'
import { openLog, openStateMachine } from '#libraries/embedded-log'
import { unflushedBy } from '../../../test/harness/real-flushes.ts'
import { restoreLog, startBackup, verifyArchive } from './index.ts'

/** An archive with one pack for each of the records a, b and c, and then one for a snapshot. */
async function archived() {
  const root = mkdtempSync(join(tmpdir(), 'highwater-restore-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  mkdirSync(join(root, 'store'))
  const options = { url: pathToFileURL(join(root, 'store')).href, onEvent() {} }
  const log = await openLog(join(root, 'log'))
  const backup = await startBackup(log, options)
  for (const value of ['a', 'b', 'c']) {
    log.append(value)
    await backup.archiveNow()
  }
  await log.saveSnapshot({ offset: 1, data: Buffer.from('a') })
  await backup.close()
  await log.close()
  const packs = join(root, 'store', backup.archive, 'packs')
  const flip = (index: number): void => {
    const path = join(packs, readdirSync(packs).sort()[index] ?? '')
    const bytes = readFileSync(path)
    writeFileSync(path, bytes.fill(bytes.readUInt8(0) ^ 1, 0, 1))
  }
  return { options, flip, path: join(root, 'restored') }
}

/** The records after one more is committed, and the snapshot's offset. */
async function contentOf(path: string): Promise<unknown[]> {
  const log = await openLog(path)
  await log.commit('new')
  const found: unknown[] = [log.loadSnapshot()?.offset]
  for await (const { offset, value } of log.iterate()) found.push(`${offset} ${String(value)}`)
  await log.close()
  return found
}

it('a restore flushes the removal of leftovers before its marker, and everything at its end', async () => {
  const { options, path } = await archived()
  const root = dirname(path)
  const io = nodeIo()
  const restoreUntil = (call: 'removeAsync' | 'renameAsync') => () => {
    const disk = { ...io.disk, [call]: () => Promise.reject(new Error('interrupted')) }
    return expect(restoreLog(path, { ...options, io: { ...io, disk } })).rejects.toThrow(
      'interrupted',
    )
  }
  // The first stops before it removes its marker, and the second before it replaces that.
  expect(await unflushedBy(root, restoreUntil('removeAsync'))).toEqual([])
  expect(await unflushedBy(root, restoreUntil('renameAsync'))).toEqual([
    expect.stringMatching(/^the name .*\.tmp$/),
  ])
  expect(await unflushedBy(root, () => restoreLog(path, options))).toEqual([])
})

it('a restored state machine has its readers, and keeps changes as before', async () => {
  const root = mkdtempSync(join(tmpdir(), 'highwater-restore-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  mkdirSync(join(root, 'store'))
  const url = pathToFileURL(join(root, 'store')).href
  const rules = { initial: () => ({}), apply() {} }
  const machine = await openStateMachine(join(root, 'log'), { ...rules, keepChangesMs: Infinity })
  const backup = await startBackup(machine.log, { url })
  await Promise.all([machine.commit('a'), machine.commit('b')])
  await machine.snapshot()
  await backup.archiveNow()
  await machine.openReader('reader', { from: 1 })
  await backup.close()
  await machine.close()
  await restoreLog(join(root, 'restored'), { url })
  const restored = await openStateMachine(join(root, 'restored'), rules)
  await restored.commit('c')
  await restored.snapshot()
  const found = [restored.log.start, await restored.readers()]
  await restored.close()
  expect(found).toEqual([0, [{ name: 'reader', offset: 1, lag: 2, isLost: false }]])
})

it('a second restore does not read what the first has written', async () => {
  const { options, flip, path } = await archived()
  flip(2)
  await expect(restoreLog(path, options)).rejects.toThrow('With skipDamaged')
  for (const index of [0, 1, 2]) flip(index)
  expect(await restoreLog(path, options)).toMatchObject({ missing: [], missingSnapshots: [] })
  expect(await contentOf(path)).toEqual([1, '0 a', '1 b', '2 c', '3 new'])
})

it('skipDamaged names what it leaves out, and those offsets are not used again', async () => {
  const { options, flip, path } = await archived()
  for (const index of [0, 2, 3]) flip(index)
  expect(await restoreLog(path, { ...options, skipDamaged: true })).toMatchObject({
    missing: [
      { offset: 0, offsetEnd: 1 },
      { offset: 2, offsetEnd: 3 },
    ],
    missingSnapshots: [1],
  })
  expect(await contentOf(path)).toEqual([undefined, '1 b', '3 new'])
})

it(
  'waits while the store is busy and says so, but not for a missing bucket',
  { tags: 'ci' },
  async () => {
    const notices: string[] = []
    const server = createServer((_, response) => {
      const [status, code] = notices.length === 0 ? [503, 'SlowDown'] : [404, 'NoSuchBucket']
      response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`)
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const store = { url: 's3://bucket', s3: { endpoint, accessKeyId: 'a', secretAccessKey: 'b' } }
    await expect(verifyArchive({ ...store, waitMs: NaN })).rejects.toMatchObject({
      code: 'INVALID',
    })
    await expect(
      verifyArchive({ ...store, onEvent: ({ message }) => notices.push(message) }),
    ).rejects.toMatchObject({ code: 'NO_STORE' })
    expect(notices).toEqual([expect.stringMatching(/^Waiting for up to 10 min .*503 SlowDown/)])
  },
)
