/** Builds and downloads that test files share, although they run side by side in several processes. */
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { lockFile } from '../../src/foundation/io/node/disk/lock.ts'
import { testSignal } from './current-test.ts'
import { projectRoot, temporaryFolder } from './processes.ts'

/** It gets the path of a folder that does not exist yet. */
type Fill = (folder: string) => Promise<unknown>

export const cache = join(projectRoot, '.cache')

/** A folder in `.cache`, which is filled once for each checkout. */
export function cachedFolder(name: string, fill: Fill): Promise<string> {
  return filledOnce(join(cache, name.replaceAll(/[^\w.-]+/g, '-')), fill)
}

let runRoot = process.env['TEST_RUN_FOLDER']

/** A folder that is filled once for each test run, for what is made from the sources. */
export function folderOfRun(name: string, fill: Fill): Promise<string> {
  runRoot ??= temporaryFolder('run')
  return filledOnce(join(runRoot, name), fill)
}

/** Runs `work` while nobody else works under `path`. The lock of a process ends with it. */
export async function exclusively<T>(path: string, work: () => Promise<T>): Promise<T> {
  const release = await lock(`${path}.lock`)
  try {
    // Others wait for the result, so the timeout of the test that happened to ask must not end it.
    return await testSignal.exit(work)
  } finally {
    release()
  }
}

async function filledOnce(folder: string, fill: Fill): Promise<string> {
  const mark = join(folder, 'complete')
  await exclusively(folder, async () => {
    if (existsSync(mark)) return
    rmSync(folder, { recursive: true, force: true })
    await fill(folder)
    mkdirSync(mark)
  })
  return folder
}

async function lock(path: string): Promise<() => void> {
  mkdirSync(dirname(path), { recursive: true })
  for (;;) {
    try {
      return lockFile(path)
    } catch (error) {
      if ((error as { code?: string }).code !== 'LOCKED') throw error
      await sleep(100)
    }
  }
}
