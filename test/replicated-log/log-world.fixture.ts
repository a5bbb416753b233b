/** Replicated logs on simulated nodes. Node 1 is the controller, and all are brokers. */
import { vi } from 'vitest'
import type { Io } from '#foundation/io'
import { AppendAtEndRequest } from '#kafka/protocol/extensions'
import { NodeConnection } from '#kafka/rpc'
import { ClusterClient } from '#client'
import { alterConfigs } from '#client/admin'
import { LogError } from '#libraries/embedded-log'
import type { LogEvent, LogRecord } from '#libraries/embedded-log'
import { ReplicatedLog, ReplicatedMachine } from '#libraries/replicated-log'
import { LeaderLease } from '../../src/broker/replication/leader/lease.ts'
import type { LogSettings, MachineSettings } from '../../src/libraries/replicated-log/api.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'

export interface List {
  items: string[]
}

/** A state machine that keeps all its changes, and returns their number. */
export const LIST = {
  initial: (): List => ({ items: [] }),
  apply: (state: List, item: string): number => state.items.push(item),
}

/** A program's embedded log writes on its event loop, which a node must not. */
const PROGRAM_MACHINE = { disk: { mayStopLoops: true } }

export class LogWorld extends TestWorld {
  readonly events: LogEvent[] = []
  #ids: number[] = []
  #isControllerABroker = true

  /** Runs a test in simulated time. Three brokers get a controller of its own, as node 9. */
  static with(brokerCount: 1 | 3, test: (world: LogWorld) => Promise<void>): () => Promise<void> {
    return () => {
      const world = new LogWorld()
      world.#isControllerABroker = brokerCount === 1
      world.#ids = brokerCount === 1 ? [1] : [1, 2, 3]
      return world.run(async () => {
        const all = brokerCount === 1 ? [1] : [9, 1, 2, 3]
        await Promise.all(all.map((id) => world.start(id)))
        await test(world)
      })
    }
  }

  /** Kills the node first if it runs. */
  async start(id: number, settings: Readonly<Record<string, string>> = {}): Promise<void> {
    const controllerId = this.#isControllerABroker ? 1 : 9
    const roles = [
      ...(id === 9 ? [] : [['broker', `PLAINTEXT://m${id}:9092`]]),
      ...(id === controllerId ? [['controller', `CONTROLLER://m${id}:9093`]] : []),
    ]
    const source = sourceOf({
      'node.id': String(id),
      'process.roles': roles.map(([role]) => role).join(),
      listeners: roles.map(([, listener]) => listener).join(),
      'controller.quorum.voters': `${controllerId}@m${controllerId}:9093`,
      'controller.listener.names': 'CONTROLLER',
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
      ...settings,
    })
    this.node(id).kill()
    await this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
  }

  /** A client in a new process, on the machine of that name. */
  client(machine?: string, ids = this.#ids): ClusterClient {
    const io = machine === undefined ? this.io : this.machine(machine).process('program').io
    return clientOn(io, ids)
  }

  readonly #machines = new Map<string, TestWorld['clientMachine']>()

  machine(name: string): TestWorld['clientMachine'] {
    const machine = this.#machines.get(name) ?? this.world.machine(name, PROGRAM_MACHINE)
    this.#machines.set(name, machine)
    return machine
  }

  openLog(settings: LogSettings = {}, client = this.client()): Promise<ReplicatedLog> {
    return ReplicatedLog.open(client, 'log', { onEvent: (it) => this.events.push(it), ...settings })
  }

  openList(
    settings: Partial<MachineSettings<List, string, number>> = {},
    client = this.client(),
    name = 'log',
  ) {
    const onEvent = (event: LogEvent) => this.events.push(event)
    return ReplicatedMachine.open(client, name, { ...LIST, onEvent, ...settings })
  }

  /** As the controller knows it. */
  leaderOf(topic = 'log'): number {
    const { image } = this.node(this.#isControllerABroker ? 1 : 9).running.metadata
    return image.topics.byName(topic)?.partitions[0]?.leader ?? -1
  }

  async configure(topic: string, name: string, value: string): Promise<void> {
    await alterConfigs(this.client(), { kind: 'topic', name: topic }, [{ name, value }], false, {
      force: true,
    })
    await this.sleep(500)
  }
}

function clientOn(io: Io, ids: readonly number[]): ClusterClient {
  const fetchJson = () => Promise.reject(new Error('A log needs no HTTP'))
  const addresses = ids.map((id) => ({ host: `m${id}`, port: 9092 }))
  return new ClusterClient({ ...io, fetchJson }, addresses, 10_000, 'test')
}

export async function valuesOf(records: AsyncIterable<LogRecord>): Promise<string[]> {
  const values: string[] = []
  for await (const { value } of records) values.push(String(value))
  return values
}

/** The LogError with which a call fails. */
export async function failureOf(call: Promise<unknown>): Promise<LogError> {
  const error: unknown = await call.then(
    () => new Error('The call has not failed'),
    (reason: unknown) => reason,
  )
  if (error instanceof LogError) return error
  throw error
}

export async function codeOf(call: Promise<unknown>): Promise<string> {
  return (await failureOf(call)).code
}

/** The brokers then lack AppendAtEnd, and a leader that is cut off goes on answering. */
export function actAsApacheKafka(): void {
  vi.spyOn(LeaderLease.prototype, 'isExpired', 'get').mockReturnValue(false)
  vi.spyOn(LeaderLease.prototype, 'confirmLeadership').mockReturnValue(true)
  // oxlint-disable-next-line unbound-method -- it is called with `this` below
  const { versionOf } = NodeConnection.prototype
  vi.spyOn(NodeConnection.prototype, 'versionOf').mockImplementation(function (
    this: NodeConnection,
    request,
    max,
  ) {
    return request.key === AppendAtEndRequest.key ? null : versionOf.call(this, request, max)
  })
}
