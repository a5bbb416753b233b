/**
 * Three nodes of the last release get this version one by one, and one returns on the way. They are
 * under the load of exactly-once-load.py, a store, a state machine, a job queue, the schema registry and
 * a backup. At the end this version restores the whole cluster onto empty disks, where the load's
 * checks must pass once more.
 *
 * At the depth `long`, the commands of both versions also restore the load's topics in each mix.
 */
import assert from 'node:assert/strict'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { test } from 'vitest'
import type { ArchiverReport } from '#kafka/http-reports'
import type { Verdict } from '#storage/archive'
import { ArchivingCluster, asFlags } from '../backup/archiving-cluster.ts'
import { TestClient } from '../harness/client.ts'
import type { ClusterNode, HighwaterCluster } from '../harness/cluster.ts'
import { MAIN } from '../harness/command.ts'
import { byDepth, firstSeed, isLong } from '../harness/depth.ts'
import { required } from '../harness/install.ts'
import { freePorts, projectRoot, run, runOk, temporaryFolder } from '../harness/processes.ts'
import { CLUSTER_ID } from '../harness/test-world.ts'
import { fewCoordinators } from '../harness/transactions.ts'
import { Load } from '../soak/kill-load.ts'
import { runRounds } from '../soak/rounds.ts'
import type { CreateScene, Scene } from '../soak/rounds.ts'
import { installCommit, LAST_RELEASE, RESTARTS, startEarlier } from './earlier-version.ts'
import { JobWorkload, TRIMMED_TOPICS } from './job-workload.ts'
import { MachineWorkload } from './machine-workload.ts'
import { SchemaWorkload } from './schema-workload.ts'
import { StoreWorkload } from './store-workload.ts'
import { Repeater } from './workload.ts'
import type { Workload } from './workload.ts'

const NODES = 3
const SETTINGS = {
  ...fewCoordinators,
  'share.coordinator.state.topic.num.partitions': '3',
  'group.initial.rebalance.delay.ms': '500',
  'backup.interval.ms': byDepth('3000', '3000', '1000'),
}

test('a rolling upgrade from the last release, with programs and a backup, loses and repeats nothing', async ({
  annotate,
}) => {
  const [earlier = ''] = await required(installCommit(LAST_RELEASE))
  const url = pathToFileURL(temporaryFolder('backup')).href
  const figures = { rate: byDepth(20, 20, 500), seed: firstSeed }
  const create: CreateScene = async (python) => {
    const ports = await freePorts(NODES)
    const cluster = await startEarlier(earlier, {
      settings: { ...SETTINGS, 'backup.url': url },
      settingsOf: (id) => ({ 'schema.registry.listener': `127.0.0.1:${ports[id - 1]}` }),
    })
    const { bootstrap } = cluster
    const script = join(projectRoot, 'test', 'soak', 'exactly-once-load.py')
    const load = new Load(python, bootstrap, { ...figures, script })
    const workloads = [
      new StoreWorkload(bootstrap, earlier),
      new MachineWorkload(bootstrap, earlier),
      new JobWorkload(bootstrap, earlier),
      new SchemaWorkload(cluster),
    ]
    return new Upgrade(cluster, load, workloads, earlier, url)
  }
  await runRounds({ rounds: RESTARTS.length, ...figures }, create, annotate)
})

/** The topics `input-NAME` and `output-NAME`, from one point. */
interface Restored {
  readonly name: string
  /** How many records of `input` were acknowledged before the point was begun. */
  readonly inputsMin: number
  readonly circumstances: string
}

/** The broker with the oldest registration archives, so an earlier archiver reads from newer brokers. */
class Upgrade implements Scene {
  readonly calmMsMax = 200
  readonly load: Load
  readonly #cluster: HighwaterCluster
  readonly #workloads: readonly Workload[]
  readonly #backup: ArchivingCluster
  readonly #earlier: string
  readonly #url: string
  readonly #restored: Restored[] = []
  readonly #notes: string[] = []
  #roundCount = 0

  constructor(
    cluster: HighwaterCluster,
    load: Load,
    workloads: readonly Workload[],
    earlier: string,
    url: string,
  ) {
    this.load = load
    this.#cluster = cluster
    this.#workloads = workloads
    this.#backup = new ArchivingCluster(cluster)
    this.#earlier = earlier
    this.#url = url
  }

  async prepare(): Promise<void> {
    await this.#whenHealthy()
    await this.#backup.nextPoint()
  }

