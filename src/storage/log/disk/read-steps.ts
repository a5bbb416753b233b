/**
 * Lets the same code read files either synchronously or in the thread pool. Code that needs a
 * sequence of reads (an index search, a scan over batches, recovery) is a generator that yields
 * read requests ("steps"). The caller chooses a `runReads…` function, which performs the reads.
 */
import type { BufferPool, Semaphore } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { DiskFile } from '#foundation/io'
import { LogError } from '../errors.ts'

/** A file that a {@link ReadStep} can read. */
export type ReadableFile = Pick<DiskFile, 'read' | 'readAsync'>

export interface ReadStep {
  readonly file: ReadableFile
  readonly position: number
  readonly sizeBytes: number
  /** True when the bytes are surely in the page cache, so that reading them takes microseconds. */
  readonly inPageCache: boolean
  /**
   * A buffer of at least `sizeBytes` to read into. Pass one if the bytes are needed only until the
   * next step.
   */
  readonly into?: Buffer
  /** The pool that supplies the buffer if `into` is absent. */
  readonly buffers?: BufferPool | undefined
  /** An asynchronous read first acquires a permit from this semaphore. */
  readonly permits?: Semaphore | undefined
}

/**
 * A generator that yields read requests and receives their bytes. A read is short only at the end
 * of the file.
 *
 * Many such generators take a boolean parameter that they pass on as {@link ReadStep.inPageCache}.
 * If it is true, the reads may be done on the event loop. False sends them to the thread pool.
 */
export type ReadSteps<T> = Generator<ReadStep, T, Buffer>

/**
 * Reads synchronously as long as the steps are `inPageCache`. From the first step that is not, it
 * does all remaining reads asynchronously and returns a promise.
 *
 * @param maybeRestart is called after each asynchronous read, and returns null to continue. If it
 *   returns a result, the generator is abandoned, and that result is returned instead.
 */
export function runReads<T>(steps: ReadSteps<T>, maybeRestart?: MaybeRestart<T>): T | Promise<T> {
  let current = steps.next()
  while (current.done !== true) {
    if (!current.value.inPageCache) return continueAsync(steps, current, maybeRestart)
    current = readSync(steps, current.value)
  }
  return current.value
}

/** A step that reads nothing, and waits for reads that run elsewhere. It throws their error. */
export function* waitForReads(reads: Promise<unknown>): ReadSteps<void> {
  const file = { read: () => 0, readAsync: () => reads.then(() => 0) }
  yield { file, position: 0, sizeBytes: 0, inPageCache: false }
}

type MaybeRestart<T> = () => T | Promise<T> | null

/** Does all reads on the event loop, even those that must wait for the disk. */
export function runReadsSync<T>(steps: ReadSteps<T>): T {
  let current = steps.next()
  while (current.done !== true) current = readSync(steps, current.value)
  return current.value
}

/** Does all reads off the event loop. */
export function runReadsAsync<T>(steps: ReadSteps<T>): Promise<T> {
  return continueAsync(steps, steps.next())
}

/**
 * Uses callbacks instead of `await`, so that a step allocates no promise besides those of the file
 * read itself.
 */
function continueAsync<T>(
  steps: ReadSteps<T>,
  start: StepResult<T>,
  maybeRestart?: MaybeRestart<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const advance = (current: StepResult<T>): void =>
      current.done === true ? resolve(current.value) : readAsync(current.value, onRead)
    const onRead = (outcome: ReadOutcome): void => {
      try {
        const restartResult = maybeRestart?.() ?? null
        if (restartResult === null) advance(resume(steps, outcome))
        else resolve(restartResult)
      } catch (error) {
        reject(error)
      }
    }
    advance(start)
  })
}

/** Like {@link runReadsAsync}, but awaits `throttle` before each read. */
export async function runReadsThrottled<T>(
  steps: ReadSteps<T>,
  throttle: (sizeBytes: number) => Promise<void>,
): Promise<T> {
  let current = steps.next()
  while (current.done !== true) {
    const step = current.value
    await throttle(step.sizeBytes)
    current = resume(steps, await new Promise<ReadOutcome>((resolve) => readAsync(step, resolve)))
  }
  return current.value
}

/**
 * Runs the generator that `createSteps` returns. If the log is truncated during one of its reads,
 * abandons it and starts a new generator: the positions and index entries found so far may be
 * stale.
 */
export function* restartOnTruncation<T>(
  { offsets }: { readonly offsets: { readonly truncationCount: number } },
  createSteps: () => ReadSteps<T>,
): ReadSteps<T> {
  let { truncationCount } = offsets
  let steps = createSteps()
  let current = steps.next()
  while (current.done !== true) {
    let outcome: ReadOutcome
    try {
      outcome = { bytes: yield current.value }
    } catch (error) {
      outcome = { error }
    }
    if (offsets.truncationCount === truncationCount) {
      current = resume(steps, outcome)
    } else {
      truncationCount = offsets.truncationCount
      steps = createSteps()
      current = steps.next()
    }
  }
  return current.value
}

type StepResult<T> = IteratorResult<ReadStep, T>

function readSync<T>(steps: ReadSteps<T>, step: ReadStep): StepResult<T> {
  const target = targetBufferOf(step)
  let count: number
  try {
    count = step.file.read(target, step.position)
  } catch (error) {
    return steps.throw(readError(error))
  }
  return steps.next(count === target.length ? target : target.subarray(0, count))
}

function targetBufferOf({ into, buffers, sizeBytes }: ReadStep): Buffer {
  return into?.subarray(0, sizeBytes) ?? buffers?.take(sizeBytes) ?? Buffer.allocUnsafe(sizeBytes)
}

type ReadOutcome = { readonly bytes: Buffer } | { readonly error: unknown }

function readAsync(step: ReadStep, callback: (outcome: ReadOutcome) => void): void {
  const finish = (outcome: ReadOutcome): void => {
    step.permits?.release()
    callback(outcome)
  }
  const fail = (error: unknown): void => finish({ error: readError(error) })
  const read = (): void => {
    try {
      const target = targetBufferOf(step)
      step.file.readAsync(target, step.position).then((count) => {
        finish({ bytes: count === target.length ? target : target.subarray(0, count) })
      }, fail)
    } catch (error) {
      fail(error)
    }
  }
  const permitAcquired = step.permits?.acquire() ?? null
  if (permitAcquired === null) read()
  else void permitAcquired.then(read)
}

/**
 * Turns an I/O error of a read into UNREADABLE, so that callers treat those bytes as corrupt. The
 * log dir stays online, because a failed read does not mean that any write was lost.
 */
function readError(error: unknown): unknown {
  if (!(error instanceof DiskError) || error.code !== 'IO') return error
  return new LogError('UNREADABLE', error.message, error)
}

function resume<T>(steps: ReadSteps<T>, outcome: ReadOutcome): StepResult<T> {
  return 'bytes' in outcome ? steps.next(outcome.bytes) : steps.throw(outcome.error)
}
