/**
 * Retries a client operation until its condition holds or its time limit ends, and explains a
 * failure.
 */
import { retryDelayMs } from '#foundation/base'
import { sleep } from '#foundation/io'
import { isRetriable } from '#client'
import type { ClusterClient } from '#client'
import type { Backend, Subject } from '../backend.ts'
import { messageOf, TestClusterError } from '../errors.ts'

const POLL_MS_MIN = 2
const POLL_MS_MAX = 50

/** The result of an attempt whose condition does not hold yet. */
export class NotYet {
  readonly found: string

  constructor(found: string) {
    this.found = found
  }
}

export interface Wait {
  readonly subject: Subject | null
  /** Completes "Waited 4 s for …". */
  readonly wanted: string
  readonly timeoutMs?: number | undefined
  /** The attempt changes something, so an error must not repeat it. */
  readonly isWrite?: boolean
}

type Attempt<T> = (client: ClusterClient) => Promise<T | NotYet>

/** Repeats `attempt` while it returns {@link NotYet} or fails with a temporary error. */
export async function waitFor<T>(backend: Backend, wait: Wait, attempt: Attempt<T>): Promise<T> {
  const { subject, wanted, timeoutMs = backend.timeoutMs, isWrite = false } = wait
  const { lifetime, waitClock } = backend
  lifetime.check()
  const newClient = (): ClusterClient => backend.client(isWrite ? 2 * timeoutMs : undefined)
  let client = newClient()
  let last = new NotYet('no successful response from the brokers in that time')
  let isOver = false

  const poll = async (): Promise<T | NotYet> => {
    for (let retryCount = 0; ; retryCount++) {
      try {
        const result = await attempt(client)
        if (!(result instanceof NotYet)) return result
        last = result
      } catch (error) {
        if (isOver || isWrite || !isRetriable(error)) throw error
        last = new NotYet(problemOf(error))
        // The old client would ask the same broker again, which may be cut off.
        void client.close()
        client = newClient()
      }
      await sleep(waitClock, retryDelayMs(retryCount, POLL_MS_MAX, POLL_MS_MIN))
      if (isOver) return last
    }
  }

  const late = Promise.withResolvers<NotYet>()
  const timer = waitClock.after(timeoutMs, () => late.resolve(last))
  const withStory = (text: string): string => [text, ...backend.story(subject)].join('\n  ')
  try {
    const result = await lifetime.guard(() => Promise.race([poll(), late.promise]))
    if (!(result instanceof NotYet)) return result
    const text = `Waited ${timeoutMs / 1000} s (timeoutMs) for ${wanted}, but found ${result.found}`
    throw new TestClusterError('TIMED_OUT', withStory(text))
  } catch (error) {
    if (error instanceof TestClusterError) throw error
    const text = `Wanted ${wanted}, but found ${problemOf(error)}`
    throw new TestClusterError('FAILED', withStory(text), { cause: error })
  } finally {
    isOver = true
    timer.cancel()
    void client.close()
  }
}

/** Takes only the first line, because the client adds advice for the command line. */
function problemOf(error: unknown): string {
  return `an error: ${messageOf(error).split('\n', 1).join('')}`
}
