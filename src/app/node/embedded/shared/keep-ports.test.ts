import { expect, it } from 'vitest'
import type { Io } from '#foundation/io'
import { readNodeConfig } from '../../config/node-config.ts'
import { fromCommandLine } from '../../config/server-properties.ts'
import { keepPorts } from './keep-ports.ts'

const ALL_PORTS_FREE = {
  clock: { monotonicMs: () => 0 },
  network: { listen: () => Promise.resolve({ close() {} }) },
} as unknown as Io

it('the controller of a node with cluster.join still demands TLS after a takeover', async () => {
  const given = fromCommandLine([
    'cluster.join=one,two,three',
    'node.id=1',
    'listeners=SSL://one:9092,PLAINTEXT://127.0.0.1:0',
    'inter.broker.listener.name=SSL',
  ])
  const kept = await keepPorts(ALL_PORTS_FREE, [given], { PLAINTEXT: 40_000 })
  const { listeners, properties } = readNodeConfig([given, kept])
  expect(properties.get('listeners')).toContain('PLAINTEXT://127.0.0.1:40000')
  expect(listeners.protocols.get('CONTROLLER')).toBe('SSL')
})
