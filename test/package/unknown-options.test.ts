/** The queue, the node and the test cluster refuse an unknown option, and their own tests show it. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import * as backups from '../../src/archive/embedded/index.ts'
import { openLog, openStateMachine } from '../../src/embedded/index.ts'
import type { LogEvent } from '../../src/embedded/index.ts'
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

async function expectWarnings(events: LogEvent[], target: object, calls: Calls, times = 2) {
  for (const [method, given] of Object.entries(calls)) {
    const options = { ...(given.at(-1) as object), [`${method}Typo`]: 1, unset: undefined }
    for (let count = 0; count < times; count++) {
      const call = Reflect.get(target, method) as (
        ...all: unknown[]
      ) => Promise<Partial<AsyncGenerator> | void>
      const result = await call.call(target, ...given.slice(0, -1), options)
      await result?.next?.()
      await result?.return?.(undefined)
    }
    expect(events.splice(0).filter(({ level }) => level === 'warn')).toMatchObject([
      { event: 'log.option.unknown', message: expect.stringContaining(`'${method}Typo'`) },
    ])
  }
}

test('each call of the embedded log and its backup warns once of an unknown option', async () => {
  const events: LogEvent[] = []
  const onEvent = (event: LogEvent) => events.push(event)
  const root = temporaryFolder('options')
  const machine = await openStateMachine(join(root, 'machine'), { ...LIST, onEvent })
  await expectWarnings(events, machine, MACHINE_CALLS)
  const report = await openStateMachine(machine.log.path, { ...LIST, onEvent, readOnly: true })
  await expectWarnings(events, report, MACHINE_READS)
  await machine.close()

  const log = await openLog(join(root, 'log'), { onEvent })
  await expectWarnings(events, log, {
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
  await expectWarnings(events, await openLog(log.path, { readOnly: true, onEvent }), {
    ...READS,
    sync: [{}],
    loadSnapshot: [{}],
  })

  const store = { url: pathToFileURL(temporaryFolder('store')).href, onEvent, intervalMs: 1000 }
  const misspelt = { ...store, encryptionkey: 'secret', s3: { kmsKey: 'secret' } as object }
  const backup = await backups.startBackup(log, misspelt)
  expect(events.splice(0).map(({ message }) => message.split("'")[1])).toEqual([
    'encryptionkey',
    'kmsKey',
  ])
  await expectWarnings(events, backup, { close: [{ timeoutMs: 30_000 }] }, 1)
  await log.close()
  const calls: Calls = {
    listArchives: [store],
    listPoints: [store],
    verifyArchive: [store],
    restoreLog: [join(root, 'restored'), store],
  }
  await expectWarnings(events, backups, calls, 1)
})

test(
  'each call of the replicated log warns once of an unknown option',
  LogWorld.with(1, async (world) => {
    await expectWarnings(world.events, await world.openLog(), {
      commit: ['a', { signal }],
      commitAll: [['a'], { signal }],
      sync: [{ signal }],
      ...READS,
      saveSnapshot: [SNAPSHOT, { truncate: false }],
      loadSnapshot: [{ signal }],
      truncateBefore: [0, { signal }],
    })
    await expectWarnings(
      world.events,
      await world.openList({}, world.client(), 'list'),
      MACHINE_CALLS,
    )
  }),
)
