import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'

import { testSignal } from './current-test.ts'

/** Calls `probe` until it returns something other than undefined; errors count as "not yet". */
export async function eventually<T>(
  what: string,
  probe: () => Promise<T | undefined> | T | undefined,
  timeoutMs = 60_000,
): Promise<T> {
  const endMs = performance.now() + timeoutMs
  let last = 'nothing yet'
  while (performance.now() < endMs) {
    try {
      const found = await probe()
      if (found !== undefined) return found
    } catch (error) {
      last = describeError(error)
    }
    await sleep(100)
    testSignal.getStore()?.throwIfAborted()
  }
  throw new Error(`wait for ${what}: gave up after ${timeoutMs} ms; last: ${last}`)
}

/** One readable text for whatever was thrown: its messages, causes and properties, not where it was thrown. */
export function describeError(error: unknown): string {
  return inspect(error, { depth: 6 })
    .replaceAll(/^\s+at .*$\n?/gm, '')
    .slice(0, 6000)
}
