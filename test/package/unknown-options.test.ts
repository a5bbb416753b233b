/**
 * Each call of each library refuses an option that it does not know. The calls come from the
 * generated reference, so a new one is tried too, or fails here until it has a target.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import * as embedded from '#libraries/embedded-log'
import * as backups from '#libraries/log-backup'
import * as queues from '#libraries/queue/package'
import * as replicated from '#libraries/replicated-log/package'
import * as nodes from '#app/node/embedded'
import * as testing from '#app/testing'
import { projectRoot, temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

/** By the name of a type or a function: the objects that have its calls. */
type Targets = Record<string, object[]>
/** By the name of a call: its arguments, of which `TYPO` or a spread of it is the options. */
type Arguments = Record<string, unknown[]>

const TYPO = { typo: 1 }
const RULES = { initial: () => ({}), apply() {} }
const STORE = { tables: ['rows'], outboxes: { mails: { handle() {} } } }
const LOG_ARGUMENTS: Arguments = {
  commit: ['a', TYPO],
  commitAll: [['a'], TYPO],
  read: [0, TYPO],
  iterate: [0, TYPO],
  tail: [0, TYPO],
  truncateBefore: [0, TYPO],
  saveSnapshot: [{ offset: 0, data: Buffer.of() }, TYPO],
  waitFor: [() => true, TYPO],
  openReader: ['other', TYPO],
  transact: [() => {}, TYPO],
  subscribe: ['other', () => {}, TYPO],
  removeSubscriber: ['other', TYPO],
  list: ['rows', TYPO],
  count: ['rows', TYPO],
  clear: ['rows', TYPO],
  seek: ['orders', TYPO],
  send: ['mails', 1, TYPO],
}

/** The calls of a page that have the parameter `options`, as pairs of their heading and name. */
function callsIn(page: string): string[][] {
  const text = readFileSync(join(projectRoot, 'docs/reference', page), 'utf8')
  return text.split(/^### /m).flatMap((section) => {
    const calls = section.matchAll(/^(?:- `|function | {2})(\w+)(?:<[^(]*?>)?\(([^`]*?)\):/gm)
    return [...calls]
      .filter(([, , parameters = '']) => /\boptions\??:/.test(parameters))
      .map(([, name = '']) => [section.slice(0, section.indexOf('\n')), name])
  })
}

async function expectRefusals(calls: string[][], targets: Targets, given: Arguments) {
  expect(calls).not.toEqual([])
  const misses: string[] = []
  for (const [type = '', name = ''] of calls) {
    if (targets[type] === undefined) misses.push(`${type} has no target`)
    for (const target of targets[type] ?? []) {
      const call = async (): Promise<string> => {
        const result: unknown = await Reflect.apply(
          Reflect.get(target, name) as () => unknown,
          target,
          given[name] ?? [TYPO],
        )
        await (result as Partial<AsyncGenerator> | undefined)?.next?.()
        return 'accepted'
      }
      const outcome = await call().catch(String)
      if (!outcome.includes("no option 'typo'")) misses.push(`${type}.${name}: ${outcome}`)
    }
  }
  expect(misses).toEqual([])
}

function closedLater<T extends { close(): Promise<unknown> }>(opened: T): T {
  onTestFinished(async () => {
    await opened.close()
  })
  return opened
}

/** Each call of the result goes to the view or the transaction that `lend` gives. */
function lentBy(lend: (use: (lent: object) => void) => unknown): object {
  const get =
    (_: object, name: string) =>
    (...given: unknown[]) =>
      lend((lent) => void Reflect.apply(Reflect.get(lent, name) as () => void, lent, given))
  return new Proxy({}, { get })
}

