/** The queue, the node and the test cluster refuse an unknown option, and their own tests show it. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import * as backups from '../../src/archive/embedded/index.ts'
import { openLog, openStateMachine } from '../../src/embedded/index.ts'
import { LIST, LogWorld } from '../../src/replicated/log-world.fixture.ts'
import { temporaryFolder } from '../harness/processes.ts'

/** By method: the arguments, of which the last has options that the method knows. */
type Calls = Record<string, [...unknown[], object]>

const { signal } = new AbortController()
const SNAPSHOT = { offset: 1, data: Buffer.from('{"items":[]}') }
const READS: Calls = {
  read: [0, { maxBytes: 100 }],
  iterate: [0, { maxBytes: 100, offsetEnd: 1 }],
  tail: [0, { maxBytes: 100, signal }],
}
const MACHINE_READS: Calls = { sync: [{ signal }], waitFor: [() => true, { signal }] }
const MACHINE_CALLS: Calls = {
  commit: ['a', { signal }],
  ...MACHINE_READS,
  snapshot: [{ signal }],
  upgrade: [{ signal }],
}

async function expectRefusals(target: object, calls: Calls) {
  for (const [method, given] of Object.entries(calls)) {
    const call = async (options: object) => {
      const result = await Reflect.get(target, method).call(target, ...given.slice(0, -1), options)
      await result?.next?.()
      await result?.return?.(undefined)
    }
    await expect(call({ ...(given.at(-1) as object), typo: 1 }), method).rejects.toMatchObject({
      code: 'INVALID',
      message: expect.stringContaining("no option 'typo'"),
    })
    await call({ ...(given.at(-1) as object), unset: undefined })
  }
}

test('each call of the embedded log and its backup refuses an unknown option', async () => {
  const root = temporaryFolder('options')
  const machine = await openStateMachine(join(root, 'machine'), { ...LIST })
  await expectRefusals(machine, MACHINE_CALLS)
  const report = await openStateMachine(machine.log.path, { ...LIST, readOnly: true })
  await expectRefusals(report, MACHINE_READS)
  await machine.close()

  const log = await openLog(join(root, 'log'))
  await expectRefusals(log, {
    append: ['a', {}],
    appendAll: [['a'], {}],
    commit: ['a', {}],
    commitAll: [['a'], {}],
    ...READS,
    saveSnapshot: [SNAPSHOT, { truncate: false }],
    loadSnapshot: [{}],
    truncateBefore: [0, {}],
    erase: [{}],
  })
  await expectRefusals(await openLog(log.path, { readOnly: true }), {
    ...READS,
    sync: [{}],
    loadSnapshot: [{}],
  })

  const store = { url: pathToFileURL(temporaryFolder('store')).href, intervalMs: 1000 }
  await expect(
    backups.startBackup(log, { ...store, encryptKey: 'secret' } as never),
  ).rejects.toThrow("Did you mean 'encryptionKey'?")
  await expect(
    backups.startBackup(log, { ...store, s3: { kmsKey: 'k' } as object }),
  ).rejects.toThrow("Did you mean 'kmsKeyId'?")
  const backup = await backups.startBackup(log, store)
  await expectRefusals(backup, { close: [{ timeoutMs: 30_000 }] })
  await log.close()
  const calls: Calls = {
    listArchives: [store],
    listPoints: [store],
    verifyArchive: [store],
    restoreLog: [join(root, 'restored'), store],
  }
  await expectRefusals(backups, calls)
})

test(
  'each call of the replicated log refuses an unknown option',
  LogWorld.with(1, async (world) => {
    await expectRefusals(await world.openLog(), {
      commit: ['a', { signal }],
      commitAll: [['a'], { signal }],
      sync: [{ signal }],
      ...READS,
      saveSnapshot: [SNAPSHOT, { truncate: false }],
      loadSnapshot: [{ signal }],
      truncateBefore: [0, { signal }],
    })
    await expectRefusals(await world.openList({}, world.client(), 'list'), MACHINE_CALLS)
  }),
)
