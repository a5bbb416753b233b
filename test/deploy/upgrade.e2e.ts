/**
 * docs/operations/upgrade.md, under the load of exactly-once-load.py: three nodes that the last release
 * has formatted and run get this version one by one, and one returns on the way. They set no numbers of
 * replicas, so the defaults apply.
 */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'

import { healthOf, lookAtCluster, minInsyncReplicas, problemsOf } from '#client/admin'
import { TestClient } from '../harness/client.ts'
import type { ClusterNode, HighwaterCluster } from '../harness/cluster.ts'
import { MAIN } from '../harness/command.ts'
import { byDepth, firstSeed } from '../harness/depth.ts'
import { eventually } from '../harness/eventually.ts'
import { required } from '../harness/install.ts'
import { projectRoot } from '../harness/processes.ts'
import { fewCoordinators } from '../harness/transactions.ts'
import { Load } from '../soak/kill-load.ts'
import { runRounds } from '../soak/rounds.ts'
import type { CreateScene, Scene } from '../soak/rounds.ts'
import { installCommit, LAST_RELEASE, RESTARTS, startEarlier } from './earlier-version.ts'

const NODES = 3
const PATIENCE_MS = 300_000

/** Two topics with fewer replicas than the default. */
const FEW_COPIES = ['one', 'two']

/** So each version opens closed and compacted segments, and metadata snapshots, of the other. */
const SETTINGS = {
  ...fewCoordinators,
  'group.initial.rebalance.delay.ms': '500',
  'log.roll.ms': '2000',
  'log.cleaner.backoff.ms': '500',
  'metadata.log.max.record.bytes.between.snapshots': '4096',
}

test('a rolling upgrade from the last release loses and repeats nothing, and topics keep their replicas', async ({
  annotate,
}) => {
  const [earlier = ''] = await required(installCommit(LAST_RELEASE))
  const figures = { rate: byDepth(50, 50, 2_000), seed: firstSeed }
  const create: CreateScene = async (python) => {
    const cluster = await startEarlier(earlier, { hasDefaults: true, settings: SETTINGS })
    const script = join(projectRoot, 'test', 'soak', 'exactly-once-load.py')
    const load = new Load(python, cluster.bootstrap, { ...figures, script })
    return new Upgrade(cluster, load, earlier)
  }
  await runRounds({ rounds: RESTARTS.length, ...figures }, create, annotate)
})

async function whenInSync({ id, properties }: ClusterNode): Promise<void> {
  const url = `http://${properties.get('http.listener')}/health/in-sync`
  const probe = async (): Promise<true> => {
    const response = await fetch(url)
    assert(response.ok, await response.text())
    return true
  }
  await eventually(`node ${id} in sync`, probe, PATIENCE_MS)
}

async function secondsOf(work: Promise<unknown>): Promise<string> {
  const startMs = performance.now()
  await work
  return `${((performance.now() - startMs) / 1000).toFixed(1)} s`
}

/** Each round restarts one node with the other version. */
class Upgrade implements Scene {
  readonly calmMsMax = 500
  readonly load: Load
  readonly #cluster: HighwaterCluster
  readonly #client: TestClient
  readonly #earlier: string
  readonly #notes: string[] = []
  /** What each of `FEW_COPIES` has acknowledged. */
  readonly #written: string[] = []
  #replicas = new Map<string, unknown>()
  #counts: Record<string, unknown> = {}

  constructor(cluster: HighwaterCluster, load: Load, earlier: string) {
    this.load = load
    this.#cluster = cluster
    this.#client = new TestClient(cluster.bootstrap, 10_000)
    this.#earlier = earlier
  }

  async prepare(): Promise<void> {
    await this.#client.createTopic('one', { replicationFactor: 1 })
    await this.#client.createTopic('two', { replicationFactor: 2 })
    await this.#whenHealthy()
    this.#replicas = await this.#listReplicas()
  }

  async round(): Promise<void> {
    const round = this.#notes.length
    const { id, isUpgrade } = RESTARTS[round] ?? assert.fail('there are no more restarts')
    const node = this.#cluster.node(id)
    const stop = await secondsOf(node.stop())
    node.launch(isUpgrade ? MAIN : this.#earlier)
    const start = await secondsOf(node.ready())
    const inSync = await secondsOf(whenInSync(node))
    await this.#whenHealthy()
    // Every worker commits a transaction in every mix of versions.
    const commits = await secondsOf(this.load.nextAck())
    await this.#checkTopics(String(round))
    if (round === RESTARTS.length - 1) await this.#checkDefaults()
    this.#notes.push(
      `node ${id} ${isUpgrade ? 'upgraded' : 'back'}: stop ${stop}, start ${start}, in sync ${inSync}, commits ${commits}`,
    )
  }

  async stop(): Promise<void> {
    this.load.say('counts')
    this.#counts = await this.load.answer()
    await this.#cluster.stop()
  }

  notes(): string[] {
    return [...this.#notes, JSON.stringify(this.#counts)]
  }

  judge(): void {
    const { sent, acknowledged, aborts } = this.#counts
    assert.equal(acknowledged, sent, 'every write is acknowledged')
    assert(Number(aborts) > 0, 'some transactions are aborted')
    for (const { id, logDir } of this.#cluster.nodes) {
      const files = readdirSync(logDir, { recursive: true, encoding: 'utf8' })
      const hasSnapshot = files.some((file) => /__cluster_metadata-0.*\.checkpoint$/.test(file))
      assert(hasSnapshot, `node ${id} has a snapshot of the metadata`)
    }
  }

  lastWords(): string {
    return this.#cluster.lastWords()
  }

  async close(): Promise<void> {
    await this.#client.close()
    await Promise.all(this.#cluster.nodes.map((node) => node.kill()))
  }

  /** As `highwater cluster health --wait`. */
  async #whenHealthy(): Promise<void> {
    const look = async (): Promise<true> => {
      const health = healthOf(await lookAtCluster(this.#client), NODES)
      assert(health.isHealthy, problemsOf(health).join(' '))
      return true
    }
    await eventually('a healthy cluster', look, PATIENCE_MS)
  }

  /** By topic: the replicas of each partition. */
  async #listReplicas(): Promise<Map<string, Array<readonly number[]>>> {
    const { topics } = await this.#client.metadata(null)
    return new Map(
      topics.map(({ name, partitions }) => [
        name ?? '',
        partitions
          .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
          .map((it) => it.replicaNodes),
      ]),
    )
  }

  async #checkTopics(value: string): Promise<void> {
    const replicas = await this.#listReplicas()
    for (const [topic, before] of this.#replicas)
      assert.deepEqual(replicas.get(topic), before, topic)
    this.#written.push(value)
    for (const topic of FEW_COPIES) {
      await this.#client.mustWrite(topic, value)
      // The writer retries without idempotence.
      assert.deepEqual([...new Set(await this.#client.read(topic))], this.#written)
    }
  }

  async #checkDefaults(): Promise<void> {
    await this.#client.createTopic('new')
    const look = async (): Promise<true> => {
      assert.equal((await this.#listReplicas()).get('new')?.[0]?.length, NODES)
      const minimums = await minInsyncReplicas(
        this.#client,
        [...FEW_COPIES, 'input', 'new'],
        () => {},
      )
      assert.deepEqual(Object.fromEntries(minimums), { one: 1, two: 1, input: 2, new: 2 })
      return true
    }
    await eventually('the defaults', look)
  }
}
