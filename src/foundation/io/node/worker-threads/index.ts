/**
 * The one way to start a worker thread and to talk to it: `startThread` in the parent, and
 * `joinParent` in the thread's entry.
 *
 * They talk over a message channel of their own. `parentPort` is not ours alone: under
 * `node --watch` Node reports each loaded module on it, and a preloaded agent may use it too.
 */
import { existsSync } from 'node:fs'
import type { MessagePort, ResourceLimits } from 'node:worker_threads'
import { Calls } from './calls.ts'
import type { Remote } from './calls.ts'
import { withoutPreloads } from './preloads.ts'

export interface ThreadOptions {
  /** The thread gets a clone of it. */
  readonly data?: unknown
  /** What the thread may call. */
  readonly functions?: object
  /** A thread that needs more memory ends with an error, and its parent goes on. */
  readonly limits?: ResourceLimits
}

export interface Thread<Theirs> extends Remote<Theirs> {
  /** Resolves with the reason when the thread is gone, and all its messages have been handled. */
  readonly ended: Promise<Error>
  /** Ends the thread at once. */
  end(): void
}

export interface Parent<Data, Theirs> extends Remote<Theirs> {
  readonly data: Data
}

interface WorkerData {
  readonly port: MessagePort
  readonly data: unknown
}

/** False in a bundle, which lacks the file. */
export function hasThreadEntry(entry: URL): boolean {
  return existsSync(entry)
}

/**
 * Throws where the process may not start a thread.
 *
 * @param entry a module that calls {@link joinParent}
 */
export function startThread<Theirs>(entry: URL, options: ThreadOptions = {}): Thread<Theirs> {
  const { data, functions = {}, limits = {} } = options
  const { MessageChannel, Worker } = process.getBuiltinModule('node:worker_threads')
  const { port1, port2 } = new MessageChannel()
  const settings = {
    workerData: { port: port2, data } satisfies WorkerData,
    transferList: [port2],
    // Modules that were preloaded for the program, such as monitoring agents, must not run twice.
    execArgv: [],
    resourceLimits: limits,
  }
  const worker = withoutPreloads(() => new Worker(entry, settings))
  const calls = new Calls<Theirs>(port1, () => functions)
  let crash: Error | undefined
  worker.on('error', (error: unknown) => {
    const { isNativeError } = process.getBuiltinModule('node:util').types
    crash ??= error instanceof Error || isNativeError(error) ? error : new Error(String(error))
  })
  const ended = new Promise<Error>((resolve) => {
    worker.on('exit', (code) => {
      const reason = crash ?? new Error(`it ended with code ${code}`)
      resolve(reason)
      calls.close(reason)
    })
  })
  return { peer: calls.peer, notify: calls.notify, ended, end: () => void worker.terminate() }
}

/**
 * The thread's side. It stays alive until its parent ends it.
 *
 * @param open returns the functions that the parent may call
 */
export function joinParent<Data, Theirs>(open: (parent: Parent<Data, Theirs>) => object): void {
  const { isMainThread, workerData } = process.getBuiltinModule('node:worker_threads')
  if (isMainThread) throw new Error('Cannot join the parent: this is no worker thread')
  const { port, data } = workerData as WorkerData
  const { peer, notify } = new Calls<Theirs>(port, () => functions)
  const functions: object = open({ data: data as Data, peer, notify })
}
