/**
 * Implements the I/O interfaces (clock, disk, network, randomness and telemetry) on Node.js. No
 * other code touches the real world.
 */
import { pbkdf2 } from 'node:crypto'
import { promisify } from 'node:util'
import type { Io } from '../io.ts'
import { absolutePath, workingDirectory } from '../anchored-disk.ts'
import { LogLimiter } from '../log-limiter.ts'
import type { OpenObjectStore } from '../object-store.ts'
import { nodeClock } from './clock.ts'
import { nodeDisk } from './disk/disk.ts'
import { readingDisk } from './disk/reading-disk.ts'
import { diskAtRealPath } from './disk/real-path.ts'
import { nodeEntropy } from './entropy.ts'
import { nodeFetchJson, nodeFetchText } from './fetch.ts'
import { ThreadPool } from './jobs/job-pool.ts'
import { memoryBytesMax } from './process/limits.ts'
import { nodeUsage } from './process/usage.ts'
import { nodeNetwork } from './network/network.ts'
import { nodeTelemetry } from './telemetry.ts'
import type { NodeTelemetryOptions } from './telemetry.ts'

export { isPrivateUrl, nodeFetchJson, nodeFetchJsonAs } from './fetch.ts'
export { withProcessKeptAlive, machineMs, nodeClock } from './clock.ts'
export { NodeDiskFile } from './disk/disk-file.ts'
export { nodeDisk } from './disk/disk.ts'
export { isFileLocked } from './disk/lock.ts'
export { createPrivateFile } from './disk/private-file.ts'
export { diskAtRealPath, realPathSoFar } from './disk/real-path.ts'
export { nodeEntropy } from './entropy.ts'
export { serveHttp, servePlainHttp } from './network/http.ts'
export type { HttpHandler, HttpServer } from './network/http.ts'
export { saveCompileCache } from './process/compile-cache.ts'
export { fileIdOf, realPathOf, thisProcess } from './process/identity.ts'
export type { ProcessIdentity } from './process/identity.ts'
export { returnMemoryWhenIdle } from './process/idle-memory.ts'
export { openFilesMax } from './process/limits.ts'
export type { NodeTelemetryOptions } from './telemetry.ts'
export { preventSystemdRestart, systemdNotifier } from './process/systemd.ts'
export { keepThreadsForOthers } from './process/threads.ts'
export { nodeUsage } from './process/usage.ts'

export interface NodeIoOptions {
  readonly telemetry?: NodeTelemetryOptions
}

export const nodeOpenObjectStore: OpenObjectStore = async (settings, onWarning) =>
  (await import('./store/open-store.ts')).openObjectStore(settings, onWarning)

export const nodePbkdf2: NonNullable<Io['pbkdf2']> = (...input) => promisify(pbkdf2)(...input)

/** What a client needs of the real seams. A bundle with only these has nothing of a node. */
export function nodeClientIo() {
  // A client may read its key stores long after the call that named them.
  const cwd = workingDirectory()
  const disk: typeof readingDisk = {
    open: (path, mode) => readingDisk.open(absolutePath(cwd, path), mode),
    stat: (path) => readingDisk.stat(absolutePath(cwd, path)),
  }
  return {
    clock: nodeClock,
    disk,
    network: nodeNetwork(() => {}),
    entropy: nodeEntropy,
    pbkdf2: nodePbkdf2,
    fetchJson: nodeFetchJson,
    fetchText: nodeFetchText,
  }
}

/** The real seams. Cheap to call: slow modules load at their first use. */
export function nodeIo(options: NodeIoOptions = {}): Io {
  const telemetry = nodeTelemetry(options.telemetry)
  const limiter = new LogLimiter(telemetry, nodeClock)
  const network = nodeNetwork((error) =>
    limiter.log('error', 'network.accept.failed', error.message, { code: error.code }),
  )
  return {
    clock: nodeClock,
    disk: nodeDisk,
    diskAtRealPath,
    network,
    entropy: nodeEntropy,
    telemetry,
    usage: nodeUsage,
    pbkdf2: nodePbkdf2,
    openObjectStore: nodeOpenObjectStore,
    openJobPool: (program) =>
      new ThreadPool(program, { clock: nodeClock, usage: nodeUsage, telemetry }),
    hasThreads: true,
    fetchText: nodeFetchText,
    environment: process.env,
    memoryBytesMax: memoryBytesMax(),
  }
}
