/** @module-tag ci */
import { expect, test, vi } from 'vitest'
import { IncrementalAlterConfigsRequest } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import {
  endThrottle,
  heldRate,
  throttleReassignments,
} from '../../../src/client/admin/held-throttle.ts'
import { alterReassignments } from '../../../src/client/admin/reassignments.ts'
import {
  overrideRates,
  ratesOf,
  REPLICATION_RATES,
} from '../../../src/client/admin/throttle-rates.ts'
import { createTopic } from '../../../src/client/admin/topics.ts'
import { LogWorld } from '../../replicated-log/log-world.fixture.ts'

test(
  'a new rate reaches each broker of a held throttle once, and one that still copies keeps it at the end',
  LogWorld.with(3, async (world) => {
    const client = world.client(undefined, [1])
    await createTopic(client, { name: 't', assignments: [[1]] })
    for (const id of [1, 2])
      await overrideRates(client, 'decommission-7', id, REPLICATION_RATES, 100)
    expect(await throttleReassignments(client, 200)).toBe(0)
    expect([await heldRate(client, 7), await heldRate(client, 8)]).toEqual([100, null])

    // The move to a broker that is down never ends.
    world.node(3).kill()
    await alterReassignments(client, [{ topic: 't', partition: 0, replicas: [1, 3] }])
    await world.sleep(15_000)
    const rates = () => Promise.all([1, 2].map(async (id) => (await ratesOf(client, id))[0]?.value))
    const sent = vi.spyOn(NodeConnection.prototype, 'send')
    expect(await throttleReassignments(client, 200)).toBe(1)
    const changed = sent.mock.calls.filter(
      ([request, , body]) =>
        request === IncrementalAlterConfigsRequest && JSON.stringify(body).includes('"200"'),
    )
    sent.mockRestore()
    expect([await rates(), changed.length]).toEqual([['200', '200'], 2])
    expect([await endThrottle(client, 7), await rates()]).toEqual([[1], ['200', null]])
  }),
)
