/**
 * Implements `startNode({ shared: true })`. All calls in one thread for one directory share a
 * `Standby`, and each call gets its own handle. So hot reloading adds no work. Closing the last
 * handle ends the `Standby`.
 */
import { resolve } from 'node:path'
import manifest from '../../../../../package.json' with { type: 'json' }
import { present } from '#foundation/base'
import { DiskError, inMicrotask, nodeClock, nodeDisk, realPathOf } from '#foundation/io'
import type { Telemetry } from '#foundation/io'
import { describeOwner } from '../../address-file/format.ts'
import type { Addresses } from '../../address-file/format.ts'
import { whyNotToCreate } from '../../storage/folder-names.ts'
import type { EmbeddedNode, LogLine, NodeOptions } from '../api.ts'
import { aborted, NodeError } from '../errors.ts'
import type { Setup } from '../link.ts'
import { invalid } from '../options.ts'
import { startNodeThread } from '../thread.ts'
import { differences } from './differences.ts'
import { Standby } from './standby.ts'
import type { Found } from './standby.ts'

/** One call of `startNode`. */
export interface Call {
  readonly setup: Setup
  readonly onLog: NodeOptions['onLog']
  readonly onError: (error: NodeError) => void
}

/**
 * Other copies of this module find the nodes on `globalThis`. Those of another version share the
 * directory as another process does, so the class may change.
 */
const NODES: unique symbol = Symbol.for(`highwater.sharedNodes.${manifest.version}`)

/** A call that waits this long says why, also to a program that reads no log. */
const SILENCE_MS = 10_000

/** Rejects with NodeError. */
export function joinSharedNode(call: Call, signal?: AbortSignal): Promise<EmbeddedNode> {
  const setup = withAbsolutePaths(call.setup)
  const dir = openDirectory(setup)
  const nodes = ((globalThis as { [NODES]?: Map<string, SharedNode> })[NODES] ??= new Map())
  const node = nodes.getOrInsertComputed(dir, () => new SharedNode(dir, () => nodes.delete(dir)))
  return node.join({ ...call, setup }, signal)
}

class SharedNode {
  readonly #dir: string
  /** Calls that still wait in {@link join}. */
  readonly #joining = new Set<Call>()
  /** Calls that have a handle and have not closed it, oldest first. */
  readonly #joined = new Set<Call>()
  #standby: Standby | null = null
  /** Null once it has been called. */
  #unregister: (() => void) | null
  /** The last addresses that were known. */
  #at: Addresses = { addresses: [], httpUrl: null, schemaRegistryUrl: null }
  /** Null while no node serves. */
  #found: Found | null = null
  #nextFound = Promise.withResolvers<Found>()

  constructor(dir: string, unregister: () => void) {
    this.#dir = dir
    this.#unregister = unregister
  }

