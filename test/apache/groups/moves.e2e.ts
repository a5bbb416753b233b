/**
 * A cluster of one Highwater node, which is also the controller, and one broker of the newest Apache
 * Kafka. A consumer group and a share group work while the three roles that serve them move.
 *
 * @module-tag long
 */
import { join } from 'node:path'
import { test } from 'vitest'

import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { alterReassignments, electLeaders } from '#client/admin'
import { expect, expectEqual } from '../../clients/records.ts'
import { ApacheNode, kafkaJars, newClusterId, newestVersion } from '../../harness/apache.ts'
import { testsApache, type Settings } from '../../harness/broker.ts'
import { TestClient } from '../../harness/client.ts'
import { MAIN } from '../../harness/command.ts'
import { eventually } from '../../harness/eventually.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { freePorts, runOk, temporaryFolder } from '../../harness/processes.ts'
import { Tools } from '../tools/tools.ts'
import { deadLetters, QUICK_GROUPS, withDeadLetters } from './common.ts'
import { GroupLoad } from './load.ts'

const [HIGHWATER, APACHE] = [1, 2]
/** Each role goes with the leadership of a topic. */
const ROLES = {
  'group coordinator': { topic: OFFSETS_TOPIC, partitionCount: 1 },
  'share coordinator': { topic: SHARE_STATE_TOPIC, partitionCount: 1 },
  leader: { topic: 'load', partitionCount: 4 },
}
type Role = keyof typeof ROLES
/** From all roles on Highwater through each of the eight placements, and back. */
const TOUR: readonly Role[] = [
  'group coordinator',
  'leader',
  'group coordinator',
  'share coordinator',
  'group coordinator',
  'leader',
  'group coordinator',
  'share coordinator',
]

const SETTINGS: Settings = {
  ...QUICK_GROUPS,
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '2',
  'share.coordinator.state.topic.replication.factor': '2',
  'default.replication.factor': '2',
  'auto.leader.rebalance.enable': 'false',
  'broker.session.timeout.ms': '60000',
}

/** How often the roles make their tour. */
const ROUNDS = 5

if (!testsApache) {
  test('both kinds go on while coordinators and leaders move between the brokers', async ({
    annotate,
  }) => {
    const nodes = await startNodes()
    const { bootstrap } = nodes[0]
    const client = new TestClient(bootstrap)
    const load = new GroupLoad(bootstrap, await kafkaJars('newest'))
    try {
      await annotate(await new Tour(client, load).run(new Tools(bootstrap), nodes[1]))
    } catch (cause) {
      throw new Error(`Highwater: ${nodes[0].child.lastWords()}`, { cause })
    } finally {
      await client.close()
      await load.end()
      await Promise.all(nodes.map((node) => node.kill()))
    }
  })
}

async function startNodes(): Promise<readonly [HighwaterNode, ApacheNode]> {
  const [ours, theirs, controller] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const filesOf = (id: number, address = '', settings: Settings = {}): Promise<ApacheNode> => {
    const logDir = join(temporaryFolder('groups'), 'data')
    const place = {
      'controller.quorum.voters': `${HIGHWATER}@${controller}`,
      'broker.rack': `rack-${id}`,
    }
    return ApacheNode.adopt(
      logDir,
      address,
      String(id),
      { ...SETTINGS, ...place, ...settings },
      newestVersion,
    )
  }
  const {
    configFile: file,
    bootstrap,
    logDir,
  } = await filesOf(HIGHWATER, ours, {
    listeners: `PLAINTEXT://${ours},CONTROLLER://${controller}`,
  })
  const highwater = await HighwaterNode.create({ config: { file, bootstrap, logDir } })
  const apache = await filesOf(APACHE, theirs, {
    'process.roles': 'broker',
    listeners: `PLAINTEXT://${theirs}`,
  })
  const clusterId = newClusterId()
  const format = [MAIN, 'format', '-t', clusterId, '-c', file, '--release-version', '4.4']
  await Promise.all([
    runOk(process.execPath, format).then(() => highwater.start()),
    apache.format(clusterId).then(() => apache.start()),
  ])
  return [highwater, apache]
}

/**
 * If Apache Kafka cannot read a dead record, as when it has just lost the partition, it writes a dead
 * letter with only headers (ShareGroupDLQRecordFetcher). That may stay the record's only letter. Its
 * log tells how often it has happened.
 */
function unreadCount({ child }: ApacheNode): number {
  const reads = child.stderr.matchAll(/Total offsets requested: (\d+), Records found: (\d+)/g)
  return [...reads].reduce((sum, [, wanted, found]) => sum + Number(wanted) - Number(found), 0)
}

/** The value of the record that a dead letter's headers name. The producer deals its numbers out in turn. */
function valueNamedBy(headers: readonly string[]): string {
  const numberOf = (name: string): number =>
    Number(headers.find((header) => header.startsWith(`__dlq.errors.${name}=`))?.split('=')[1])
  return String(numberOf('offset') * ROLES.leader.partitionCount + numberOf('partition'))
}

class Tour {
  readonly #client: TestClient
  readonly #load: GroupLoad
  readonly #places = new Map<Role, number>()

  constructor(client: TestClient, load: GroupLoad) {
    this.#client = client
    this.#load = load
  }

