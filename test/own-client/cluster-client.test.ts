import { expect, it } from 'vitest'
import { ADMIN_PORT, failureOf, inWorld } from '../queue/queue-world.fixture.ts'
import { Backoff } from '../../src/client/backoff.ts'
import { ClusterClient } from '../../src/client/cluster-client.ts'

it(
  'connects again after close, but after end it fails whatever sends or retries',
  inWorld(async (world) => {
    const client = world.client()
    const first = await client.any()
    await client.close()
    const second = await client.any()
    expect([first.isClosed, second.isClosed]).toEqual([true, false])
    const opening = client.node(1, 'another purpose')
    await client.end()
    await opening.then(
      ({ isClosed }) => expect(isClosed).toBe(true),
      () => {},
    )
    expect(second.isClosed).toBe(true)
    const calls = [client.metadata([]), client.node(1), new Backoff(client, 60_000).wait()]
    for (const failure of await Promise.all(calls.map(failureOf))) {
      expect(failure?.name).toBe('UnreachableError')
    }
  }),
)

it(
  'waits for a silent first address once, and not for each request',
  inWorld(async (world) => {
    world.node(2).machine.powerCut()
    const addresses = ['m2', 'm1'].map((host) => ({ host, port: ADMIN_PORT }))
    const client = new ClusterClient(world.clientIo, addresses, 30_000, 'test')
    await client.metadata([])
    const startMs = client.nowMs()
    await client.metadata([])
    expect(client.nowMs() - startMs).toBeLessThan(1_000)
  }),
)
