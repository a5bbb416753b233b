import { describe, expect, test } from 'vitest'
import { INT32_MAX } from '#foundation/base'
import type { Clock, Connection, Network } from '#foundation/io'
import {
  ApiVersionsResponse,
  decodeRequest,
  encodeResponse,
  MetadataRequest,
  MetadataResponse,
} from '#kafka/protocol'
import { NodeConnection } from './node-connection.ts'

const apiKeys = [{ apiKey: 3, minVersion: 0, maxVersion: 13 }]

/**
 * A node that answers ApiVersions and Metadata at once, with the correlation id that `answerTo`
 * makes of the request's.
 */
function nodeThat(answerTo: (correlationId: number) => number, versionLast = 4): Network {
  let deliver: (chunk: Buffer) => void = () => {}
  const connection = {
    onData: (handler: typeof deliver) => (deliver = handler),
    onClose: () => {},
    destroy: () => {},
    write(buffers: readonly Buffer[]) {
      const request = decodeRequest(Buffer.concat(buffers).subarray(4))
      if (!request.ok) throw new Error(request.message)
      const { api, version, header } = request
      const id = answerTo(header.correlationId)
      const isRefused = api.key !== 3 && version > versionLast
      const versions = { errorCode: isRefused ? 35 : 0, apiKeys, finalizedFeaturesEpoch: version }
      const answer =
        api.key === 3
          ? encodeResponse(MetadataResponse, version, id, { brokers: [], topics: [] })
          : encodeResponse(ApiVersionsResponse, isRefused ? 0 : version, id, versions)
      setImmediate(() => deliver(Buffer.concat(answer)))
      return true
    },
  }
  return {
    connect: () => Promise.resolve(connection as unknown as Connection),
    listen: () => Promise.reject(new Error('Not here')),
    ownName: () => Promise.resolve('here'),
  }
}

function connectTo(network: Network): Promise<NodeConnection> {
  const clock = { after: () => ({ cancel: () => {} }) } as unknown as Clock
  const to = { host: 'node', port: 9092, clientId: 'c', timeoutMs: 1000 }
  return NodeConnection.connect({ network, clock, ...to })
}

describe('NodeConnection', () => {
  test('a caller that gets the response to another request gets an error', async () => {
    const connecting = connectTo(nodeThat((correlationId) => correlationId - 1))
    await expect(connecting).rejects.toMatchObject({ code: 'BAD_RESPONSE' })
  })

  test.each([
    [5, 4],
    [3, 3],
    [2, -1],
  ])('learns the features from a node with ApiVersions up to %i', async (versionLast, epoch) => {
    const node = await connectTo(nodeThat((correlationId) => correlationId, versionLast))
    // This node gives the request's version as the epoch. Version 0 has no such field.
    expect(node.apiVersions?.finalizedFeaturesEpoch).toBe(epoch)
    expect(node.versionOf(MetadataRequest)).toBe(13)
  })

  test('goes on after its last correlation id', async () => {
    const ids: number[] = []
    const node = await connectTo(
      nodeThat((correlationId) => {
        ids.push(correlationId)
        return correlationId
      }),
    )
    for (let i = 0; i < 10; i++) await node.send(MetadataRequest, MetadataResponse, { topics: [] })
    expect(ids).toContain(INT32_MAX)
    expect(ids.slice(ids.indexOf(INT32_MAX) + 1, -1)).toContain(0)
  })
})
