/** Whole nodes with an authorizer in the simulator. Node 1 is the controller; all are brokers. */
import type { NodeConnection } from '#kafka/rpc'
import { singleNodeSettings } from '../broker.ts'
import type { Settings } from '../broker.ts'
import { sampleOf } from '../in-process-node.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../test-world.ts'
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

export class SecuredWorld extends TestWorld {
  /** The value of node 1's first sample that has these labels. */
  metric(name: string, labels: Settings): number | undefined {
    return sampleOf(this.node(1).metrics, name, labels)
  }

  async start(id: number, changes: Settings = {}, users = ['alice', 'bob']): Promise<void> {
    const { PLAINTEXT, USERS } = listenersOf(id)
    const source = sourceOf({
      ...singleNodeSettings,
      ...securedSettings(id === 1 ? listenersOf(id) : { PLAINTEXT, USERS }, users),
      'node.id': String(id),
      'process.roles': id === 1 ? 'broker,controller' : 'broker',
      'controller.quorum.voters': `1@${listenersOf(1).CONTROLLER}`,
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
      ...changes,
    })
    await this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
  }

  /** Without a login, which makes the caller a super user. */
  admin(id = 1, listener: keyof Listeners = 'PLAINTEXT'): Promise<NodeConnection> {
    return this.connectTo(id, { port: PORTS[listener] })
  }

  async user(name: string, id = 1, listener: keyof Listeners = 'USERS'): Promise<NodeConnection> {
    return logIn(await this.admin(id, listener), name)
  }

  trial(): Promise<TrialResult> {
    return this.run(async () => {
      await this.start(1, {}, [...trialUsers.keys()])
      return runTrial(this.io, listenersOf(1))
    })
  }
}
