/** `startNode` of `highwater/node`, and the lifecycle of a node that is not shared. */
import { inMicrotask } from '#foundation/io'
import type { EmbeddedNode, NodeOptions } from './api.ts'
import { aborted } from './errors.ts'
import type { NodeError } from './errors.ts'
import type { Serving } from './link.ts'
import { setupOf } from './options.ts'
import { joinSharedNode } from './shared/shared-node.ts'
import { startNodeThread } from './thread.ts'
import type { NodeThread } from './thread.ts'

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
  const report = (error: NodeError): void => inMicrotask(() => onError(error))
  if (options.shared) return joinSharedNode({ setup, onLog, onError: report }, signal)
  const thread = startNodeThread(setup, { onLog, onDegraded: report })
  const { at } = await untilServing(thread, signal)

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
  return { ...at, isHost: true, close, [Symbol.asyncDispose]: close }
}

function raise(error: NodeError): never {
  throw error
}

async function untilServing(thread: NodeThread, signal?: AbortSignal): Promise<Serving> {
  signal?.addEventListener('abort', thread.stop)
  const serving = await Promise.race([thread.serving, thread.ended.then(() => null)])
  signal?.removeEventListener('abort', thread.stop)
  if (serving !== null && !signal?.aborted) return serving
  throw (await thread.ended) ?? aborted(signal)
}
