/**
 * docs/operations/upgrade.md, under the load of exactly-once-load.py: three nodes that an earlier
 * commit has formatted and run get this version one by one, and then the earlier one again.
 *
 * @module-tag long
 */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'

import {
  alterConfigs,
  describeLogDirs,
  healthOf,
  lookAtCluster,
  problemsOf,
  updateFeatures,
} from '../../src/client/admin/index.ts'
import { METADATA_VERSION, METADATA_VERSION_LATEST } from '../../src/metadata/index.ts'
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from '../../src/protocol/index.ts'
import { TestClient } from '../harness/client.ts'
import type { ClusterNode, HighwaterCluster } from '../harness/cluster.ts'
import { MAIN } from '../harness/command.ts'
import { firstSeed } from '../harness/depth.ts'
import { required } from '../harness/install.ts'
import { projectRoot } from '../harness/processes.ts'
import { eventually } from '../harness/eventually.ts'
import { fewCoordinators } from '../harness/transactions.ts'
import { Load } from '../soak/kill-load.ts'
import { runRounds } from '../soak/rounds.ts'
import type { CreateScene, Scene } from '../soak/rounds.ts'
import { installCommit, startEarlier } from './earlier-version.ts'

const COMMIT = '2f6ef72'
const NODES = 3
/** Each node there, and each node back. */
const RESTARTS_PER_TRIP = 2 * NODES
const PATIENCE_MS = 300_000

/** So each version opens closed and compacted segments, and metadata snapshots, of the other. */
const SETTINGS = {
  ...fewCoordinators,
  'group.initial.rebalance.delay.ms': '500',
  'log.roll.ms': '2000',
  'log.cleaner.backoff.ms': '500',
  'metadata.log.max.record.bytes.between.snapshots': '4096',
}

test(`a rolling upgrade from ${COMMIT}, and the way back, lose and repeat nothing`, async ({
  annotate,
}) => {
  const [earlier = ''] = await required(installCommit(COMMIT))
  const rounds = RESTARTS_PER_TRIP * 5
  const figures = { rate: 2_000, seed: firstSeed }
  const create: CreateScene = async (python, random) => {
    const cluster = await startEarlier(earlier, NODES, SETTINGS)
    const script = join(projectRoot, 'test', 'soak', 'exactly-once-load.py')
    const load = new Load(python, cluster.bootstrap, { ...figures, script })
    return new Trips(cluster, load, earlier, random)
  }
  await runRounds({ rounds, ...figures }, create, annotate)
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

/** Moves each of the broker's replicas to its other log dir, and waits for the end. */
async function swapLogDirs(client: TestClient, id: number): Promise<void> {
  const dirs = await describeLogDirs(client, id, null)
  const swapped = dirs.map(({ path }, index) => ({
    path,
    replicas: dirs[1 - index]?.replicas ?? [],
  }))
  const node = await client.node(id)
  await node.send(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, {
    dirs: swapped.map(({ path, replicas }) => ({
      path,
      topics: Array.from(
        Map.groupBy(replicas, ({ topic }) => topic),
        ([name, ofTopic]) => ({ name, partitions: ofTopic.map(({ partition }) => partition) }),
      ),
    })),
  })
  const namesIn = (some: typeof swapped): string[][] =>
    some.map(({ replicas }) => replicas.map((it) => `${it.topic}-${it.partition}`).toSorted())
  const countIn = (some: typeof swapped): number => namesIn(some).flat().length
  // A replica is listed in both log dirs until its move ends. Each move copies dozens of segments,
  // and they wait for each other, so each has its own deadline.
  for (let movesLeft = countIn(swapped) - 1; movesLeft >= 0; movesLeft--) {
    const look = async (): Promise<true> => {
      const current = await describeLogDirs(client, id, null)
      assert(countIn(current) <= countIn(swapped) + movesLeft, namesIn(current).join('; '))
      return true
    }
    await eventually(`all but ${movesLeft} moves on node ${id}`, look, PATIENCE_MS)
  }
  assert.deepEqual(namesIn(await describeLogDirs(client, id, null)), namesIn(swapped))
}

async function secondsOf(work: Promise<unknown>): Promise<string> {
  const startMs = performance.now()
  await work
  return `${((performance.now() - startMs) / 1000).toFixed(1)} s`
}

/** Each round restarts one node with the other version. */
class Trips implements Scene {
  readonly calmMsMax = 500
  readonly load: Load
  readonly #cluster: HighwaterCluster
  readonly #client: TestClient
  readonly #earlier: string
  readonly #random: () => number
  readonly #notes: string[] = []
  #isUpgrading = false
  /** The nodes that have yet to get the version. */
  #waiting: ClusterNode[] = []
  #counts: Record<string, unknown> = {}

  constructor(cluster: HighwaterCluster, load: Load, earlier: string, random: () => number) {
    this.load = load
    this.#cluster = cluster
    this.#client = new TestClient(cluster.bootstrap, 10_000)
    this.#earlier = earlier
    this.#random = random
  }

  prepare(): Promise<void> {
    return this.#whenHealthy()
  }

  async round(): Promise<void> {
    if (this.#waiting.length === 0) {
      this.#isUpgrading = !this.#isUpgrading
      this.#waiting = [...this.#cluster.nodes]
    }
    const [node] = this.#waiting.splice(Math.floor(this.#random() * this.#waiting.length), 1)
    assert(node)
    const stop = await secondsOf(node.stop())
    node.launch(this.#isUpgrading ? MAIN : this.#earlier)
    const start = await secondsOf(node.ready())
    const inSync = await secondsOf(this.#isUpgrading ? whenInSync(node) : this.#whenHealthy())
    // Every worker commits a transaction in every mix of versions.
    const commits = await secondsOf(this.load.nextAck())
    this.#notes.push(
      `node ${node.id} ${this.#isUpgrading ? 'upgraded' : 'back'}: stop ${stop}, start ${start}, in sync ${inSync}, commits ${commits}`,
    )
    if (!this.#isUpgrading) return
    await this.#checkNewLevel()
    if (this.#waiting.length > 0) return
    await this.#rollLessOften()
    await this.#useAndUndo(node)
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

  /**
   * A move's time grows with the segments, and the segments grow with the time. If the load's topics
   * kept rolling every two seconds, each trip on a busy machine would take a multiple of the last.
   */
  async #rollLessOften(): Promise<void> {
    const changes = [{ name: 'segment.ms', value: '20000' }]
    for (const name of ['input', 'output'])
      await alterConfigs(this.#client, { kind: 'topic', name }, changes, false)
  }

  /** Leaves the traces of what only this version can do. The earlier one must cope with them. */
  async #useAndUndo({ id }: ClusterNode): Promise<void> {
    await swapLogDirs(this.#client, id)
    const broker = { kind: 'broker', name: String(id) } as const
    for (const value of ['*', null]) {
      await alterConfigs(this.#client, broker, [{ name: 'cordoned.log.dirs', value }], false)
    }
  }

  /** A level that only this version knows is on offer when all nodes run it, and not before. */
  async #checkNewLevel(): Promise<void> {
    const levels = [{ name: METADATA_VERSION, level: METADATA_VERSION_LATEST }]
    const dryRun = (): Promise<void> => updateFeatures(this.#client, levels, 'upgrade', true)
    if (this.#waiting.length > 0) await assert.rejects(dryRun(), /INVALID_UPDATE_VERSION/)
    else await eventually('the new level', () => dryRun().then(() => true), PATIENCE_MS)
  }
}
