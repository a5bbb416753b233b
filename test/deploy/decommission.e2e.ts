/**
 * `highwater broker decommission` on four real nodes, while a client writes and another creates
 * topics. The first run of the command is killed in the middle of the moves.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'vitest'

import { partitionName, present } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { formatDirectories, readIdentity } from '#broker/quorum'
import {
  alterConfigs,
  createTopic,
  describeConfigs,
  describeLogDirs,
  describeTopics,
  findThrottles,
  listBrokers,
  listReassignments,
} from '#client/admin'
import type { Settings } from '../harness/broker.ts'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { MAIN } from '../harness/command.ts'
import { byDepth } from '../harness/depth.ts'
import { eventually } from '../harness/eventually.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { Child, temporaryFolder } from '../harness/processes.ts'

const LEAVING = 4
const PATIENCE_MS = 180_000
const RATE = 'leader.replication.throttled.rate'
const OPERATORS_RATE = '123456789'
/** The topics under load, each with one partition. The leaving broker leads two and follows two. */
const LOADED = {
  led: [4, 1, 2],
  followed: [2, 4, 3],
  last: [3, 1, 4],
  alone: [4],
}
/** With the first run's throttle, copying a topic's backlog would take minutes. */
const BACKLOG = Array.from({ length: 30 }, (_, index) => `${index} `.padEnd(200_000, '.'))

interface Scene {
  readonly cluster: HighwaterCluster
  readonly client: TestClient
  readonly load: Load
}

test('decommission: a broker leaves under load, although the command is killed halfway', async ({
  annotate,
}) => {
  const cluster = await clusterWithTwoDisks()
  const client = new TestClient(cluster.bootstrap)
  const load = new Load(client)
  const scene = { cluster, client, load }
  try {
    await cluster.start()
    await prepare(client)
    load.start()
    await runDry(scene)
    await killHalfway(scene)
    await runAgain(scene)
    await unregister(scene)
    await moveBetweenDisks(scene)
    await checkTopicsAndRecords(scene)
  } finally {
    await load.stop().catch(() => {}) // Its failure would hide that of a step.
    await client.close()
    await cluster.stop()
  }
  const writes = [...load.acknowledged.values()].flat().length
  await annotate(
    `${writes} records were written, and ${load.created} topics created since the cordon`,
  )
})

async function clusterWithTwoDisks(): Promise<HighwaterCluster> {
  const dataDir = temporaryFolder('decommission')
  const dirsOf = (id: number): string[] => [`${dataDir}/node-${id}`, `${dataDir}/node-${id}-b`]
  const settingsOf = (id: number): Settings => ({ 'log.dirs': dirsOf(id).join() })
  const cluster = await HighwaterCluster.create({
    nodes: 4,
    dataDir,
    settings: longTimeouts,
    settingsOf,
  })
  const io = nodeIo()
  for (const { id, logDir } of cluster.nodes) {
    const { clusterId } = present(readIdentity(io.disk, logDir), 'The first log dir is formatted')
    const dirs = { dirs: dirsOf(id), metadataLogDir: logDir, ignoreFormatted: true }
    await formatDirectories(io, { clusterId, nodeId: id, standalone: null, ...dirs })
  }
  return cluster
}

async function prepare(client: TestClient): Promise<void> {
  await eventually('four brokers', async () => {
    const up = (await listBrokers(client)).filter(({ isFenced }) => !isFenced)
    return up.length === 4 || undefined
  })
  for (const [name, replicas] of Object.entries(LOADED)) {
    const configs = { 'min.insync.replicas': String(Math.min(replicas.length, 2)) }
    await client.createTopic(name, { assignments: [replicas], configs })
    for (const value of BACKLOG) await client.mustWrite(name, value)
  }
  const rate = [{ name: RATE, value: OPERATORS_RATE }]
  await alterConfigs(client, { kind: 'broker', name: '1' }, rate, false)
}

function commandFor({ bootstrap }: HighwaterCluster): string[] {
  return ['broker', 'decommission', String(LEAVING), '-b', bootstrap]
}

/** Runs the command to its end, and returns its report. */
async function decommission(
  cluster: HighwaterCluster,
  ...flags: string[]
): Promise<Record<string, unknown>> {
  const { code, stdout, stderr } = await highwater([
    ...commandFor(cluster),
    '--format',
    'json',
    ...flags,
  ])
  assert.equal(code, 0, stdout + stderr)
  return JSON.parse(stdout) as Record<string, unknown>
}

/** The partitions that have a replica on the leaving broker. */
async function held(client: TestClient): Promise<string[]> {
  return (await describeTopics(client, null))
    .flatMap(({ partitions }) => partitions)
    .filter(({ replicas }) => replicas.includes(LEAVING))
    .map(partitionName)
}

/** A dry run names the moves and makes none. */
async function runDry({ cluster, client, load }: Scene): Promise<void> {
  await eventually('a new topic on the broker', () => load.landed.at(0))
  const { partitions, isVoter } = await decommission(cluster, '--dry-run')
  assert.ok((partitions as unknown[]).length > Object.keys(LOADED).length)
  assert.equal(isVoter, true)
  assert.deepEqual(await listReassignments(client), [])
}

