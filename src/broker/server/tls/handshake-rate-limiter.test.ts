import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { HandshakeRateLimiter } from './handshake-rate-limiter.ts'

test('TLS handshakes start round-robin by address, and only addresses whose handshakes fail are throttled', async () => {
  const world = new World({ seed: 1 })
  const pacer = new HandshakeRateLimiter(world.machine('a').process('node').io.clock)
  const started: string[] = []
  for (const host of ['bad', 'good', 'worse']) {
    for (let count = 0; count < 500; count++) {
      pacer.enqueue(host, () => {
        started.push(host)
        if (host === 'good') pacer.refund(host)
        if (host === 'worse') pacer.charge(host, 3)
      })
    }
  }
  const cancelled = (): void => void started.push('gone')
  pacer.enqueue('gone', cancelled)
  pacer.cancel('gone', cancelled)
  await world.run({ forMs: 2_000 })
  expect(started.slice(0, 4)).toEqual(['bad', 'good', 'worse', 'bad'])
  expect(started.filter((host) => host === 'good')).toHaveLength(500)
  // A burst of 100, then 20 a second.
  expect(started.filter((host) => host === 'bad').length).toBeCloseTo(140, -1)
  expect(started.filter((host) => host === 'worse').length).toBeCloseTo(140 / 4, -1)
})
