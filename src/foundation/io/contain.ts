import type { Telemetry } from './telemetry.ts'

/**
 * Runs work that no request waits for, such as a timer's. If it throws or rejects, that is a bug,
 * and would end the process. But a client may be able to reach that bug on one node after another.
 * So it is logged, and only the part that the work belongs to stops.
 *
 * @param log a `LogLimiter`, if the work can fail many times a second
 * @param what names the work in the log, after "A bug has stopped"
 * @param stop drops the state that the work may have left half changed
 */
export function contain(
  log: Pick<Telemetry, 'log'>,
  what: string,
  work: () => unknown,
  stop: () => void = () => {},
): void {
  const fail = (error: unknown): void => {
    const { message, stack = '' } = error instanceof Error ? error : new Error(String(error))
    log.log('error', 'node.task.failed', `A bug has stopped ${what}: ${message}`, { stack })
    stop()
  }
  try {
    const running = work()
    if (running instanceof Promise) running.catch(fail)
  } catch (error) {
    fail(error)
  }
}
