/**
 * The program's side of an embedded node, which runs in a worker thread (`worker.ts`).
 *
 * The thread is to the node what the process is under `highwater start`. A bug in background work
 * ends the thread without a clean-shutdown marker, whatever the program does with unhandled rejections.
 * When the thread ends, all its timers, sockets, locks and child threads end too. And neither event
 * loop can stall the other.
 */
import { MISSING_FILES_ADVICE, threadEntry } from '#foundation/base'
import { hasThreadEntry, startThread } from '#foundation/io/node/worker-threads'
import type { Thread } from '#foundation/io/node/worker-threads'
import type { NodeOptions } from './api.ts'
import { NodeError } from './errors.ts'
import type { Failure, NodeSide, ProgramSide, Serving, Setup } from './link.ts'

export interface NodeThread {
  readonly serving: Promise<Serving>
  /** Resolves when the thread is gone: with null if the node has stopped as it was told to. */
  readonly ended: Promise<NodeError | null>
  readonly stop: () => void
}

interface Listeners {
  readonly onLog: NodeOptions['onLog']
  readonly onDegraded: (error: NodeError) => void
}

/** Throws NodeError. */
export function startNodeThread(setup: Setup, { onLog, onDegraded }: Listeners): NodeThread {
  const serving = Promise.withResolvers<Serving>()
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
    const reason = `its files are missing. ${MISSING_FILES_ADVICE}`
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
