/**
 * A cluster with the default levels of the newest Apache Kafka. Node 1 is its only voter and a broker: first Apache
 * Kafka, then Highwater, then Apache Kafka again. Node 2 is a Highwater broker throughout.
 *
 * @module-tag long
 */
import { join } from 'node:path'
import { test } from 'vitest'

import { nodeIo } from '#foundation/io'
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
  errorName,
  MetadataRequest,
  MetadataResponse,
} from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { expect, expectEqual } from '../../clients/records.ts'
import { ApacheNode, newClusterId, newestVersion } from '../../harness/apache.ts'
import { testsApache, type Settings } from '../../harness/broker.ts'
import { MAIN } from '../../harness/command.ts'
import { eventually } from '../../harness/eventually.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { freePorts, run, temporaryFolder } from '../../harness/processes.ts'
import { step } from '../step.ts'
import { Tools } from '../tools/tools.ts'
import { tieringSettings } from './tiering.ts'

const AUTHORIZER: Settings = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

if (!testsApache) {
  test('a mixed cluster at the default levels of the newest Apache Kafka', async () => {
    const cluster = await MixedCluster.create()
    try {
      await step('Highwater joins at the default levels', () => cluster.start())
      await step('a DENY for a range counts on both brokers', () => cluster.denyRange('first'))
      await step('Highwater goes on when Apache Kafka unregisters a controller', () =>
        cluster.unregister(3),
      )
      await step('Highwater leaves a tiered partition to Apache Kafka', () =>
        cluster.createTieredTopic(),
      )
      await step('Apache Kafka reads the same records from Highwater', () =>
        cluster.changeController(),
      )
    } finally {
      await cluster.kill()
    }
  })
}

class MixedCluster {
  readonly #clusterId = newClusterId()
  readonly #apache: ApacheNode
  readonly #controllerAddress: string
  readonly #tools: Tools
  /** By node id. */
  readonly #highwaters = new Map<number, HighwaterNode>()

  private constructor(apache: ApacheNode, controllerAddress: string) {
    this.#apache = apache
    this.#controllerAddress = controllerAddress
    this.#tools = new Tools(apache.bootstrap)
  }

