/**
 * Lets the same code read files either on the event loop or off it. Code that reads several places
 * of a log (an index search, a walk over batches, recovery) is a generator that yields read
 * requests. The caller chooses a `run…` function, which performs the reads.
 */
import type { BufferPool } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import type { DiskFile } from '../../io/index.ts'
import { LogError } from '../errors.ts'
import type { Semaphore } from '../tasks/semaphore.ts'

/** A file that a {@link ReadStep} can read. */
export type ReadableFile = Pick<DiskFile, 'read' | 'readLater'>

export interface ReadStep {
  readonly file: ReadableFile
  readonly position: number
  readonly sizeBytes: number
  /** True when the bytes are surely in the page cache, so that reading them takes microseconds. */
  readonly hot: boolean
  /**
   * A buffer of at least `sizeBytes` to read into. Pass one if the bytes are needed only until the
   * next step.
   */
  readonly into?: Buffer
  /** The pool that supplies the buffer if `into` is absent. */
  readonly buffers?: BufferPool | undefined
  /** Off the loop, the read first waits here. */
  readonly queue?: Semaphore | undefined
}

/**
 * Yields read requests and receives their bytes. It gets fewer only at the end of the file.
 *
 * Many such generators take an argument `hot`. True says that the bytes are in the page cache, so
 * that they may be read on the event loop. False sends the reads to the thread pool.
 */
export type Steps<T> = Generator<ReadStep, T, Buffer>

/**
 * Reads on the event loop while the steps are `hot`. From the first step that is not, it does all
 * remaining reads off the loop and returns a promise.
 *
 * @param restart is called after each read off the loop. If it returns a result, the steps are
 *   dropped, and that result stands in for theirs.
 */
export function run<T>(steps: Steps<T>, restart?: Restart<T>): T | Promise<T> {
  let turn = steps.next()
  while (turn.done !== true) {
    if (!turn.value.hot) return continueLater(steps, turn, restart)
    turn = readNow(steps, turn.value)
  }
  return turn.value
}

type Restart<T> = () => T | Promise<T> | null

/** Does all reads on the event loop, even those that must wait for the disk. */
export function runNow<T>(steps: Steps<T>): T {
  let turn = steps.next()
  while (turn.done !== true) turn = readNow(steps, turn.value)
  return turn.value
}

/** Does all reads off the event loop. */
export function runLater<T>(steps: Steps<T>): Promise<T> {
  return continueLater(steps, steps.next())
}

/** Uses callbacks, so that a step costs no promise besides those of its file. */
function continueLater<T>(steps: Steps<T>, start: Turn<T>, restart?: Restart<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const take = (turn: Turn<T>): void =>
      turn.done === true ? resolve(turn.value) : readLater(turn.value, goOn)
    const goOn = (answer: Answer): void => {
      try {
        const restarted = restart?.() ?? null
        if (restarted === null) take(resume(steps, answer))
        else resolve(restarted)
      } catch (error) {
        reject(error)
      }
    }
    take(start)
  })
}

/** Like {@link runLater}, but awaits `mayRead` before each read, so the caller sets the pace. */
export async function runPaced<T>(
  steps: Steps<T>,
  mayRead: (sizeBytes: number) => Promise<void>,
): Promise<T> {
  let turn = steps.next()
  while (turn.done !== true) {
    const step = turn.value
    await mayRead(step.sizeBytes)
    turn = resume(steps, await new Promise<Answer>((resolve) => readLater(step, resolve)))
  }
  return turn.value
}

/**
 * Runs the steps that `begin` makes. If the log is truncated while they wait for a read, drops them
 * and begins again: the positions and index entries that they have found may be gone.
 */
export function* restartAtTruncation<T>(
  { ends }: { readonly ends: { readonly truncations: number } },
  begin: () => Steps<T>,
): Steps<T> {
  let { truncations } = ends
  let steps = begin()
  let turn = steps.next()
  while (turn.done !== true) {
    let answer: Answer
    try {
      answer = { bytes: yield turn.value }
    } catch (error) {
      answer = { error }
    }
    if (ends.truncations === truncations) {
      turn = resume(steps, answer)
    } else {
      truncations = ends.truncations
      steps = begin()
      turn = steps.next()
    }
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

function readLater(step: ReadStep, onAnswer: (answer: Answer) => void): void {
  const finish = (answer: Answer): void => {
    step.queue?.release()
    onAnswer(answer)
  }
  const fail = (error: unknown): void => finish({ error: readError(error) })
  const read = (): void => {
    try {
      const target = targetOf(step)
      step.file.readLater(target, step.position).then((count) => {
        finish({ bytes: count === target.length ? target : target.subarray(0, count) })
      }, fail)
    } catch (error) {
      fail(error)
    }
  }
  const waiting = step.queue?.acquire() ?? null
  if (waiting === null) read()
  else void waiting.then(read)
}

/**
 * Turns an I/O error of a read into UNREADABLE, so that callers treat those bytes as damaged. The
 * log dir stays online, because a failed read does not mean that any write was lost.
 */
function readError(error: unknown): unknown {
  if (!(error instanceof DiskError) || error.code !== 'IO') return error
  return new LogError('UNREADABLE', error.message, error)
}

function resume<T>(steps: Steps<T>, answer: Answer): Turn<T> {
  return 'bytes' in answer ? steps.next(answer.bytes) : steps.throw(answer.error)
}