/** @param more the calls that declare no options, and to which programs pass some all the same */
async function checkLogs(
  page: string,
  library: typeof embedded,
  at: (name: string) => string,
  common: object,
  more: string[][],
): Promise<void> {
  const [writing, reading] = [common, { ...common, readOnly: true } as const]
  const log = closedLater(await library.openLog(at('log'), writing))
  const machine = closedLater(await library.openStateMachine(at('list'), { ...RULES, ...writing }))
  const store = closedLater(await library.openStore(at('store'), { ...STORE, ...writing }))
  const readable = {
    log: closedLater(await library.openLog(at('log'), reading)),
    machine: closedLater(await library.openStateMachine(at('list'), { ...RULES, ...reading })),
    store: closedLater(await library.openStore(at('store'), { tables: ['rows'], ...reading })),
  }
  const transaction = lentBy((use) => store.transact(use))
  const targets: Targets = {
    openLog: [library],
    openStateMachine: [library],
    checkStateMachine: [library],
    openStore: [library],
    Log: [log],
    ReadOnlyLog: [readable.log],
    AnyStateMachine: [machine],
    ReadableStateMachine: [machine, readable.machine],
    ReadOnlyHistory: [readable.machine],
    ChangeReader: [await machine.openReader('changes')],
    ResultReader: [await machine.openReader('results', { results: true })],
    AnyStore: [store],
    Store: [store],
    ReadableStore: [store],
    ReadOnlyStore: [readable.store],
    TableReader: [lentBy((use) => store.read(use)), transaction],
    Transaction: [transaction],
  }
  const options = { ...common, ...TYPO }
  await expectRefusals([...callsIn(page), ...more, ['ReadOnlyStore', 'sync']], targets, {
    ...LOG_ARGUMENTS,
    append: ['a', TYPO],
    appendAll: [['a'], TYPO],
    openLog: [at('new'), options],
    openStateMachine: [at('new'), { ...RULES, ...options }],
    checkStateMachine: [at('list'), { ...RULES, ...options }],
    openStore: [at('new'), { ...STORE, ...options }],
  })
}

test('each call of the embedded log refuses an unknown option', async () => {
  const root = temporaryFolder('options')
  // The replicated log's calls of these names take a signal, or `ifEnd`.
  const more = ['append', 'appendAll', 'commit', 'commitAll', 'truncateBefore', 'erase']
    .concat('loadSnapshot')
    .map((name) => ['Log', name])
    .concat(['sync', 'loadSnapshot'].map((name) => ['ReadOnlyLog', name]))
  const tuning = { timeoutMs: 5000, unset: undefined }
  await checkLogs('log.md', embedded, (name) => join(root, name), tuning, more)
})

test('each call of the backup and the embedded node refuses an unknown option', async () => {
  const root = temporaryFolder('options')
  const log = closedLater(await embedded.openLog(join(root, 'log')))
  const store = { url: pathToFileURL(temporaryFolder('store')).href }
  for (const [options, meant] of [
    [{ encryptKey: 'secret' }, 'encryptionKey'],
    [{ s3: { kmsKey: 'secret' } }, 'kmsKeyId'],
  ] as const) {
    const starting = backups.startBackup(log, { ...store, ...(options as object) })
    await expect(starting).rejects.toThrow(`Did you mean '${meant}'?`)
  }
  const backup = await backups.startBackup(log, store)
  const calls = [...callsIn('log-backup.md'), ...callsIn('node.md')]
  const functions = Object.fromEntries(calls.map(([type]) => [type, [{ ...backups, ...nodes }]]))
  const other = closedLater(await embedded.openLog(join(root, 'other')))
  await expectRefusals(
    calls,
    { ...functions, Backup: [backup] },
    { startBackup: [other, TYPO], restoreLog: [join(root, 'restored'), TYPO] },
  )
  await backup.close()
})

test('each call of the libraries for a cluster refuses an unknown option', async () => {
  const kafka = closedLater(await startTestCluster({ brokers: 1, topics: ['orders'] }))
  const brokers = [kafka.bootstrap]
  const tuning = { brokers, segmentBytes: 4096, unset: undefined }
  await checkLogs('log-replicated.md', replicated as never, (name) => name, tuning, [])

  const queue = closedLater(await queues.openQueue('jobs', { brokers }))
  await expectRefusals(
    callsIn('queue.md'),
    { openQueue: [queues], deleteQueue: [queues], Queue: [queue] },
    {
      openQueue: ['jobs', { brokers, ...TYPO }],
      deleteQueue: ['jobs', { brokers, ...TYPO }],
      add: [1, TYPO],
      addIfAbsent: [1, { id: 'a', ...TYPO }],
      result: ['a', TYPO],
      work: [() => {}, TYPO],
    },
  )

  const targets: Targets = {
    startCluster: [testing],
    simulate: [testing],
    TestCluster: [kafka],
    Group: [kafka.group('group')],
    NodeDisk: [kafka.broker(1).disk],
    Topic: [kafka.topic('orders')],
  }
  await expectRefusals(callsIn('testing.md'), targets, {
    simulate: [TYPO, () => {}],
    moveLeader: ['orders', TYPO],
    seed: [['a'], TYPO],
    has: [1, TYPO],
    waitFor: [() => true, TYPO],
  })
})

test('a call refuses what is no plain object in the place of its options', async () => {
  const log = closedLater(await embedded.openLog(temporaryFolder('options')))
  for (const options of [null, 5, ['a'], AbortSignal.abort(), Promise.resolve({})])
    await expect(log.read(0, options as never)).rejects.toThrow('must be an object')
})
