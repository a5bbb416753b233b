/**
 * Filters unhandled promise rejections during a simulation. A process that is killed inside a disk
 * call gets a {@link KilledError}, which it need not catch. This file ignores those rejections, and
 * passes all others to the previous listeners.
 */

/**
 * Thrown by a disk call in which the process was killed. Nothing that the process does afterwards
 * has an effect.
 */
export class KilledError extends Error {
  override readonly name = 'KilledError'
}

let runs = 0
let before: NodeJS.UnhandledRejectionListener[] = []

/** Runs `body`, and meanwhile ignores unhandled rejections of killed processes. */
export async function withoutKilledRejections<T>(body: () => Promise<T>): Promise<T> {
  if (runs++ === 0) {
    before = process.listeners('unhandledRejection')
    process.removeAllListeners('unhandledRejection')
    process.on('unhandledRejection', forward)
  }
  try {
    return await body()
  } finally {
    if (--runs === 0) {
      process.off('unhandledRejection', forward)
      for (const listener of before) process.on('unhandledRejection', listener)
    }
  }
}

/** Runs a scenario. Resolves with its error or its first unhandled rejection, or with null. */
export async function failureOf(scenario: () => Promise<void>): Promise<Error | null> {
  const strays: Error[] = []
  const onStray = (reason: unknown): void => {
    strays.push(reason instanceof Error ? reason : new Error(String(reason)))
  }
  process.on('unhandledRejection', onStray)
  try {
    await scenario()
    return strays[0] ?? null
  } catch (error) {
    return error as Error
  } finally {
    process.off('unhandledRejection', onStray)
  }
}

function forward(reason: unknown, promise: Promise<unknown>): void {
  if (reason instanceof KilledError) return
  if (before.length === 0) throw reason
  for (const listener of before) listener(reason, promise)
}
