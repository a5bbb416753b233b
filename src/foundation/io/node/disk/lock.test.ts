/** Who holds the lock of a log dir keeps all others out, whichever way each takes it. */
import { once } from 'node:events'
import { chmodSync, chownSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { Child, temporaryFolder } from '../../../../../test/harness/processes.ts'
import { lockByAddon } from './lock-addon.ts'
import { lockBySqlite } from './lock-sqlite.ts'
import { isFileLocked, lockFile } from './lock.ts'

const isRoot = process.getuid?.() === 0
const hasFlock = process.platform === 'linux' && existsSync('/usr/bin/flock')

const byModule = (name: string, module: string): readonly string[] => [
  process.execPath,
  '--input-type=module',
  '-e',
  `import { ${name} } from ${JSON.stringify(import.meta.resolve(module))}
  try { ${name}(process.argv[1]); console.log('held') } catch (error) { console.log(error.code) }
  setInterval(() => {}, 1000)`,
]

/** Each takes the lock of its last argument, says `held` or `LOCKED`, and stays. */
const HOLDERS = {
  'the addon': byModule('lockByAddon', './lock-addon.ts'),
  'a bundle': byModule('lockBySqlite', './lock-sqlite.ts'),
  'an earlier Highwater': [
    process.execPath,
    '-e',
    `globalThis.database = new (require('node:sqlite').DatabaseSync)(process.argv[1])
    try {
      database.exec('PRAGMA journal_mode=MEMORY; PRAGMA locking_mode=EXCLUSIVE; BEGIN EXCLUSIVE')
      console.log('held')
    } catch (error) { console.log(error.message === 'database is locked' ? 'LOCKED' : error) }
    setInterval(() => {}, 1000)`,
  ],
  // What Java's FileChannel.tryLock does on Unix: fcntl's F_SETLK on the whole file.
  'Apache Kafka': [
    'python3',
    '-c',
    `import fcntl, sys, time
file = open(sys.argv[1], 'r+b')
try:
  fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB); print('held', flush=True)
except OSError: print('LOCKED', flush=True)
time.sleep(600)`,
  ],
} as const
type Holder = keyof typeof HOLDERS
const NAMES = Object.keys(HOLDERS) as Holder[]

let directory = ''
let path = ''

beforeEach(() => {
  directory = temporaryFolder('lock')
  path = join(directory, '.lock')
  writeFileSync(path, '')
})

async function start(name: Holder): Promise<Child> {
  const [command, ...args] = HOLDERS[name]
  const child = new Child(command, [...args, path])
  onTestFinished(() => child.kill('SIGKILL'))
  await child.waitForOutput(/\n/, 120_000)
  return child
}

async function answerTo(name: Holder): Promise<string> {
  const { stdout, stderr } = await start(name)
  return (stdout + stderr).trim()
}

/** Returns what releases the lock. */
function hold(lock: typeof lockByAddon): () => void {
  const release = lock(path)
  if (typeof release === 'string') throw new Error(release)
  onTestFinished(release)
  return release
}

const withCode = (code: string) => expect.objectContaining({ code }) as Error

describe.for([
  ['the addon', lockByAddon],
  ['a bundle', lockBySqlite],
] as const)('the lock of %s', ([name, lock]) => {
  test('is free again at once after kill -9', async () => {
    const child = await start(name)
    expect([child.stdout, child.stderr]).toEqual(['held\n', ''])
    expect(() => lock(path)).toThrow(withCode('LOCKED'))
    child.kill('SIGKILL')
    await child.ended
    hold(lock)
  })

  test('is held once in a process, and is free again after its release', () => {
    const release = hold(lock)
    expect(() => lock(path)).toThrow(withCode('LOCKED'))
    release()
    release()
    hold(lock)
    expect(statSync(path).size).toBe(0)
  })

  test('refuses a read lock, while read locks do not refuse each other', () => {
    const readLock = (path: string) => lock(path, false)
    const release = hold(lock)
    expect(() => readLock(path)).toThrow(withCode('LOCKED'))
    expect(isFileLocked(path)).toBe(true)
    release()
    hold(readLock)
    hold(readLock)
    expect(isFileLocked(path)).toBe(false)
    expect(() => lock(path)).toThrow(withCode('LOCKED'))
  })

  test.runIf(hasFlock)('keeps its own kind out after its process has read the file', async () => {
    hold(lock)
    readFileSync(path)
    expect(await answerTo(name)).toBe('LOCKED')
  })

  // Apache Kafka's stand-in needs python3.
  test.for(NAMES)('keeps %s out, and is kept out by it', { tags: 'ci' }, async (other) => {
    const release = hold(lock)
    // A refused attempt of the same process must not weaken the lock.
    expect(() => lock(path)).toThrow(withCode('LOCKED'))
    expect(await answerTo(other)).toBe('LOCKED')
    release()
    expect(await answerTo(other)).toBe('held')
    expect(() => lock(path)).toThrow(withCode('LOCKED'))
  })
})

describe('lockFile()', () => {
  test.for(NAMES)(
    'keeps %s out after its process has read the file',
    { tags: 'ci' },
    async (other) => {
      hold(lockFile)
      readFileSync(path)
      expect(await answerTo(other)).toBe('LOCKED')
    },
  )

  test('keeps other threads out until the thread that holds it ends', async () => {
    const source = `import(${JSON.stringify(import.meta.resolve('./lock.ts'))}).then(({ lockFile }) => {
      const { parentPort, workerData } = require('node:worker_threads')
      lockFile(workerData)
      parentPort.on('message', () => {}).postMessage('held')
    })`
    const worker = new Worker(source, { eval: true, workerData: path })
    await once(worker, 'message')
    expect(() => lockFile(path)).toThrow(withCode('LOCKED'))
    await worker.terminate()
    hold(lockFile)
  })

  test('says NOT_FOUND if the directory is missing', () => {
    expect(() => lockFile(join(directory, 'missing', '.lock'))).toThrow(withCode('NOT_FOUND'))
  })

  test('leaves a file that those can lock who may write to the directory, and no others', () => {
    const file = join(directory, 'new.lock')
    if (isRoot) {
      chownSync(directory, 1234, 5678)
      chmodSync(directory, 0o775)
      lockFile(file)()
      expect(statSync(file)).toMatchObject({ uid: 1234, gid: 5678, mode: 0o100664 })
    } else {
      chmodSync(directory, 0o500)
      onTestFinished(() => chmodSync(directory, 0o700))
      expect(() => lockFile(file)).toThrow(withCode('DENIED'))
    }
  })
})