/** The command is killed halfway, and its moves go on. */
async function killHalfway({ cluster, client, load }: Scene): Promise<void> {
  const child = new Child(process.execPath, [MAIN, ...commandFor(cluster), '--throttle', '20kB'])
  await child.waitForOutput(/cordon/, PATIENCE_MS)
  assert.match(child.stderr, /is cordoned/)
  load.forgetTopics()
  await child.waitForOutput(/still moving/, PATIENCE_MS)
  child.kill('SIGKILL')
  await child.ended
  assert.notDeepEqual(await listReassignments(client), [])
}

/** A second run empties the broker, and puts the former throttle back. */
async function runAgain({ cluster, client }: Scene): Promise<void> {
  assert.equal((await decommission(cluster, '--throttle', '50MB'))['state'], 'empty')
  assert.deepEqual(await held(client), [])
  assert.deepEqual(await findThrottles(client), { topics: [], brokers: [1] })
  const own = (await describeConfigs(client, { kind: 'broker', name: '1' }))
    .filter(({ source }) => source === 'broker')
    .map(({ name, value }) => [name, value])
  assert.deepEqual(own, [[RATE, OPERATORS_RATE]])
}

/** A third run unregisters the stopped broker. */
async function unregister({ cluster, client }: Scene): Promise<void> {
  await cluster.node(LEAVING).stop()
  assert.equal((await decommission(cluster, '--wait-for-stop'))['state'], 'unregistered')
  const ids = (await listBrokers(client)).map(({ id }) => id)
  assert.deepEqual(ids, [1, 2, 3])
}

/** A plan moves a replica to another disk, and creates one on the disk that it names. */
async function moveBetweenDisks({ cluster, client }: Scene): Promise<void> {
  const partition = { topic: 'led', partition: 0 }
  const dirOn = async (id: number, isHolding: boolean): Promise<string | undefined> => {
    const dirs = await describeLogDirs(client, id, [partition])
    return dirs.find(({ replicas }) => replicas.length > 0 === isHolding)?.path
  }
  const start = async (replicas: number[], dirs: unknown[]): Promise<void> => {
    const stdin = JSON.stringify({ partitions: [{ ...partition, replicas, log_dirs: dirs }] })
    const args = ['reassign', 'start', '-', '--wait', '-b', cluster.bootstrap]
    const { code, stderr } = await highwater(args, { stdin })
    assert.equal(code, 0, stderr)
  }
  const wanted = [await dirOn(1, false), await dirOn(3, false)]
  await start([1, 2], ['any', 'any'])
  await start([1, 2, 3], [wanted[0], 'any', wanted[1]])
  assert.deepEqual([await dirOn(1, true), await dirOn(3, true)], wanted)
}

/** No new topic has landed on the broker, and no record is lost. */
async function checkTopicsAndRecords({ client, load }: Scene): Promise<void> {
  await eventually('a topic from after the cordon', () => load.created > 0 || undefined)
  await load.stop()
  assert.deepEqual([load.landed, await held(client)], [[], []])
  for (const [name, values] of load.acknowledged) {
    assert.ok(values.length > 0)
    // A write that was sent again after a change of leader may be there twice.
    const found = [...new Set(await client.read(name))]
    assert.ok(found.join() === [...BACKLOG, ...values].join(), `${name} has other records`)
  }
}

/** Writes to each loaded topic, and creates topics that the controller places. */
class Load {
  readonly acknowledged = new Map(Object.keys(LOADED).map((name) => [name, [] as string[]]))
  /** How many topics were created, and those that got a replica on the leaving broker. */
  created = 0
  landed: string[] = []
  readonly #client: TestClient
  #ended: Promise<Array<PromiseSettledResult<void>>> = Promise.resolve([])
  #isStopped = false
  /** Counts the calls of {@link forgetTopics}. */
  #era = 0

  constructor(client: TestClient) {
    this.#client = client
  }

  start(): void {
    const writers = [...this.acknowledged].map(([name, values]) => this.#write(name, values))
    this.#ended = Promise.allSettled([...writers, this.#createTopics()])
  }

  /** Counts only the topics that are asked for from now on. */
  forgetTopics(): void {
    this.#era += 1
    this.created = 0
    this.landed = []
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    for (const result of await this.#ended) if (result.status === 'rejected') throw result.reason
  }

  async #write(name: string, values: string[]): Promise<void> {
    while (!this.#isStopped) {
      const value = `value ${values.length}`
      await this.#client.mustWrite(name, value)
      values.push(value)
      await sleep(byDepth(100, 100, 20))
    }
  }

  async #createTopics(): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      const era = this.#era
      const name = await eventually('a new topic', async () => {
        // A try that fails while the controller changes may have created its topic all the same.
        const wanted = { name: `new-${count++}`, partitions: 2, replicationFactor: 3 }
        return (await createTopic(this.#client, wanted)).name
      })
      const { partitions } = await eventually(name, () => this.#client.topic(name))
      if (era === this.#era) {
        this.created += 1
        if (partitions.some(({ replicaNodes }) => replicaNodes.includes(LEAVING)))
          this.landed.push(name)
      }
      await sleep(byDepth(750, 750, 250))
    }
  }
}
