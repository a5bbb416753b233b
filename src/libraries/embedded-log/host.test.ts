/**
 * What a host does to an open log: it changes its directory, removes the lock, or runs out of descriptors.
 *
 * @module-tag ci
 */
import { execFileSync } from 'node:child_process'
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { byDepth } from '../../../test/harness/depth.ts'
import { machineIo } from './index.ts'
import { codeOf, open, path, values, withLogs } from './embedded-logs.fixture.ts'
import { Shop, upTo } from './losses/shop.fixture.ts'

withLogs()

test.each<[string, (dir: string) => void]>([
  ['.lock is removed', (dir) => rmSync(`${dir}/.lock`)],
  ['the directory is renamed', (dir) => renameSync(dir, `${dir}.old`)],
])('a writer that has lost its lock fails, and overwrites nothing: %s', async (_, harm) => {
  for (const call of ['commit', 'truncateFrom', 'saveSnapshot', 'close'] as const) {
    const dir = `${path}/${call}`
    const first = await open(dir, { onEvent() {} })
    for (let i = 0; i < 20; i++) await first.commit('first')
    harm(dir)
    const second = await open(dir)
    await second.commit('second')
    const expected = await values(second)
    await second.close()
    const calls = {
      commit: () => first.commit('late'),
      truncateFrom: () => first.truncateFrom(0),
      saveSnapshot: () => first.saveSnapshot({ offset: 1, data: Buffer.from('late') }),
    }
    if (call !== 'close') await expect(calls[call]()).rejects.toThrow('.lock was removed')
    await codeOf(() => first.close())
    const next = await open(dir)
    expect([await values(next), next.loadSnapshot()]).toEqual([expected, null])
  }
})

const NO_DESCRIPTORS = {
  operations: ['open', 'readFile', 'writeFile', 'list', 'syncDirectory'],
  times: Infinity,
  effect: { kind: 'fail', code: 'TOO_MANY_FILES' },
} as const

test.each([1024, 1 << 20])(
  'no moment without descriptors fails a log with segments of %i bytes',
  async (segmentBytes) => {
    for (let nth = 1; nth <= byDepth(12, 30, 60); nth++) {
      const shop = new Shop(nth)
      const run = async (): Promise<void> => {
        await shop.open({ segmentBytes })
        shop.world.schedule(
          500,
          'descriptors are back',
          shop.host.volume.inject({ ...NO_DESCRIPTORS, nth }),
        )
        for (let i = 0; i < 40; i++)
          expect(await codeOf(() => shop.commit(1))).toMatch(/nothing|TOO_MANY_FILES/)
        await new Promise<void>((resolve) => void shop.world.schedule(500, 'later', resolve))
        await shop.commit(30)
        expect(shop.files()).toContain('/d/highwater.journal')
        const { appliedEnd } = shop.list
        expect(await shop.open()).toEqual(upTo(appliedEnd))
      }
      await shop.world.settle(run())
    }
  },
)

test('a flush that never gets a descriptor fails the log, and close() then leaves no file open', async () => {
  const shop = new Shop()
  const { world, host } = shop
  await world.settle(shop.open())
  const end = host.volume.inject({ ...NO_DESCRIPTORS, operations: ['syncDirectory'] })
  await expect(world.settle(shop.commit(1))).rejects.toMatchObject({ code: 'FAILED' })
  await world.settle(codeOf(() => shop.list.close()))
  expect(shop.files().filter((file) => host.volume.file(file).openCount > 0)).toEqual([])
  end()
  expect(await world.settle(shop.open())).toEqual([0])
})

test('commits succeed while the process holds every other descriptor', { tags: 'ci' }, () => {
  const program = `
    import { closeSync, openSync } from 'node:fs'
    import { openLog } from '${new URL('index.ts', import.meta.url).href}'
    for (const before of [0, 8, 20]) {
      const log = await openLog('log' + before)
      for (let i = 0; i < before; i++) await log.commit('before')
      const held = []
      try { for (;;) held.push(openSync('/dev/null')) } catch {}
      for (let i = 0; i < 12; i++) await log.commit('without')
      for (const descriptor of held) closeSync(descriptor)
      console.log(String(log.end))
      await log.close()
    }`
  writeFileSync(`${path}/program.mjs`, program)
  const command = ['-c', 'ulimit -n 256 && exec "$0" program.mjs', process.execPath]
  expect(String(execFileSync('sh', command, { cwd: path, timeout: 100_000 }))).toBe('12\n20\n32\n')
})

/** Runs `body` in a process whose `leave(promise)` changes the directory during a call. */
function runAndLeave(body: string): string[][] {
  const program = `
    import { mkdirSync } from 'node:fs'
    const load = (entry) => import(new URL('../../' + entry + '/index.ts', ${JSON.stringify(import.meta.url)}))
    const leave = (promise) => (process.chdir('../away'), promise)
    const comeBack = () => process.chdir('../home')
    for (const dir of ['home', 'away', 'store']) mkdirSync(dir)
    const url = (await import('node:url')).pathToFileURL('store').href
    process.chdir('home')
    ${body}`
  writeFileSync(`${path}/program.mjs`, program)
  execFileSync(process.execPath, ['program.mjs'], { cwd: path, timeout: 100_000 })
  return ['home', 'away'].map((dir) => readdirSync(`${path}/${dir}`).sort())
}