  /** Returns a note on the work that was done. */
  async run(tools: Tools, apache: ApacheNode): Promise<string> {
    const load = this.#load
    await this.#prepare(tools)
    load.start('producer', 'classic', 'worker-1')
    await load.progress(1)
    // The running classic group becomes a consumer group, and keeps its classic member.
    load.start('static', 'pattern', 'worker-2')
    await this.#settle(3, 2)
    for (let round = 0; round < ROUNDS; round++) {
      for (const [index, role] of TOUR.entries()) {
        await this.#moveUnnoticed(role)
        // Apache Kafka computes targets that Highwater then loads.
        if (index === 0) await this.#join(round)
      }
      await Promise.all([load.stop(`guest-${round}`), load.stop(`worker-guest-${round}`)])
      await this.#settle(3, 2)
    }
    const written = await load.drain()
    const rejected = written.filter((value) => value.endsWith('00')).toSorted()
    await eventually('a dead letter for each rejected record', async () => {
      const letters = await deadLetters(this.#client)
      const named = letters.map(({ headers }) => valueNamedBy(headers))
      expectEqual('dead letters', [...new Set(named)].toSorted(), rejected)
      const others = letters.filter(({ value }, index) => value !== named[index])
      expect(
        `only Apache Kafka writes dead letters without the value: ${JSON.stringify(others)}`,
        others.every(({ value }) => value === 'null') && others.length <= unreadCount(apache),
      )
      return true
    })
    return `${ROUNDS * TOUR.length} moves, ${written.length} records, ${rejected.length} dead letters`
  }

  async #prepare(tools: Tools): Promise<void> {
    const client = this.#client
    const { topic, partitionCount } = ROLES.leader
    const assignments = Array.from({ length: partitionCount }, () => [HIGHWATER, APACHE])
    await eventually(
      'both brokers',
      async () => (await client.metadata([])).brokers.length === 2 || undefined,
    )
    await client.createTopic(topic, { assignments })
    await withDeadLetters(client, tools, 'workers')
    const { topicId } = await client.state(topic)
    const node = await client.node(HIGHWATER)
    // Asking for a coordinator creates its topic.
    for (const [keyType, key] of [
      [0, 'readers'],
      [2, `workers:${topicId}:0`],
    ] as const) {
      await node.send(kafka.FindCoordinatorRequest, kafka.FindCoordinatorResponse, {
        keyType,
        coordinatorKeys: [key],
      })
    }
    for (const role of new Set(TOUR)) await this.#place(role, HIGHWATER)
  }

  async #join(round: number): Promise<void> {
    this.#load.start(`guest-${round}`, `worker-guest-${round}`)
    await this.#settle(4, 3)
  }

  async #moveUnnoticed(role: Role): Promise<void> {
    const rebalancing = () => this.#load.details('assigned|revoked|refused')
    const before = { groups: await this.#groups(), events: rebalancing() }
    const to = this.#places.get(role) === HIGHWATER ? APACHE : HIGHWATER
    const title = `the ${role} moves to ${to === APACHE ? 'Apache Kafka' : 'Highwater'}`
    try {
      await this.#place(role, to)
      await this.#groups()
      // This takes several heartbeat intervals, because the producer sets the pace.
      await this.#load.progress(20)
      expectEqual('the groups', await this.#groups(), before.groups)
      expectEqual('what members noticed', rebalancing().slice(before.events.length), [])
    } catch (cause) {
      throw new Error(title, { cause })
    }
  }

  async #place(role: Role, id: number): Promise<void> {
    const { topic, partitionCount } = ROLES[role]
    const replicas = id === HIGHWATER ? [HIGHWATER, APACHE] : [APACHE, HIGHWATER]
    const partitions = Array.from({ length: partitionCount }, (_, partition) => ({
      topic,
      partition,
      replicas,
    }))
    await this.#client.whenInSync(topic, replicas)
    await alterReassignments(this.#client, partitions)
    await eventually(`${topic} to be led by ${id}`, async () => {
      await electLeaders(await this.#client.controller(), 'preferred', partitions)
      const { topics } = await this.#client.metadata([topic])
      return topics[0]?.partitions.every(({ leaderId }) => leaderId === id) || undefined
    })
    this.#places.set(role, id)
  }

  /** Waits until both groups are stable with so many members, and all of them work. */
  async #settle(readerCount: number, workerCount: number): Promise<void> {
    await eventually(
      'stable groups',
      async () => {
        const groups = await this.#groups()
        const found = groups.map(({ state, epoch, members }) => [
          state,
          members.length,
          members.every((one) => one.epoch === epoch),
        ])
        expectEqual('groups', found, [
          ['Stable', readerCount, true],
          ['Stable', workerCount, true],
        ])
        expect(
          'the pattern is resolved',
          groups[0]?.members.every(({ partitions }) => partitions.length > 0) === true,
        )
        return true
      },
      180_000,
    )
    await this.#load.progress(5)
  }

  /** Both groups as their coordinator describes them, once it has loaded them. */
  #groups() {
    return eventually('the descriptions of both groups', async () => {
      const node = await this.#client.node(this.#places.get('group coordinator') ?? HIGHWATER)
      const of = (groupId: string) => ({ groupIds: [groupId], includeAuthorizedOperations: false })
      const answers = await Promise.all([
        node.send(
          kafka.ConsumerGroupDescribeRequest,
          kafka.ConsumerGroupDescribeResponse,
          of('readers'),
        ),
        node.send(kafka.ShareGroupDescribeRequest, kafka.ShareGroupDescribeResponse, of('workers')),
      ])
      return [...answers[0].groups, ...answers[1].groups].map((group) => {
        expectEqual(`the error for ${group.groupId}`, kafka.errorName(group.errorCode), 'NONE')
        const members = group.members.map(({ memberId, memberEpoch, assignment }) => ({
          memberId,
          epoch: memberEpoch,
          partitions: assignment.topicPartitions
            .flatMap(({ partitions }) => partitions)
            .toSorted((a, b) => a - b),
        }))
        members.sort((a, b) => a.memberId.localeCompare(b.memberId))
        return { state: group.groupState, epoch: group.groupEpoch, members }
      })
    })
  }
}