  static async create(): Promise<MixedCluster> {
    const [clients = '', controller = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
    const settings = {
      ...AUTHORIZER,
      ...tieringSettings(),
      ...quorumAt(controller),
      listeners: `PLAINTEXT://${clients},CONTROLLER://${controller}`,
    }
    const logDir = join(temporaryFolder('mixed-newest'), 'data')
    const apache = await ApacheNode.adopt(logDir, clients, '1', settings, newestVersion)
    return new MixedCluster(apache, controller)
  }

  async start(): Promise<void> {
    await this.#apache.format(this.#clusterId, ['--standalone'])
    await this.#apache.start()
    await this.#join(2, 'broker')
    const features = await this.#highwater('feature list')
    for (const row of [/^metadata\.version +33 /m, /^share\.version +2 /m]) {
      expect('a default level', row.test(features), features)
    }
  }

  /** Closes one topic to this machine by a range, and another one to a different network. */
  async denyRange(prefix: string): Promise<void> {
    const ranges = { [`${prefix}-closed`]: '127.0.0.0/8', [`${prefix}-open`]: '10.0.0.0/8' }
    for (const [topic, range] of Object.entries(ranges)) {
      await this.#tools.createTopic(topic)
      const allow = ['--allow-principal', 'User:*', '--allow-host', '127.0.0.0/24']
      const deny = ['--deny-principal', 'User:*', '--deny-host', range]
      await this.#tools.run('acls', ['--add', '--topic', topic, ...allow, ...deny])
    }
    await this.#expectDenied(prefix)
  }

  /** Lets a controller register and go away, and unregisters it through the Highwater broker. */
  async unregister(id: number): Promise<void> {
    const controller = await this.#join(id, 'controller')
    await eventually('its registration', async () => (await this.#isRegistered(id)) || undefined)
    await controller.stop()
    const said = await this.#highwater(`quorum unregister ${id}`)
    expectEqual('the answer', said.trim(), `Controller ${id} is not registered any more`)
    // Apache Kafka answers at the commit, and describes the cluster from an image that follows later.
    await eventually('its removal', async () => !(await this.#isRegistered(id)) || undefined)
    await this.#broker.stop()
    await this.#broker.start()
  }

  /** Highwater is the preferred leader, and must not keep the partition from working. */
  async createTieredTopic(): Promise<void> {
    const tiered = ['--config', 'remote.storage.enable=true', '--replica-assignment', '2:1']
    await this.#tools.run('topics', ['--create', '--topic', 'tiered', ...tiered])
    await this.#tools.produce('tiered', ['key:value'])
    expectEqual('records', (await this.#tools.consume('tiered', 1)).length, 1)
    const state = await this.#tools.run('topics', ['--describe', '--topic', 'tiered'])
    expect('only Apache Kafka has it', /Leader: 1\s+Replicas: 2,1\s+Isr: 1\s/.test(state), state)
  }

  async changeController(): Promise<void> {
    await this.#apache.stop()
    const inItsPlace = await this.#onFilesOf(1, this.#apache)
    await inItsPlace.start()
    await this.denyRange('second')
    await this.unregister(4)
    await inItsPlace.stop()
    await this.#apache.start()
    await this.#expectDenied('second')
    const said = await this.#highwater('quorum unregister 4')
    expect('it is unknown', said.includes('CONTROLLER_ID_NOT_REGISTERED'), said)
    expectEqual('tiered records', (await this.#tools.consume('tiered', 1)).length, 1)
  }

  async kill(): Promise<void> {
    const nodes = [this.#apache, ...this.#highwaters.values()]
    // A node that was never started has no process to end.
    await Promise.allSettled(nodes.map((node) => node.kill()))
  }

  get #broker(): HighwaterNode {
    const broker = this.#highwaters.get(2)
    if (broker === undefined) throw new Error('the Highwater broker: it has not joined')
    return broker
  }

  async #join(id: number, role: 'broker' | 'controller'): Promise<HighwaterNode> {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`
    const listener = `${role === 'broker' ? 'PLAINTEXT' : 'CONTROLLER'}://${address}`
    const logDir = join(temporaryFolder('mixed-newest'), 'data')
    const files = await ApacheNode.adopt(logDir, address, String(id), {
      ...AUTHORIZER,
      ...quorumAt(this.#controllerAddress),
      'process.roles': role,
      listeners: listener,
      'advertised.listeners': listener,
    })
    const flags = role === 'controller' ? ' --no-initial-controllers' : ''
    await this.#highwater(`format -t ${this.#clusterId} -c ${files.configFile}${flags}`)
    const node = await this.#onFilesOf(id, files)
    await node.start()
    return node
  }

  async #onFilesOf(
    id: number,
    { configFile, bootstrap, logDir }: ApacheNode,
  ): Promise<HighwaterNode> {
    const node = await HighwaterNode.create({ config: { file: configFile, bootstrap, logDir } })
    this.#highwaters.set(id, node)
    return node
  }

  /** Runs the `highwater` command against the Highwater broker. Returns all that it prints. */
  async #highwater(line: string): Promise<string> {
    const env = { HIGHWATER_BOOTSTRAP: this.#highwaters.get(2)?.bootstrap, NODE_OPTIONS: undefined }
    const { stdout, stderr } = await run(process.execPath, [MAIN, ...line.split(' ')], { env })
    return stdout + stderr
  }

  async #isRegistered(id: number): Promise<boolean> {
    const controllers = await ask(this.#controllerAddress, (node) =>
      node.send(DescribeClusterRequest, DescribeClusterResponse, {
        includeClusterAuthorizedOperations: false,
        endpointType: 2,
      }),
    )
    return controllers.brokers.some(({ brokerId }) => brokerId === id)
  }

  async #expectDenied(prefix: string): Promise<void> {
    const topics = ['closed', 'open'].map((name) => ({ name: `${prefix}-${name}` }))
    for (const { bootstrap, title } of [this.#apache, this.#broker]) {
      await eventually(`the ACLs on ${title}`, async () => {
        const answer = await ask(bootstrap, (node) =>
          node.send(MetadataRequest, MetadataResponse, { topics }),
        )
        const errors = topics.map(({ name }) =>
          errorName(answer.topics.find((it) => it.name === name)?.errorCode ?? -1),
        )
        expectEqual('errors', errors, ['TOPIC_AUTHORIZATION_FAILED', 'NONE'])
        return true
      })
    }
  }
}

function quorumAt(address: string): Settings {
  return { 'controller.quorum.voters': '', 'controller.quorum.bootstrap.servers': address }
}

/** Asks exactly this node, which Apache Kafka's tools cannot be made to do. */
async function ask<T>(address: string, use: (node: NodeConnection) => Promise<T>): Promise<T> {
  const [host = '', port] = address.split(':')
  const to = { host, port: Number(port), clientId: 'test', timeoutMs: 20_000 }
  const node = await NodeConnection.connect({ ...nodeIo(), ...to })
  return use(node).finally(() => node.close())
}
