/** Whole nodes with an authorizer in the simulator. Node 1 is the controller; all are brokers. */
import { present } from '../../../src/base/index.ts'
import { World } from '../../../src/world/index.ts'
import { MetricRegistry } from '../../../src/io/index.ts'
import type { Telemetry } from '../../../src/io/index.ts'
import { fromCommandLine, startNode } from '../../../src/node/index.ts'
import { NodeConnection } from '../../../src/rpc/index.ts'
import { singleNodeSettings } from '../broker.ts'
import type { Settings } from '../broker.ts'
import { sampleOf } from '../in-process-node.ts'
import { runTrial, trialUsers } from './trial.ts'
import type { TrialResult } from './trial.ts'
import { logIn, securedSettings } from './users.ts'
import type { Listeners } from './users.ts'

const PORTS = { PLAINTEXT: 9092, CONTROLLER: 9093, USERS: 9094, CONTROLLERUSERS: 9095 }

function listenersOf(id: number): Listeners {
  return Object.fromEntries(
    Object.entries(PORTS).map(([name, port]) => [name, `m${id}:${port}`]),
  ) as Listeners
}

export class SecuredWorld {
  readonly #world = new World({ seed: 1 })
  readonly clientMachine = this.#world.machine('client')
  readonly #client = this.clientMachine.process('client').io
  /** The lines of all nodes, as `level event: message`. */
  readonly log: string[] = []
  readonly #metrics = new Map<number, Telemetry['metrics']>()

  /** The value of node 1's first sample that has these labels. */
  metric(name: string, labels: Settings): number | undefined {
    return sampleOf(present(this.#metrics.get(1), 'Node 1 has not started'), name, labels)
  }

  /** Lets simulated time pass until `work` is done. */
  run<T>(work: () => Promise<T>): Promise<T> {
    return this.#world.settle(work(), { forMs: 600_000 })
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#client.clock.after(ms, resolve))
  }

  async start(id: number, changes: Settings = {}, users = ['alice', 'bob']): Promise<void> {
    const { PLAINTEXT, USERS } = listenersOf(id)
    const settings = {
      ...singleNodeSettings,
      ...securedSettings(id === 1 ? listenersOf(id) : { PLAINTEXT, USERS }, users),
      'node.id': id,
      'process.roles': id === 1 ? 'broker,controller' : 'broker',
      'controller.quorum.voters': `1@${listenersOf(1).CONTROLLER}`,
      'log.dirs': '/data',
      'log.flush.journal.bytes': 0,
      'log.dir.reserve.bytes': 0,
      'http.listener': '',
      ...changes,
    }
    const source = fromCommandLine(
      Object.entries(settings).map(([key, value]) => `${key}=${value}`),
    )
    const telemetry: Telemetry = {
      log: (level, event, message) => void this.log.push(`${level} ${event}: ${message}`),
      metrics: new MetricRegistry(),
    }
    this.#metrics.set(id, telemetry.metrics)
    const { io } = this.#world.machine(`m${id}`).process('node')
    await startNode({ ...io, telemetry }, [{ ...source, clusterId: 'MkU3OEVBNTcwNTJENDM2Qk' }])
  }

  /** Without a login, which makes the caller a super user. */
  admin(id = 1, listener: keyof Listeners = 'PLAINTEXT'): Promise<NodeConnection> {
    const address = { host: `m${id}`, port: PORTS[listener] }
    return NodeConnection.connect({
      ...this.#client,
      ...address,
      clientId: 'test',
      timeoutMs: 60_000,
    })
  }

  async user(name: string, id = 1, listener: keyof Listeners = 'USERS'): Promise<NodeConnection> {
    return logIn(await this.admin(id, listener), name)
  }

  trial(): Promise<TrialResult> {
    return this.run(async () => {
      await this.start(1, {}, [...trialUsers.keys()])
      return runTrial(this.#client, listenersOf(1))
    })
  }
}
