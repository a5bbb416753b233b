/**
 * The program's side of an embedded node, which runs in a worker thread (`worker.ts`).
 *
 * The thread is to the node what the process is under `highwater start`. A bug in background work
 * ends it without a clean-shutdown marker, whatever the program does with unhandled rejections.
 * Its end takes all timers, sockets, locks and further threads along. And neither event loop can
 * stall the other.
 */
import { threadEntry } from '../../base/index.ts'
import { hasThreadEntry, startThread } from '../../io/node/worker-threads/index.ts'
import type { Thread } from '../../io/node/worker-threads/index.ts'
import type { EmbeddedNode, NodeOptions } from './api.ts'
import { NodeError } from './errors.ts'
import type { Addresses, Failure, NodeSide, ProgramSide, Setup } from './link.ts'
import { setupOf } from './options.ts'

/**
 * Starts the same node as `highwater start`, and resolves when it serves clients. It keeps the
 * process alive until it is closed. It takes no settings from environment variables.
 *
 * @throws NodeError, and then nothing of the node is alive
 */
export async function startNode(options: NodeOptions = {}): Promise<EmbeddedNode> {
  const setup = setupOf(options)
  const { onLog, onError = raise, signal } = options
  if (signal?.aborted) throw aborted(signal)
  // What the program's function throws must not become a rejection that somebody swallows.
  const report = (error: NodeError): void => queueMicrotask(() => onError(error))
  const thread = startNodeThread(setup, { onLog, onDegraded: report })
  const at = await untilServing(thread, signal)

  let closing: Promise<void> | null = null
  void thread.ended.then((error) => {
    if (closing !== null) return
    closing = Promise.resolve()
    if (error !== null) report(error)
  })
  const stop = async (): Promise<void> => {
    thread.stop()
    const error = await thread.ended
    if (error !== null) throw error
  }
  const close = (): Promise<void> => (closing ??= stop())
  return { ...at, close, [Symbol.asyncDispose]: close }
}

function raise(error: NodeError): never {
  throw error
}

async function untilServing(thread: NodeThread, signal?: AbortSignal): Promise<Addresses> {
  signal?.addEventListener('abort', thread.stop)
  const at = await Promise.race([thread.serving, thread.ended.then(() => null)])
  signal?.removeEventListener('abort', thread.stop)
  if (at !== null && !signal?.aborted) return at
  throw (await thread.ended) ?? aborted(signal)
}

function aborted(signal?: AbortSignal): NodeError {
  return new NodeError('ABORTED', 'The start of the node was aborted', signal?.reason)
}

interface NodeThread {
  readonly serving: Promise<Addresses>
  /** Resolves when the thread is gone: with null if the node has stopped as it was told to. */
  readonly ended: Promise<NodeError | null>
  readonly stop: () => void
}

interface Listeners {
  readonly onLog: NodeOptions['onLog']
  readonly onDegraded: (error: NodeError) => void
}

function startNodeThread(setup: Setup, { onLog, onDegraded }: Listeners): NodeThread {
  const serving = Promise.withResolvers<Addresses>()
  let stopped: { readonly failure: Failure | null } | null = null
  const thread = openThread(setup, {
    log: (line) => onLog?.(line),
    serving: serving.resolve,
    degraded: (failure) => onDegraded(errorOf(failure)),
    stopped(failure) {
      stopped = { failure }
      thread.end()
    },
  })
  const ended = thread.ended.then((cause) =>
    stopped === null
      ? new NodeError('FAILED', `The node has crashed: ${String(cause)}`, cause)
      : stopped.failure && errorOf(stopped.failure),
  )
  return { serving: serving.promise, ended, stop: () => thread.notify.stop() }
}

function openThread(data: Setup, functions: ProgramSide): Thread<NodeSide> {
  const entry = threadEntry('node/worker')
  if (!hasThreadEntry(entry)) {
    const reason = 'a bundle lacks its files, so mark highwater as external'
    throw new NodeError('FAILED', `Cannot start a node: ${reason}`)
  }
  try {
    return startThread(entry, { data, functions })
  } catch (cause) {
    throw new NodeError('FAILED', `Cannot start the node's thread: ${String(cause)}`, cause)
  }
}

function errorOf({ code, error }: Failure): NodeError {
  return new NodeError(code, error.message, error)
}
