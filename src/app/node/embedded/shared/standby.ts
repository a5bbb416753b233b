/**
 * Tracks which process (the host) runs the node of a shared directory, and starts the node in this
 * process when no host is left. The other processes are guests.
 *
 * Only the log dir's own lock decides which node runs, and the node takes that lock itself. The
 * host lock just keeps all guests from starting a thread at once. Guests poll, because the kernel
 * sends no notification when it releases the locks of a dead process.
 */
import manifest from '../../../../../package.json' with { type: 'json' }
import {
  DiskError,
  fileIdOf,
  isFileLocked,
  withProcessKeptAlive,
  nodeClock,
  nodeDisk,
  sleep,
  thisProcess,
} from '#foundation/io'
import {
  describeOwner,
  HOST_LOCK,
  readAddressFile,
  readRunningNode,
} from '../../address-file/format.ts'
import type { Addresses, AddressFile, Ports } from '../../address-file/format.ts'
import type { LogLine } from '../api.ts'
import { NodeError } from '../errors.ts'
import type { Setup } from '../link.ts'
import { startNodeThread } from '../thread.ts'
import type { NodeThread } from '../thread.ts'
import { digestsOf } from './differences.ts'

/** A node that serves. */
export type Found = Pick<AddressFile, 'owner' | 'version' | 'settings'> & { readonly at: Addresses }

export interface StandbyOptions {
  readonly dir: string
  /** What a node would start with now. */
  readonly setup: () => Setup
  /** Is called again and again: with null while no node serves. */
  readonly onFound: (node: Found | null) => void
  readonly onDegraded: (error: NodeError) => void
  readonly onLog: (line: LogLine) => void
}

const POLL_MS = 100
/** How long a start waits for a holder of the directory that tells no address. A deploy ends it sooner. */
const PATIENCE_MS = 30_000
/** A shorter wait is usual, while one host stops or another starts. */
const QUIET_MS = 2_000
/** Repeats `LOCK` of the module `log`, which a guest must not load. */
const LOG_DIR_LOCK = '.lock'

const IN_CONTAINER = 'another process has it in another container or network namespace'
const HOST_STARTS =
  'another process is starting its node, and has told no address yet. It may wait for the machines of cluster.join'
const NOT_SERVING = 'its node is starting or stopping in another process, which may be suspended'
const NOT_SHARED = 'another process has it and has told no address. It may be Apache Kafka'

export class Standby {
  /** Resolves when nothing of it is alive: with null after {@link stop}, if all went well. */
  readonly ended: Promise<NodeError | null>
  isHost = false
  /** Why the last look found no node and started none. */
  waitsFor: string | null = null
  readonly #options: StandbyOptions
  readonly #networkNamespace = thisProcess().networkNamespace
  /** Of the last node that served. Null until one has. */
  #ports: Ports | null = null
  #thread: NodeThread | null = null
  #waiting: { readonly sinceMs: number; isLogged: boolean } | null = null
  #isStopped = false

  constructor(options: StandbyOptions) {
    this.#options = options
    this.ended = withProcessKeptAlive(() => this.#run()).then(
      () => null,
      (error: unknown) =>
        error instanceof NodeError
          ? error
          : new NodeError('FAILED', `Cannot share ${options.dir}: ${String(error)}`, error),
    )
  }

  stop(): void {
    this.#isStopped = true
    this.#thread?.stop()
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        await this.#look()
      } catch (error) {
        // The program may be out of file descriptors only for a moment.
        if (!(error instanceof DiskError) || error.code !== 'TOO_MANY_FILES') throw error
      }
      if (!this.#isStopped) await sleep(nodeClock, POLL_MS)
    }
  }

  async #look(): Promise<void> {
    const { dir, onFound } = this.#options
    this.waitsFor = null
    const running = readRunningNode(dir)
    const isReachable = running?.owner.networkNamespace === this.#networkNamespace
    if (running !== null && isReachable) {
      if (running.at === null) this.#wait(`${NOT_SERVING} (${describeOwner(running)})`, Infinity)
      else [this.#waiting, this.#ports] = [null, running.ports]
      return onFound(running.at && { ...running, at: running.at })
    }
    onFound(null)
    const unlock = running === null ? tryLock(`${dir}/${HOST_LOCK}`) : null
    try {
      if (running !== null) this.#wait(`${IN_CONTAINER} (${describeOwner(running)})`, PATIENCE_MS)
      else if (unlock === null) this.#wait(HOST_STARTS, Infinity)
      else if (isFileLocked(`${dir}/${LOG_DIR_LOCK}`)) this.#wait(NOT_SHARED, PATIENCE_MS)
      else await this.#host()
    } finally {
      unlock?.()
    }
  }

  /** Gives up only a start. A guest's clients may well be served, as by a host with a full disk. */
  #wait(holder: string, patienceMs: number): void {
    const { dir } = this.#options
    this.waitsFor = holder
    const nowMs = nodeClock.monotonicMs()
    const waiting = (this.#waiting ??= { sinceMs: nowMs, isLogged: false })
    if (this.#ports === null && nowMs - waiting.sinceMs >= patienceMs) {
      throw new NodeError('LOCKED', `Cannot use log dir ${dir}: ${holder}`)
    }
    if (waiting.isLogged || nowMs - waiting.sinceMs < QUIET_MS) return
    waiting.isLogged = true
    this.#log('warn', 'node.shared.waiting', `Waiting for ${dir}: ${holder}`)
  }

  /** Resolves when the node has stopped as it was told to, or if somebody else was faster. */
  async #host(): Promise<void> {
    const { dir, onLog, onFound, onDegraded } = this.#options
    const setup = this.#options.setup()
    const settings = await digestsOf(setup)
    if (this.#isStopped) return
    const sharing = { settings, ports: { ...this.#ports, ...storedPorts(dir) } }
    const thread = (this.#thread = startNodeThread(
      // A later call may want the log.
      { ...setup, sharing, wantsLog: true },
      { onLog, onDegraded },
    ))
    const serving = await Promise.race([thread.serving, thread.ended.then(() => null)])
    if (serving !== null) {
      this.#log('info', 'node.shared.hosting', `This process now runs the node of ${dir}`)
      this.isHost = true
      onFound({ owner: thisProcess(), version: manifest.version, settings, at: serving.at })
    }
    const error = await thread.ended
    this.#thread = null
    this.isHost = false
    if (error !== null && error.code !== 'LOCKED') throw error
  }

  #log(level: LogLine['level'], event: string, message: string): void {
    this.#options.onLog({ level, event, message, fields: {} })
  }
}

/** Null if somebody else has it. */
function tryLock(path: string): (() => void) | null {
  try {
    return nodeDisk.lock(path)
  } catch (error) {
    if (error instanceof DiskError && error.code === 'LOCKED') return null
    throw error
  }
}

/** A copy of the directory must not take the ports of the original, whose clients would go to it. */
function storedPorts(dir: string): Ports {
  const file = readAddressFile(dir)
  return file?.settings && file.directory === fileIdOf(dir) ? file.ports : {}
}
