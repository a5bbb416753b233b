/**
 * Reading files in steps. What has to look at several places of a log (search an index, walk
 * batches, recover) is written once, as a generator that asks for bytes; whoever runs it decides
 * whether the loop may wait for them.
 */
import type { BufferPool } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import type { DiskFile } from '../../io/index.ts'
import { LogError } from '../errors.ts'

/** What steps read from. */
export type ReadableFile = Pick<DiskFile, 'read' | 'readLater'>

export interface ReadStep {
  readonly file: ReadableFile
  readonly position: number
  readonly sizeBytes: number
  /** True when the bytes are surely in the page cache, so that reading them takes microseconds. */
  readonly hot: boolean
  /**
   * Memory of at least `sizeBytes` that may be read into: the bytes are needed only until the next
   * step.
   */
  readonly into?: Buffer
  /** Where the memory comes from otherwise. */
  readonly buffers?: BufferPool | undefined
}

/** Yields what it wants to read and is handed the bytes: fewer only at the end of the file. */
export type Steps<T> = Generator<ReadStep, T, Buffer>

/**
 * Runs it on the loop for as long as the bytes are hot, and off the loop from the first that are
 * not.
 */
export function run<T>(steps: Steps<T>): T | Promise<T> {
  let turn = steps.next()
  while (turn.done !== true) {
    if (!turn.value.hot) return continueLater(steps, turn)
    turn = readNow(steps, turn.value)
  }
  return turn.value
}

/** Runs all of it on the loop. */
export function runNow<T>(steps: Steps<T>): T {
  let turn = steps.next()
  while (turn.done !== true) turn = readNow(steps, turn.value)
  return turn.value
}

/** Runs it with every read off the loop. */
export function runLater<T>(steps: Steps<T>): Promise<T> {
  return continueLater(steps, steps.next())
}

async function continueLater<T>(steps: Steps<T>, start: Turn<T>): Promise<T> {
  let turn = start
  while (turn.done !== true) turn = resume(steps, await readLater(turn.value))
  return turn.value
}

/** Runs it off the loop, as fast as `mayRead` lets it: asked before each read. */
export async function runPaced<T>(
  steps: Steps<T>,
  mayRead: (sizeBytes: number) => Promise<void>,
): Promise<T> {
  let turn = steps.next()
  while (turn.done !== true) {
    await mayRead(turn.value.sizeBytes)
    turn = resume(steps, await readLater(turn.value))
  }
  return turn.value
}

type Turn<T> = IteratorResult<ReadStep, T>

function readNow<T>(steps: Steps<T>, step: ReadStep): Turn<T> {
  const target = targetOf(step)
  let count: number
  try {
    count = step.file.read(target, step.position)
  } catch (error) {
    return steps.throw(readError(error))
  }
  return steps.next(count === target.length ? target : target.subarray(0, count))
}

function targetOf({ into, buffers, sizeBytes }: ReadStep): Buffer {
  return into?.subarray(0, sizeBytes) ?? buffers?.take(sizeBytes) ?? Buffer.allocUnsafe(sizeBytes)
}

type Answer = { readonly bytes: Buffer } | { readonly error: unknown }

async function readLater(step: ReadStep): Promise<Answer> {
  const target = targetOf(step)
  try {
    const count = await step.file.readLater(target, step.position)
    return { bytes: count === target.length ? target : target.subarray(0, count) }
  } catch (error) {
    return { error: readError(error) }
  }
}

/**
 * What a device cannot read is damage to what lies there. It does not make the log dir fail:
 * nothing that was promised of writes is in doubt.
 */
function readError(error: unknown): unknown {
  if (!(error instanceof DiskError) || error.code !== 'IO') return error
  return new LogError('UNREADABLE', error.message, error)
}

function resume<T>(steps: Steps<T>, answer: Answer): Turn<T> {
  return 'bytes' in answer ? steps.next(answer.bytes) : steps.throw(answer.error)
}