  async round(): Promise<void> {
    const round = this.#roundCount++
    const { id, isUpgrade } = RESTARTS[round] ?? assert.fail('there are no more restarts')
    const node = this.#cluster.node(id)
    await Promise.all(this.#workloads.map((it) => it.resume()))
    await node.stop()
    const stoppedMs = Date.now()
    node.launch(isUpgrade ? MAIN : this.#earlier)
    await node.ready()
    await this.#backup.whenInSync(node)
    await this.#whenHealthy()
    // Every worker commits a transaction in every mix of versions.
    await this.load.nextAck()
    const areAllUpgraded = round === RESTARTS.length - 1
    if (areAllUpgraded) {
      const doctor = ['doctor', '-b', this.#cluster.bootstrap, '--format', 'json']
      const { stdout } = await this.#backup.command(doctor)
      const { findings } = JSON.parse(stdout) as { findings: { severity: string }[] }
      assert(
        findings.every(({ severity }) => severity !== 'critical'),
        stdout,
      )
      for (const workload of this.#workloads) await workload.upgradePrograms?.()
    }

    if (isLong)
      await this.#restoreTopics(round, `node ${node.id} ${isUpgrade ? 'upgraded' : 'back'}`)
    await Promise.all(this.#workloads.map((it) => it.pauseAndCheck()))
    if (!areAllUpgraded) return
    // Finished jobs are no gaps.
    const { gaps } = await this.#backup.nextPoint()
    assert.deepEqual(
      gaps.filter(({ noticedMs }) => noticedMs > stoppedMs),
      [],
    )
  }

  async stop(): Promise<void> {
    for (const { name, inputsMin, circumstances } of this.#restored) {
      const { problems, inputs, outputs } = await this.#ask(`restored ${name}`)
      const line = `${circumstances}: restored ${String(inputs)} inputs and ${String(outputs)} outputs`
      assert.deepEqual(problems, [], line)
      assert(Number(inputs) >= inputsMin, `${line}, but ${inputsMin} inputs were acknowledged`)
      assert(Number(outputs) > 0, line)
      this.#notes.push(line)
    }
    const counts = await this.#ask('counts')
    assert.equal(counts['acknowledged'], counts['sent'], 'every write is acknowledged')
    assert(Number(counts['aborts']) > 0, 'some transactions are aborted')
    this.#notes.push(JSON.stringify(counts))
    await Promise.all(this.#workloads.map((it) => it.close()))

    const { point, gaps } = await this.#lastPoint()
    assert(point)
    assert.deepEqual(
      gaps.filter(({ topic }) => !TRIMMED_TOPICS.includes(topic)),
      [],
    )
    const verify = [MAIN, 'backup', 'verify', '--from', this.#url, '--format', 'json']
    const { problems } = JSON.parse((await run(process.execPath, verify)).stdout) as Verdict
    assert.deepEqual(
      problems.filter(({ code }) => code !== 'GAP'),
      [],
    )
    await this.#cluster.stop()
    assert.deepEqual(readdirSync(fileURLToPath(this.#url)), [CLUSTER_ID], 'the backup has one line')

    await this.#restoreCluster(point.id)
    await this.load.verify('finish')
    for (const workload of this.#workloads) {
      await workload.resume()
      await workload.pauseAndCheck()
      await workload.close()
      this.#notes.push(workload.summary)
    }
    await this.#cluster.stop()
  }

  notes(): string[] {
    return this.#notes
  }

  lastWords(): string {
    return this.#cluster.lastWords()
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#workloads.map((it) => it.close()))
    await this.#backup.killAll()
  }

  #whenHealthy(): Promise<unknown> {
    return this.#backup.json(['cluster', 'health', '--wait', '10m', '-b', this.#cluster.bootstrap])
  }

  #ask(command: string): Promise<Record<string, unknown>> {
    this.load.say(command)
    return this.load.answer()
  }

  /** Waits for two points, because the archiver may have begun the first before this call. */
  async #pointWithAllSoFar(): Promise<ArchiverReport> {
    await this.#backup.nextPoint()
    return this.#backup.nextPoint()
  }

  /** The load has ended, and an idle cluster writes no points. So this writes records meanwhile. */
  async #lastPoint(): Promise<ArchiverReport> {
    const client = new TestClient(this.#cluster.bootstrap)
    const writer = new Repeater(() => client.mustWrite('ticks', 'tick'))
    try {
      await client.createTopic('ticks')
      await writer.start()
      return await this.#pointWithAllSoFar()
    } finally {
      await writer.stop()
      await client.close()
    }
  }

  /** Empties all disks, restores them with this version, and starts it on the same ports. */
  async #restoreCluster(pointId: string): Promise<void> {
    const restoreNode = ({ properties }: ClusterNode, ...more: string[]) => {
      for (const dir of properties.get('log.dirs')?.split(',') ?? [])
        rmSync(dir, { recursive: true })
      const args = ['--point', pointId, ...more, ...asFlags(properties)]
      return this.#backup.json<{ clusterId: string }>(['backup', 'restore', ...args])
    }
    const { nodes } = this.#cluster
    const { clusterId } = await restoreNode(this.#cluster.node(1))
    await Promise.all(nodes.slice(1).map((node) => restoreNode(node, `--cluster-id=${clusterId}`)))
    for (const node of nodes) node.launch(MAIN)
    await Promise.all(nodes.map((node) => node.ready()))
    for (const node of nodes) await this.#backup.whenInSync(node)
  }

  async #restoreTopics(round: number, event: string): Promise<void> {
    const inputsMin = Number((await this.#ask('counts'))['acknowledged'])
    const { point, archiverId } = await this.#pointWithAllSoFar()
    assert(point)
    const name = String(round)
    const [first, second] = round % 2 === 0 ? [MAIN, this.#earlier] : [this.#earlier, MAIN]
    await Promise.all([
      this.#restoreTopic(first, 'input', name, point.id),
      this.#restoreTopic(second, 'output', name, point.id),
    ])
    this.#restored.push({ name, inputsMin, circumstances: `${event}, node ${archiverId} archives` })
  }

  #restoreTopic(program: string, topic: string, name: string, pointId: string): Promise<unknown> {
    const source = ['--from', this.#url, '--point', pointId, '--topic', topic]
    const target = ['--as', `${topic}-${name}`, '--bootstrap', this.#cluster.bootstrap]
    return runOk(process.execPath, [program, 'backup', 'restore', ...source, ...target])
  }
}
