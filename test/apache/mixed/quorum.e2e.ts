/**
 * A quorum of one Highwater controller and two of Apache Kafka. Each follows, votes and leads while each of the three is killed and comes back;
 * whoever leads, the others must replay what it writes, and Apache Kafka's controllers end themselves when they cannot.
 *
 * @module-tag long
 */
import { join } from 'node:path'
import { test } from 'vitest'

import { nodeIo } from '#foundation/io'
import { askPeer, type PeerReport } from '#broker/quorum'
import { expect, expectEqual } from '../../clients/records.ts'
import { ApacheNode, newClusterId } from '../../harness/apache.ts'
import { testsApache, type Settings } from '../../harness/broker.ts'
import { MAIN } from '../../harness/command.ts'
import { eventually } from '../../harness/eventually.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { freePorts, runOk, temporaryFolder, type Child } from '../../harness/processes.ts'
import { expectSameBytes } from '../../harness/replicas.ts'
import { step } from '../step.ts'
import { columns, Tools } from '../tools/tools.ts'

/** Highwater's; the others are Apache Kafka's. */
const OURS = 1
const ELECTIONS_MAX = 20
const KEY = 'message.max.bytes'

/** What Apache Kafka's features have levels of that Highwater does not claim to serve. */
const LEVELS = ['--feature', 'eligible.leader.replicas.version=0']

/** Patient enough for a machine that starts two Java machines at the same time. */
const TIMES: Settings = {
  'controller.quorum.election.timeout.ms': '3000',
  'controller.quorum.fetch.timeout.ms': '8000',
}

interface Controller {
  readonly id: number
  readonly address: string
  readonly logDir: string
  readonly child: Child
  launch(): void
  stop(): Promise<void>
  kill(): Promise<void>
}

if (!testsApache) {
  test('a quorum of one Highwater controller and two of Apache Kafka', async () => {
    const quorum = new MixedQuorum(await controllers())
    await quorum.start()
    await takeTurns(quorum)
  })
}

async function takeTurns(quorum: MixedQuorum): Promise<void> {
  await step('Highwater leads, whoever leads before', async () => {
    const leaders = [await quorum.leader()]
    while (leaders.at(-1) !== OURS && leaders.length < ELECTIONS_MAX) {
      leaders.push(await quorum.fell(leaders.at(-1) ?? -1))
    }
    expectEqual('the last leader', leaders.at(-1), OURS)
    expect('an epoch of its own', await quorum.changes())
  })
  await step('each follower of Highwater is killed and comes back', async () => {
    for (const { id } of quorum.nodes.filter((node) => node.id !== OURS)) {
      expectEqual('the leader is still the same', await quorum.fell(id), OURS)
    }
  })
  await step('Highwater as leader could raise kraft.version', async () => {
    expectEqual('the leader', await quorum.leader(), OURS)
    await quorum.raiseKraftVersion('--dry-run')
  })
  await step('Highwater is killed, follows, and gives its vote', async () => {
    const first = await quorum.fell(OURS)
    expect('Apache Kafka leads', first !== OURS)
    // Two of three are left, so whoever leads next has Highwater's vote.
    const second = await quorum.fell(first)
    expect('another leads', second !== first)
  })
  await step('Apache Kafka as leader raises kraft.version', async () => {
    if ((await quorum.leader()) === OURS) await quorum.fell(OURS)
    await quorum.raiseKraftVersion()
    await quorum.changes()
    await quorum.expectKraftVersion(1)
  })
  await step('Apache Kafka tells a new voter from a former one', async () => {
    expectEqual('a member', await quorum.askLeaderAbout(OURS), 'wasMember')
    expectEqual('a stranger', await quorum.askLeaderAbout(9), 'neverMember')
  })
  await step('the three metadata logs are the same bytes', async () => {
    const end = await quorum.highWatermark()
    for (const node of quorum.nodes) await node.stop()
    const dirs = quorum.nodes.map(({ logDir }) => logDir)
    expectSameBytes(dirs, '__cluster_metadata-0', end)
  })
}

class MixedQuorum {
  readonly nodes: readonly Controller[]
  readonly #tools: Tools
  #value = 1_000_000

  constructor(nodes: readonly Controller[]) {
    this.nodes = nodes
    this.#tools = this.#toolsFor(nodes)
  }

  async start(): Promise<void> {
    for (const node of this.nodes) node.launch()
    try {
      const ready = /Kafka Server started|Highwater is ready/
      await Promise.all(this.nodes.map(({ child }) => child.waitForOutput(ready, 240_000)))
      await this.leader()
      await this.changes()
    } catch (error) {
      const words = this.nodes.map(({ id, child }) => `controller ${id}: ${child.lastWords()}`)
      throw new Error(words.join('\n'), { cause: error })
    }
  }

