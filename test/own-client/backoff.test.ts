import { expect, it } from 'vitest'
import { Backoff, retry } from '../../src/client/backoff.ts'
import { ClientWorld } from './client-world.fixture.ts'
import { UnreachableError } from '../../src/client/errors.ts'

it('makes an outage at most a quarter longer, tries once a second in a long one, and ends with its budget', async () => {
  const triesMs = [0]
  const nowMs = (): number => Number(triesMs.at(-1))
  const sleep = (delayMs: number) => Promise.resolve(void triesMs.push(nowMs() + delayMs))
  const io = { entropy: { random: () => 0 } }
  const backoff = new Backoff({ io, timeoutMs: 0, nowMs, sleep }, 60_000)
  while (await backoff.wait());
  for (const [index, tryMs] of triesMs.slice(1).entries()) {
    const lastMs = Number(triesMs[index])
    expect(tryMs).toBeLessThanOrEqual(Math.max(lastMs + 200, lastMs * 1.25) + 0.001)
  }
  expect(triesMs.length).toBeLessThan(75)
  expect(Math.floor(nowMs() / 1_000)).toBe(60)
})

it(
  'lets clients that fail at once return at different times',
  ClientWorld.with(async (world) => {
    const waits = Array.from({ length: 20 }, () =>
      new Backoff(world.client(), 1_000).wait().then(() => Math.round(world.world.nowMs)),
    )
    expect(new Set(await Promise.all(waits)).size).toBeGreaterThan(3)
  }),
)

it.each(['forMs', 'deadlineMs', 'signal'] as const)(
  'a retry ends at its %s with the last error',
  (limit) =>
    ClientWorld.with(async (world) => {
      const client = world.client()
      const startMs = client.nowMs()
      const stop = new AbortController()
      client.io.clock.after(500, () => stop.abort())
      const limits = { forMs: 500, deadlineMs: startMs + 500, signal: stop.signal }
      let last: Error | undefined
      const fail = () => Promise.reject((last = new UnreachableError('down')))
      expect(await retry(client, fail, { [limit]: limits[limit] }).catch((it: unknown) => it)).toBe(
        last,
      )
      expect(client.nowMs() - startMs).toSatisfy((ms: number) => ms >= 500 && ms <= 700)
    })(),
)