test('logs, readers, backups and restores stay where they began when the working directory changes', () => {
  const found = runAndLeave(`
    const { openStateMachine, openLog, machineIo } = await load('libraries/embedded-log')
    const { startBackup, restoreLog } = await load('libraries/log-backup')
    const rules = { version: 1, initial: () => ({ sold: 0 }), apply: (state) => ++state.sold }
    const shop = await leave(openStateMachine('./shop', rules))
    const backup = await startBackup(shop.log, { url })
    await shop.commit({})
    await shop.erase()
    await backup.close()
    await shop.close()
    comeBack()
    await leave(restoreLog('copy', { url }))
    comeBack()
    const copy = await leave(openStateMachine('copy', { ...rules, readOnly: true }))
    if (copy.state.sold !== 1 || shop.log.path !== './shop') process.exit(1)
    comeBack()
    const log = await leave(openLog('wrapped', { io: { ...machineIo, disk: { ...machineIo.disk } } }))
    await log.commit('a')
    await log.close()`)
  expect(found).toEqual([['copy', 'shop', 'wrapped'], []])
})

test(
  'a node and a test cluster stay where they began, and the node notices the loss of its lock',
  { tags: 'long' },
  () => {
    const found = runAndLeave(`
    const { startNode } = await load('app/node/embedded')
    const { startCluster } = await load('app/testing')
    const { existsSync, rmSync, writeFileSync } = await import('node:fs')
    writeFileSync('server.properties', 'log.dirs=./logs')
    const node = await leave(startNode({ config: 'server.properties', onError() {} }))
    comeBack()
    rmSync('logs/.lock')
    await node.close().catch(() => {})
    if (existsSync('logs/.kafka_cleanshutdown')) process.exit(1)
    await (await leave(startCluster({ brokers: 1, dir: 'kept' }))).close()`)
    expect(found).toEqual([['kept', 'logs', 'server.properties'], []])
  },
)

/** Opens a directory outside the program's folder in three ways, and closes it after a deploy. */
function deployUnder(opening: string): void {
  runAndLeave(`
    const { rmSync, statSync, symlinkSync } = await import('node:fs')
    const home = process.cwd()
    symlinkSync('../store', 'link')
    const opened = []
    for (const data of ['../store/a', 'link/b', home + '/link/c']) opened.push(${opening})
    rmSync(home, { recursive: true })
    for (const it of opened) {
      await it.commit?.('after')
      await it.close()
    }
    mkdirSync(home)
    for (const name of 'abc') statSync(home + '/../store/' + name + '/.kafka_cleanshutdown')`)
}

test("a log outlives a deploy that removes the program's folder", () => {
  expect(() =>
    deployUnder("await (await load('libraries/embedded-log')).openLog(data)"),
  ).not.toThrow()
})

test("a node outlives a deploy that removes the program's folder", { tags: 'long' }, () => {
  expect(() =>
    deployUnder("await (await load('app/node/embedded')).startNode({ data })"),
  ).not.toThrow()
})

test.each([
  ['dist/../data/shop', 'data/shop'],
  ['dist/bin/../../data/shop', 'data/shop'],
  ['dist/../link/../data/shop', 'elsewhere/data/shop'],
])('the path %s opens although dist does not exist', async (given, real) => {
  mkdirSync(`${path}/elsewhere/target`, { recursive: true })
  symlinkSync(`${path}/elsewhere/target`, `${path}/link`)
  const syncDirectory = vi.spyOn(machineIo.disk, 'syncDirectory')
  onTestFinished(() => syncDirectory.mockRestore())
  const log = await open(`${path}/${given}`)
  await log.commit('a')
  await log.close()
  expect(syncDirectory).toHaveBeenCalledWith(`${path}/${real}`.replace(/\/shop$/, ''))
  expect(await values(await open(`${path}/${real}`))).toEqual(['a'])
})

test.each<[string, () => void]>([
  ['has no SharedArrayBuffer', () => vi.stubGlobal('SharedArrayBuffer', undefined)],
  [
    'forbids Atomics.wait',
    () => vi.stubGlobal('Atomics', { wait: () => expect.unreachable('on this thread') }),
  ],
])("a log opens after a crash in a host that %s, as Electron's renderers do", async (_, limit) => {
  const first = await open()
  await first.commit('a')
  // The stamp that a crash leaves behind makes the next opening wait for a moment.
  const stamp = readFileSync(`${path}/highwater.holder`)
  await first.close()
  writeFileSync(`${path}/highwater.holder`, stamp)
  onTestFinished(() => void vi.unstubAllGlobals())
  limit()
  expect(await values(await open())).toEqual(['a'])
})

test('LOCKED names the ways to run several instances of a program', async () => {
  await open()
  await expect(open()).rejects.toThrow(/pm2.*readOnly: true.*highwater\/log\/replicated/)
})