  async leader(): Promise<number> {
    return eventually(
      'a leader',
      async () => Number(columns(await this.#status(), /^LeaderId:/)[1]),
      120_000,
    )
  }

  async highWatermark(): Promise<number> {
    return Number(columns(await this.#status(), /^HighWatermark:/)[1])
  }

  /** The leader refuses until every voter has told it its directory id. */
  async raiseKraftVersion(...flags: string[]): Promise<void> {
    const args = ['upgrade', '--feature', 'kraft.version=1', ...flags]
    await eventually(
      'the upgrade of kraft.version',
      async () => {
        const answer = await this.#tools.run('features', args)
        expect('it is accepted', /(was|can be) upgraded to 1/.test(answer), answer)
        return true
      },
      120_000,
    )
  }

  async expectKraftVersion(level: number): Promise<void> {
    for (const { id } of this.nodes) {
      await eventually(
        `kraft.version ${level} on controller ${id}`,
        async () => {
          const shown = await this.#tools.run('features', ['describe', '--node-id', String(id)])
          const row = columns(shown, /kraft\.version/).join(' ')
          expect('the level', row.includes(`FinalizedVersionLevel: ${level}`), shown)
          return true
        },
        120_000,
      )
    }
  }

  /** What that node would hear if it started with CLUSTER_ID and an empty disk. */
  async askLeaderAbout(nodeId: number): Promise<PeerReport> {
    const { id, address } = this.#node(await this.leader())
    const [host = '', port] = address.split(':')
    const endpoints = [{ name: 'CONTROLLER', host, port: Number(port) }]
    const clusterId = columns(await this.#status(), /^ClusterId:/)[1] ?? ''
    return askPeer(nodeIo(), { id, endpoints }, { clusterId, nodeId })
  }

  /** Kills a controller; those that are left elect a leader and write; it comes back and has what they wrote. Who leads then. */
  async fell(id: number): Promise<number> {
    const victim = this.#node(id)
    await victim.kill()
    await this.changes(id)
    const leader = await this.leader()
    victim.launch()
    await this.changes()
    return leader
  }

  /** Changes a config through the controllers, and waits until each of them but one shows it. */
  async changes(but = -1): Promise<boolean> {
    this.#value += 1
    const change = `${KEY}=${this.#value}`
    const entity = ['--entity-type', 'brokers', '--entity-default']
    await eventually(
      change,
      () => this.#tools.run('configs', ['--alter', ...entity, '--add-config', change]),
      120_000,
    )
    for (const node of this.nodes.filter(({ id }) => id !== but)) {
      const tools = this.#toolsFor([node])
      await eventually(
        `${change} on controller ${node.id}`,
        async () => {
          if (!node.child.running) throw new Error(node.child.lastWords())
          const shown = await tools.run('configs', ['--describe', ...entity])
          return shown.includes(change) ? true : undefined
        },
        120_000,
      )
    }
    return true
  }

  #node(id: number): Controller {
    const found = this.nodes.find((node) => node.id === id)
    if (found === undefined) throw new Error(`controller ${id}: there is none`)
    return found
  }

  #toolsFor(nodes: readonly Controller[]): Tools {
    const addresses = nodes.map(({ address }) => address).join(',')
    return new Tools(addresses, '--bootstrap-controller')
  }

  #status(): Promise<string> {
    return this.#tools.run('quorum', ['describe', '--status'])
  }
}

/** Formatted, not started. */
async function controllers(): Promise<Controller[]> {
  const ids = [1, 2, 3]
  const ports = await freePorts(ids.length)
  const voters = ids.map((id, index) => `${id}@127.0.0.1:${ports[index]}`).join(',')
  const clusterId = newClusterId()
  const folder = temporaryFolder('mixed-quorum')
  return Promise.all(
    ids.map(async (id, index) => {
      const address = `127.0.0.1:${ports[index]}`
      const listener = `CONTROLLER://${address}`
      // Both kinds of controllers get the same file.
      const apache = await ApacheNode.adopt(join(folder, `node-${id}`), address, String(id), {
        ...TIMES,
        'process.roles': 'controller',
        'controller.quorum.voters': voters,
        listeners: listener,
        'advertised.listeners': listener,
      })
      const node = id === OURS ? await highwater(apache, clusterId) : apache
      if (node === apache) await apache.format(clusterId, LEVELS)
      return {
        id,
        address,
        logDir: apache.logDir,
        get child() {
          return node.child
        },
        launch: () => node.launch(),
        stop: () => node.stop(),
        kill: () => node.kill(),
      }
    }),
  )
}

async function highwater(apache: ApacheNode, clusterId: string): Promise<HighwaterNode> {
  const { configFile: file, bootstrap, logDir } = apache
  await runOk(process.execPath, [MAIN, 'format', '-t', clusterId, '-c', file])
  return HighwaterNode.create({ config: { file, bootstrap, logDir } })
}
