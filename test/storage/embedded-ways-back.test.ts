/**
 * Takes the steps of docs/operations/troubleshooting.md for an embedded log, on real files.
 *
 * @module-tag ci
 */
import { globSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { machineIo, openStateMachine } from '#libraries/embedded-log'
import { restoreLog, startBackup } from '#libraries/log-backup'
import { FaultyDisk } from '../../src/storage/log/logs.fixture.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import { expectRefusal } from '../replicated-log/versions-suite.fixture.ts'

const open = (path: string, options = {}) =>
  openStateMachine(path, { ...LIST, onEvent() {}, ...options })

/** A closed machine with two snapshots, one change after them, a reader, and a backup. */
async function prepare() {
  const path = join(temporaryFolder('ways-back'), 'log')
  const url = pathToFileURL(temporaryFolder('store')).href
  await using list = await open(path)
  for (const item of ['a', 'b']) await list.commit(item).then(() => list.snapshot())
  await list.commit('c')
  await list.openReader('mail')
  await (await startBackup(list.log, { url })).close()
  return { path, url }
}

async function expectWhole(path: string): Promise<void> {
  await using list = await open(path)
  await list.commit('d')
  expect(list.state.items).toEqual(['a', 'b', 'c', 'd'])
}

test.for(['snapshot-*', 'log-0/*.log'])(
  'a machine is restored from its backup after damage in %s',
  async (pattern) => {
    const { path, url } = await prepare()
    for (const file of globSync(join(path, pattern))) {
      const bytes = readFileSync(file)
      writeFileSync(file, bytes.fill('?', Math.max(0, bytes.length - 4)))
    }
    await expectRefusal(open(path), 'CORRUPT', /no valid snapshot|restore a backup/)
    renameSync(path, `${path}.damaged`)
    await restoreLog(path, { url })
    await expectWhole(path)
  },
)

test.for([
  ['readers', 'CORRUPT'],
  ['highwater.move', 'UNREADABLE'],
] as const)('a machine opens again without its damaged file %s', async ([file, code]) => {
  const { path } = await prepare()
  writeFileSync(join(path, file), 'damaged')
  await expectRefusal(open(path), code, /it is damaged.*remove it/i)
  rmSync(join(path, file))
  await expectWhole(path)
})

test('a machine opens again after a record was appended to its log directly', async () => {
  const { path } = await prepare()
  const list = await open(path)
  await list.log.commit('no JSON')
  await expectRefusal(list.commit('kept'), 'FAILED', /Only the state machine may change its log/)
  await list.close()
  await expectRefusal(open(path), 'FAILED', /skip: \[3\]/)
  await using again = await open(path, { skip: [3] })
  expect(again.state.items).toEqual(['a', 'b', 'c', 'kept'])
})

test.for([
  ['TOO_MANY_FILES', 'TOO_MANY_FILES'],
  ['SNAPSHOT_FAILED', 'IO'],
] as const)('a call is repeated after %s', async ([code, fault]) => {
  const { path } = await prepare()
  const faults = new FaultyDisk()
  const list = await open(path, { io: { ...machineIo, disk: faults.disk } })
  faults.fault = (_, file) => (file.includes('snapshot-') ? fault : null)
  await expectRefusal(list.snapshot(), code, /snapshot/)
  faults.fault = () => null
  await list.snapshot()
  await list.close()
  await expectWhole(path)
})
