import type { Clock } from './clock.ts'
import type { Disk } from './disk.ts'
import type { Entropy } from './entropy.ts'
import type { FetchText } from './fetch.ts'
import type { JobPool, JobProgram } from './jobs.ts'
import type { ListenOptions, Network } from './network.ts'
import type { HttpHandler, HttpServer } from './node/network/http.ts'
import type { OpenObjectStore } from './object-store.ts'
import type { PlainHandler } from './plain-http.ts'
import type { Telemetry } from './telemetry.ts'
import type { Usage } from './usage.ts'

/** The five seams: a node's only access to the outside world. */
export interface Io {
  readonly clock: Clock
  readonly disk: Disk
  readonly network: Network
  readonly entropy: Entropy
  readonly telemetry: Telemetry
  /** The process's own figures, which telemetry reports. If absent, a node has no metrics of them. */
  readonly usage?: Usage
  /** Wraps `disk` so that `dir` stays where its symbolic links lead now. Absent in the simulator. */
  readonly diskAtRealPath?: (disk: Disk, dir: string) => Disk
  /** Runs PBKDF2 on the thread pool. If absent, as in the simulator, callers compute it at once. */
  readonly pbkdf2?: (
    password: string,
    salt: Buffer,
    iterations: number,
    keyBytes: number,
    digest: string,
  ) => Promise<Buffer>
  /** Opens the store of a backup. Absent where a node can reach none. */
  readonly openObjectStore?: OpenObjectStore
  /** Opens a pool for work on bytes. If absent, all such work stays on the event loop. */
  readonly openJobPool?: (program: JobProgram) => JobPool
  /** True if work may move to a worker thread, which then takes its seams from `nodeIo`. */
  readonly hasThreads?: boolean
  /** Absent in the simulator. */
  readonly fetchText?: FetchText
  /** The process's environment variables. Absent in the simulator. */
  readonly environment?: Readonly<Record<string, string | undefined>>
  /** The container's memory limit, or the machine's memory. Absent if unknown. */
  readonly memoryBytesMax?: number
  /**
   * The clock of the stored logs, if it is not `clock`. A test cluster moves it forward by days, so
   * that records age while no session or request times out.
   */
  readonly storageClock?: Clock
  /**
   * Replaces the real HTTP server. A test cluster kills nodes without ending the process, so it
   * owns their ports. `load` returns the request handler; call it once. `release` closes the web
   * console of a killed node, which would otherwise keep running.
   */
  readonly serveHttp?: (
    address: ListenOptions,
    load: () => Promise<HttpHandler>,
    release: () => Promise<void>,
  ) => Promise<HttpServer>
  /** Replaces the real port of the schema registry, in a test cluster and in the simulator. */
  readonly servePlainHttp?: (
    address: ListenOptions,
    load: () => Promise<PlainHandler>,
  ) => Promise<HttpServer>
}
