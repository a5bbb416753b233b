/** @module-tag ci */
import { expect, it, onTestFinished, vi } from 'vitest'
import { CreateTopicsRequest, errorCodes } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { ClientWorld } from '../../own-client/client-world.fixture.ts'

it(
  'a new log waits while a broker that shuts down is listed, but takes no replicas',
  ClientWorld.with(async (world) => {
    await world.startMembers(1, 2, 3)
    const refusals = [{ name: 'log.meta', errorCode: errorCodes.INVALID_REPLICATION_FACTOR }]
    await world.sleep(1_000)
    // oxlint-disable-next-line unbound-method -- it is called with `this` below
    const { send } = NodeConnection.prototype
    const sends = vi.spyOn(NodeConnection.prototype, 'send')
    onTestFinished(() => sends.mockRestore())
    sends.mockImplementation(function (this: NodeConnection, ...request) {
      if (request[0] !== CreateTopicsRequest || refusals.length === 0)
        return send.apply(this, request)
      return Promise.resolve({ topics: refusals.splice(0) })
    })
    await world.openList()
    const { partitions } = await world.client().topic('log.meta')
    expect([refusals, partitions[0]?.replicaNodes.length]).toEqual([[], 3])
  }),
)
