/** Finds the processes that a test run has left behind. They carry its folder in their environment. */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

/** A program of the system. */
const UNMOUNT = 'umount'

/** A process that has just got its signal needs a moment. */
const LOOKS_MAX = 50

/** Gives them time to end by themselves. Returns the command lines of those that it had to kill. */
export async function endLeftBehind(runFolder: string): Promise<string[]> {
  for (let looks = 0; looks < LOOKS_MAX; looks++) {
    // No further look: it could meet a brief command with which the last worker unmounts its disks.
    if (find(runFolder).length === 0) return []
    await sleep(100)
  }
  return killLeftBehind(runFolder)
}

export function killLeftBehind(runFolder: string): string[] {
  return find(runFolder).map((pid) => {
    const command = read(pid, 'cmdline').replaceAll('\0', ' ')
    unlessGone(() => process.kill(Number(pid), 'SIGKILL'))
    return command
  })
}

/** Our own children are vitest's workers, which it ends itself. Only Linux shows environments. */
function find(runFolder: string): string[] {
  if (!existsSync('/proc/self/environ')) return []
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => read(pid, 'environ').split('\0').includes(`TEST_RUN_FOLDER=${runFolder}`))
    .filter((pid) => !read(pid, 'status').includes(`\nPPid:\t${process.pid}\n`))
}

function read(pid: string, file: string): string {
  return unlessGone(() => readFileSync(`/proc/${pid}/${file}`, 'utf8')) ?? ''
}

/** The process may have ended meanwhile, or belong to another user. */
function unlessGone<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(code)) return undefined
    throw error
  }
}

/** On a busy machine, vitest kills a worker before it has unmounted all its disks. */
export function unmountLeftBehind(root: string): void {
  if (process.platform !== 'linux') return
  const mounts = readFileSync('/proc/self/mounts', 'utf8').split('\n')
  for (const [, folder = ''] of mounts.map((line) => line.split(' '))) {
    if (folder.startsWith(`${root}/`)) spawnSync(UNMOUNT, ['--lazy', folder])
  }
}
