/** A client that asks for little, and how long it waits while others ask for too much. */
import { setTimeout as sleep } from 'node:timers/promises'
import { produce, TestClient } from '../../test/harness/client.ts'

const VALUE = Buffer.alloc(100)
const PAUSE_MS = 10
const BACKOFF_MS = 100
const TIMEOUT_MS = 10_000

/**
 * Writes one record at a time while `load` runs, on a connection from before it. Returns the result
 * of the load, and how long each record took with its retries. The last record counts with the time
 * that it has waited, even if it is never acknowledged.
 */
export async function besideSmallClient<T>(
  bootstrap: string,
  topic: string,
  load: () => Promise<T>,
): Promise<[result: T, timesMs: number[]]> {
  const client = new TestClient(bootstrap, TIMEOUT_MS, 'small')
  const over = new AbortController()

  async function timeRecords(state: Awaited<ReturnType<TestClient['state']>>): Promise<number[]> {
    const write = async () => produce(await client.node(state.leader), state, VALUE)
    const timesMs: number[] = []
    while (!over.signal.aborted) {
      const startMs = performance.now()
      while ((await write().catch(() => -1)) !== 0 && !over.signal.aborted) {
        await sleep(BACKOFF_MS)
        state = await client.state(topic).catch(() => state)
      }
      timesMs.push(performance.now() - startMs)
      await sleep(PAUSE_MS)
    }
    return timesMs
  }

  try {
    await client.mustWrite(topic, 'first')
    const timing = timeRecords(await client.state(topic))
    return await Promise.all([load().finally(() => over.abort()), timing])
  } finally {
    await client.close()
  }
}