  async join(call: Call, signal?: AbortSignal): Promise<EmbeddedNode> {
    this.#joining.add(call)
    const standby = (this.#standby ??= this.#startStandby())
    const abort = Promise.withResolvers<NodeError>()
    const onAbort = (): void => abort.resolve(aborted(signal))
    signal?.addEventListener('abort', onAbort)
    const silence = nodeClock.after(SILENCE_MS, () => {
      if (call.onLog !== undefined || standby.waitsFor === null) return
      const message = `Waiting for ${this.#dir}: ${standby.waitsFor}`
      logOrWarn(undefined).log('warn', 'node.shared.waiting', message)
    })
    try {
      const error = await Promise.race([abort.promise, standby.ended, this.#admit(call)])
      if (error !== undefined) throw error ?? aborted(signal)
    } catch (error) {
      await this.#leave(call, standby)
      throw error
    } finally {
      silence.cancel()
      signal?.removeEventListener('abort', onAbort)
    }
    this.#joining.delete(call)
    this.#joined.add(call)
    return this.#handleOf(call, standby)
  }

  /**
   * Waits for a node. One with other settings is accepted with a warning, because a deploy brings
   * them while the old process still runs, and stops that one whatever happens to this one.
   */
  async #admit({ setup, onLog }: Call): Promise<undefined> {
    const found = this.#found ?? (await this.#nextFound.promise)
    const names = await differences(setup, found)
    if (names.length === 0) return
    // A mistake must show now, and not at the takeover.
    const quiet = { onLog: undefined, onDegraded: () => {} }
    const error = await startNodeThread({ ...setup, isCheckOnly: true }, quiet).ended
    if (error !== null) throw error
    const how = found.settings === null ? 'may differ' : 'differs'
    const message = `The running node of ${this.#dir} (${describeOwner(found)}) ${how} in ${names.join(', ')}. Yours take effect when this process next starts the node`
    logOrWarn(onLog).log('warn', 'node.shared.differs', message)
  }

  #startStandby(): Standby {
    const standby = new Standby({
      dir: this.#dir,
      // After a hot reload the newest call counts. One that still waits may have a mistake.
      setup: () =>
        present([...this.#joined].at(-1) ?? [...this.#joining][0], 'A standby has a call').setup,
      onFound: (found) => this.#onFound(found),
      onDegraded: (error) => this.#report(error, [...this.#joining, ...this.#joined]),
      onLog: (line) => this.#log(line),
    })
    void standby.ended.then((error) => {
      this.#close()
      if (error !== null) this.#report(error)
      this.#joined.clear()
    })
    return standby
  }

  #onFound(found: Found | null): void {
    const wasMissing = this.#found === null
    this.#found = found
    if (found === null) return
    if (wasMissing) {
      this.#nextFound.resolve(found)
      this.#nextFound = Promise.withResolvers()
    }
    const before = this.#at
    this.#at = found.at
    const [old, now] = [clientAddresses(before), clientAddresses(found.at)]
    if (old.every((address) => now.includes(address))) return
    const message = `The node of ${this.#dir} has moved from ${old.join(' and ')} to ${now.join(' and ')}, because a port was taken or a setting has changed. Make its clients again`
    this.#report(new NodeError('ADDRESS_CHANGED', message))
  }

  #handleOf(call: Call, standby: Standby): EmbeddedNode {
    const at = (): Addresses => this.#at
    const isOpen = (): boolean => this.#joined.has(call)
    let closing: Promise<void> | null = null
    const leave = async (): Promise<void> => {
      const error = isOpen() ? await this.#leave(call, standby) : null
      if (error !== null) throw error
    }
    const close = (): Promise<void> => (closing ??= leave())
    return {
      get addresses() {
        return [...at().addresses]
      },
      get httpUrl() {
        return at().httpUrl
      },
      get schemaRegistryUrl() {
        return at().schemaRegistryUrl
      },
      get isHost() {
        return standby.isHost && isOpen()
      },
      close,
      [Symbol.asyncDispose]: close,
    }
  }

  async #leave(call: Call, standby: Standby): Promise<NodeError | null> {
    this.#joining.delete(call)
    this.#joined.delete(call)
    if (this.#joining.size + this.#joined.size > 0) return null
    this.#close()
    standby.stop()
    return standby.ended
  }

  /** A later call gets a new object, which waits for this one's locks. */
  #close(): void {
    this.#unregister?.()
    this.#unregister = null
  }

  #report(error: NodeError, calls: Iterable<Call> = this.#joined): void {
    for (const { onError } of calls) onError(error)
  }

  /** What the program's function throws must not end the standby. */
  #log(line: LogLine): void {
    for (const { onLog } of [...this.#joining, ...this.#joined]) {
      if (onLog !== undefined) inMicrotask(() => onLog(line))
    }
  }
}

/** Without `onLog` a node prints nothing, but this must not go unseen. */
function logOrWarn(onLog: Call['onLog']): Pick<Telemetry, 'log'> {
  return {
    log(level, event, message) {
      if (onLog !== undefined) onLog({ level, event, message, fields: {} })
      else process.emitWarning(message, { type: 'HighwaterWarning', code: event })
    },
  }
}

function clientAddresses({ addresses, schemaRegistryUrl }: Addresses): string[] {
  return schemaRegistryUrl === null ? addresses : [...addresses, schemaRegistryUrl]
}

/** The working directory may have changed by the time of a takeover. */
function withAbsolutePaths(setup: Setup): Setup {
  const { data, config } = setup
  return { ...setup, data: data && resolve(data.trim()), config: config && resolve(config) }
}

/** Creates the first log dir, where the processes meet. A guest has no parser for the config file. */
function openDirectory({ data, config, settings }: Setup): string {
  const first = (key: string): string | undefined =>
    settings
      .find((text) => text.startsWith(`${key}=`))
      ?.slice(key.length + 1)
      .split(',')[0]
  const named = first('log.dirs') ?? data
  if (named === undefined && config !== undefined) {
    throw invalid(
      "with shared and config alone: name its directory with data, or 'log.dirs' in settings",
    )
  }
  const dir = resolve((named ?? first('log.dir') ?? './data').trim())
  try {
    const refusal = whyNotToCreate(nodeDisk, dir)
    if (refusal !== null) throw new NodeError('INVALID_CONFIG', refusal)
    nodeDisk.makeDirectory(dir)
    return realPathOf(dir)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    throw new NodeError('FAILED', error.message, error)
  }
}
