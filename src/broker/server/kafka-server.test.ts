import { expect, test } from 'vitest'
import { BufferPool } from '#foundation/base'
import { nodeIo } from '#foundation/io/node'
import { BrokerSettings, emptyImage } from '#kafka/metadata'
import { encodeRequest, ListOffsetsApi, ListOffsetsRequest } from '#kafka/protocol'
import { allowEveryone } from './authorization.ts'
import { defineHandler } from './handler.ts'
import { KafkaServer } from './kafka-server.ts'
import type { Broker } from './services.ts'

const settings = {
  requestMemoryBytesMax: 1e6,
  requestBytesMax: 1e6,
  connectionsMax: 10,
  connectionsPerHostMax: () => 10,
  connectionsIdleMsMax: 1e6,
}

test('a request that came before the node served closes its connection when it cannot be started', async () => {
  const logged: string[] = []
  const io = nodeIo({ telemetry: { write: (line) => logged.push(line) } })
  const brokerSettings = (): BrokerSettings => new BrokerSettings(new Map())
  const buffers = new BufferPool(0)
  const services = {
    io,
    settings,
    brokerSettings,
    buffers,
    quotas: { hasQuotas: false },
    image: () => emptyImage,
  } as unknown as Broker
  const handler = defineHandler(ListOffsetsApi, {
    authorize: allowEveryone,
    handle: () => Promise.reject(new Error('no')),
  })
  const server = new KafkaServer(services)
  const listeners = [{ name: 'L', host: '127.0.0.1', port: 0 }]
  const endpoint = await server.open(
    { listeners, handlers: [handler], services },
    { deferUntilServing: true },
  )
  try {
    const port = endpoint.ports.get('L') ?? 0
    const client = await io.network.connect({ host: '127.0.0.1', port, timeoutMs: 60_000 })
    const closed = new Promise((resolve) => client.onClose(resolve))
    // A long request, so that its reservation shows when it has arrived.
    const header = { correlationId: 1, clientId: 'x'.repeat(2_000) }
    client.write(encodeRequest(ListOffsetsRequest, 7, header, { replicaId: -1, topics: [] }))
    await expect.poll(() => server.admission.budget.usedBytes).toBeGreaterThan(0)
    server.serve()
    await closed
    expect(logged).toEqual([expect.stringContaining('no; closing the connection')])
  } finally {
    await endpoint.close()
  }
})

test('the memory budget is the configured size, or else at most a share of the memory of the process', () => {
  const budgetOf = (configured: string | null, memoryBytesMax?: number): number => {
    const file = new Map(configured === null ? [] : [['queued.max.request.bytes', configured]])
    const io = { ...nodeIo(), ...(memoryBytesMax !== undefined && { memoryBytesMax }) }
    const services = {
      io,
      settings: { ...settings, requestMemoryBytesMax: 256e6 },
      brokerSettings: () => new BrokerSettings(file),
    } as unknown as Broker
    return new KafkaServer(services).admission.budget.sizeBytesMax
  }
  expect(budgetOf(null, 256e6)).toBe(32e6)
  expect(budgetOf('256000000', 256e6)).toBe(256e6)
  expect(budgetOf(null, 64e9)).toBe(256e6)
})
