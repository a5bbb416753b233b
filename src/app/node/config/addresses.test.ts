import { describe, expect, test } from 'vitest'
import { NetworkError } from '#foundation/io'
import type { Io } from '#foundation/io'
import { warnOfUnreachable, withOwnName } from './addresses.ts'
import { fromEnvironment } from './environment.ts'
import { readNodeConfig } from './node-config.ts'
import { allProperties, fromCommandLine, fromFile } from './server-properties.ts'

const CLUSTER = [
  'process.roles=broker,controller',
  'node.id=1',
  'controller.listener.names=CONTROLLER',
]

/** What is needed of a machine called `name`; null: its name has no address. */
function machine(name: string | null): { io: Io; warnings: string[] } {
  const warnings: string[] = []
  const unknown = new NetworkError('UNREACHABLE', 'Cannot find the address of x: ENOTFOUND')
  const io = {
    network: { ownName: () => (name === null ? Promise.reject(unknown) : Promise.resolve(name)) },
    telemetry: { log: (_: string, __: string, message: string) => warnings.push(message) },
  }
  return { io: io as unknown as Io, warnings }
}

describe('listeners that nobody wrote', () => {
  test('are those of the addresses for clients, on all interfaces, as in the container image', () => {
    const KAFKA_ADVERTISED_LISTENERS = 'IN://kafka:19092,OUT://[2001:db8::1]:9094'
    const variables = fromEnvironment({ KAFKA_ADVERTISED_LISTENERS })
    expect(allProperties([variables]).get('listeners')).toBe('IN://:19092,OUT://:9094')
  })

  test("are Apache Kafka's where a file names the address", () => {
    const file = fromFile('advertised.listeners=PLAINTEXT://kafka.example.org:443')
    expect(allProperties([file]).get('listeners')).toBe('PLAINTEXT://:9092')
  })

  test('stay on this machine without an address for clients', () => {
    expect(readNodeConfig([fromFile('')]).listeners.listeners[0]?.host).toBe('127.0.0.1')
    expect(allProperties([fromFile('advertised.listeners=')]).has('listeners')).toBe(false)
  })

  test('leave alone what is written', () => {
    const lines = 'listeners=PLAINTEXT://:1\nadvertised.listeners=PLAINTEXT://kafka:2'
    expect(allProperties([fromFile(lines)]).get('listeners')).toBe('PLAINTEXT://:1')
  })
})

describe('withOwnName()', () => {
  test('gives the name of the machine to what has no host', async () => {
    const listeners = 'listeners=PLAINTEXT://:9092,CONTROLLER://0.0.0.0:9093'
    const server = 'controller.quorum.bootstrap.servers=a:9093'
    const config = readNodeConfig([fromCommandLine([...CLUSTER, listeners, server])])
    const { listeners: plan, controllerEndpoints } = await withOwnName(
      machine('kafka-1').io,
      config,
    )
    expect(plan.advertised.map(({ host }) => host)).toEqual(['kafka-1'])
    expect(controllerEndpoints.map(({ host }) => host)).toEqual(['kafka-1'])
    expect(plan.listeners.map(({ host }) => host)).toEqual(['', '0.0.0.0'])
  })

  test('asks for no name that is not needed', async () => {
    const config = readNodeConfig([fromFile('')])
    const { io, warnings } = machine(null)
    expect(await withOwnName(io, config)).toBe(config)
    expect(warnings).toEqual([])
  })

  test('says that others cannot connect where the machine has no name', async () => {
    const config = readNodeConfig([fromCommandLine(['listeners=PLAINTEXT://:9092'])])
    const { io, warnings } = machine(null)
    const { listeners } = await withOwnName(io, config)
    expect(listeners.advertised[0]?.host).toBe('localhost')
    expect(warnings).toEqual([
      "Cannot find the address of x: ENOTFOUND. Others are told 'localhost', which only clients on this machine can use: set advertised.listeners, or give the name an address",
    ])
  })
})

test('a listener that only this machine reaches is told where clients elsewhere have an address', () => {
  const warningsOf = (listener: string, advertised: string, isLocal = true): string[] => {
    const { io, warnings } = machine(null)
    const lines = [`listeners=${listener}`, `advertised.listeners=${advertised}`]
    const { listeners } = readNodeConfig([fromCommandLine(lines)])
    warnOfUnreachable(io.telemetry, listeners, new Set(isLocal ? ['PLAINTEXT'] : []))
    return warnings
  }
  expect(warningsOf('PLAINTEXT://localhost:9092', 'PLAINTEXT://kafka:443')).toEqual([
    'Clients on other machines cannot connect to listener PLAINTEXT: they are told kafka:443, but it is open on localhost alone, which is this machine. Unless something here forwards connections to it, make sure that it demands SASL or client certificates, and then bind it to an address that they reach',
  ])
  expect(warningsOf('PLAINTEXT://127.0.0.1:9092', 'PLAINTEXT://localhost:9092')).toEqual([])
  expect(warningsOf('PLAINTEXT://:9092', 'PLAINTEXT://kafka:443', false)).toEqual([])
})
