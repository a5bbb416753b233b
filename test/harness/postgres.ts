/** A real PostgreSQL on a free port, which lets the user `postgres` in without a password. */
import { chownSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { Child, freePorts, run, runOk, temporaryFolder } from './processes.ts'

/** The package of conda-forge. */
export const POSTGRES = 'postgresql=18.6'

/** The user and the group `nobody`. */
const NOBODY = 65_534
const START_MS_MAX = 60_000

export interface Postgres {
  readonly port: number
  readonly child: Child
  /** Also deletes its data. */
  readonly stop: () => Promise<void>
}

/** PostgreSQL refuses to run as root. Returns a command that runs it as the owner of `data`. */
async function withoutRoot(programs: string, data: string): Promise<string[]> {
  if (process.getuid?.() !== 0) return ['env']
  const user = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups']
  const { code } = await run('setpriv', [...user, 'test', '-x', programs, '-a', '-e', data])
  // Only root can enter its home, or a test run's folder. A user namespace gives root another id.
  if (code !== 0) return ['unshare', '--user', `--map-user=${NOBODY}`]
  chownSync(data, NOBODY, NOBODY)
  return ['setpriv', ...user]
}

/** @param programs the folder with `initdb` and `postgres` */
export async function startPostgres(programs: string): Promise<Postgres> {
  const [port = 0] = await freePorts(1)
  const cwd = temporaryFolder('postgres')
  const [launcher = '', ...user] = await withoutRoot(programs, cwd)
  const command = (name: string): string[] => [...user, join(programs, name), '-D', cwd]
  const layout = ['--username=postgres', '--auth=trust', '--encoding=UTF8', '--locale=C']
  await runOk(launcher, [...command('initdb'), ...layout], { cwd })
  const settings = {
    listen_addresses: '127.0.0.1',
    port,
    unix_socket_directories: '',
    fsync: 'on',
    synchronous_commit: 'on',
  }
  const args = Object.entries(settings).map(([key, value]) => `--${key}=${value}`)
  const child = new Child(launcher, [...command('postgres'), ...args], { cwd })
  await child.waitForOutput(/ready to accept connections/, START_MS_MAX)
  return {
    port,
    child,
    async stop() {
      await child.stop()
      rmSync(cwd, { recursive: true })
    },
  }
}
