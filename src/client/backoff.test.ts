import { expect, it } from 'vitest'
import { Backoff } from './backoff.ts'

it('makes an outage at most a quarter longer, tries once a second in a long one, and ends with its budget', async () => {
  const triesMs = [0]
  const nowMs = (): number => Number(triesMs.at(-1))
  const sleep = (delayMs: number) => Promise.resolve(void triesMs.push(nowMs() + delayMs))
  const backoff = new Backoff({ timeoutMs: 0, nowMs, sleep }, 60_000)
  while (await backoff.wait());
  for (const [index, tryMs] of triesMs.slice(1).entries()) {
    const lastMs = Number(triesMs[index])
    expect(tryMs).toBeLessThanOrEqual(Math.max(lastMs + 200, lastMs * 1.25) + 0.001)
  }
  expect(triesMs.length).toBeLessThan(75)
  expect(Math.floor(nowMs() / 1_000)).toBe(60)
})
