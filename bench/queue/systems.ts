/** Each queue with its server, which flushes before it acknowledges, and its two client processes. */
import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { installFromCondaForge, installFromNpm, required } from '../../test/harness/install.ts'
import { POSTGRES, startPostgres } from '../../test/harness/postgres.ts'
import type { Postgres } from '../../test/harness/postgres.ts'
import { Child, freePorts, runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { ownBytesOf, residentBytesOf } from '../lib/figures.ts'
import { Remote } from '../lib/remote.ts'
import { startHighwater } from '../lib/servers.ts'
import type { LIBRARIES } from './libraries.ts'
import type { Commands } from './program.ts'

export const PEER_SERVERS = [POSTGRES, 'redis-server=8.8.0']
export const PEER_LIBRARIES = ['bullmq@6.9.14', 'ioredis@6.2.0', 'pg-boss@12.45.0']

const START_MS_MAX = 60_000

interface QueueServer {
  readonly port: number
  pids(): Promise<readonly number[]>
  /** Without the kernel's page cache. */
  memoryBytes(): Promise<number>
  stop(): Promise<void>
}

export interface System {
  readonly name: string
  readonly server: QueueServer
  /** Where its library lies. */
  readonly folder: string
  readonly adder: Remote<Commands>
  readonly worker: Remote<Commands>
}

function system(
  name: string,
  library: keyof typeof LIBRARIES,
  folder: string,
  server: QueueServer,
): System {
  const args = [join(import.meta.dirname, 'program.ts'), library]
  return { name, server, folder, adder: new Remote(args), worker: new Remote(args) }
}

export async function stopSystem({ adder, worker, server }: System): Promise<void> {
  await Promise.all([adder.end(), worker.end()])
  await server.stop()
}

/** Both the node and the library are those of the built checkout. */
export async function startOurs(name: string, checkout: string): Promise<System> {
  const node = await startHighwater({ 'log.flush.before.ack': 'true' }, name, checkout)
  return system(name, 'highwater', checkout, {
    port: node.port,
    pids: async () => node.pids,
    memoryBytes: async () => residentBytesOf(node.pids),
    stop: () => node.stop(),
  })
}

/** Installs them into the cache, once. Returns the folders of the programs and of the libraries. */
export async function installQueuePeers(): Promise<{ programs: string; libraries: string }> {
  const [postgres = ''] = await required(installFromCondaForge('postgres', PEER_SERVERS))
  const libraries = join(await installFromNpm(PEER_LIBRARIES), '..', '..')
  return { programs: dirname(postgres), libraries }
}

export async function startPeers(): Promise<System[]> {
  const { programs, libraries } = await installQueuePeers()
  return [
    system('BullMQ', 'bullMq', libraries, await startRedis(programs)),
    system('pg-boss', 'pgBoss', libraries, measured(await startPostgres(programs))),
  ]
}

async function startRedis(programs: string): Promise<QueueServer> {
  const [port = 0] = await freePorts(1)
  const dir = temporaryFolder('redis')
  // The log alone keeps every job, so snapshots would only cost time.
  const settings = {
    bind: '127.0.0.1',
    port,
    dir,
    appendonly: 'yes',
    appendfsync: 'always',
    save: '',
  }
  const args = Object.entries(settings).flatMap(([key, value]) => [`--${key}`, String(value)])
  const child = new Child(join(programs, 'redis-server'), args)
  await child.waitForOutput(/Ready to accept connections/, START_MS_MAX)
  return {
    port,
    pids: async () => [child.pid],
    memoryBytes: async () => residentBytesOf([child.pid]),
    async stop() {
      await child.stop()
      rmSync(dir, { recursive: true })
    },
  }
}

function measured({ port, child, stop }: Postgres): QueueServer {
  const pids = async (): Promise<number[]> => {
    const { stdout } = await runOk('ps', ['-o', 'pid=', '--ppid', String(child.pid)])
    return [child.pid, ...stdout.trim().split(/\s+/).map(Number)]
  }
  return {
    port,
    pids,
    // Its processes share their buffers, which the sum of their resident sets would count many times.
    memoryBytes: async () => ownBytesOf(await pids()),
    stop,
  }
}
