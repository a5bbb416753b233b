/** The steps of pipeline.e2e.ts. Each needs those before it. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'

import type { PointSummary } from '#storage/archive'
import { HighwaterCluster, type ClusterNode } from '../harness/cluster.ts'
import { firstSeed } from '../harness/depth.ts'
import { Metrics } from '../harness/metrics.ts'
import { randomNumbers } from '../harness/random.ts'
import type { S3Server } from '../harness/s3.ts'
import { fewCoordinators } from '../harness/transactions.ts'
import { Load } from '../soak/kill-load.ts'
import { ArchivingCluster, asFlags } from './archiving-cluster.ts'

const PREFIX = 'pipeline'
const SETTINGS = { ...fewCoordinators, 'group.initial.rebalance.delay.ms': '0' }
/** Longer than the topic `state` keeps a tombstone. */
const OUTAGE_MS = 4000
/** After this time `doctor` warns of an old backup. */
const DOCTOR_MS = 60_000

/** By partition and offset. Null: the input was never acknowledged. */
type InputTimes = ReadonlyArray<ReadonlyArray<readonly [sentMs: number, ackedMs: number | null]>>

export class Story {
  readonly #s3: S3Server
  readonly #python: readonly string[]
  readonly #original: ArchivingCluster
  readonly #key: string
  readonly #load: Load
  /** The first exact point after each fault. */
  readonly #afterFaults: string[] = []
  readonly #random = randomNumbers(firstSeed)
  #beganMs = 0
  #points: readonly PointSummary[] = []
  #times: InputTimes = []

  private constructor(
    s3: S3Server,
    python: readonly string[],
    original: ArchivingCluster,
    key: string,
  ) {
    this.#s3 = s3
    this.#python = python
    this.#original = original
    this.#key = key
    this.#load = this.#loadOn(original.cluster)
  }

  static async create(s3: S3Server, python: readonly string[]): Promise<Story> {
    const key = randomBytes(32).toString('base64')
    const original = await ArchivingCluster.create({
      ...SETTINGS,
      ...s3.settings(PREFIX),
      'backup.encryption.key': key,
      'backup.interval.ms': '1000',
      'log.cleaner.backoff.ms': '300',
    })
    return new Story(s3, python, original, key)
  }

  /** Three nodes archive, and the cleaner removes tombstones. */
  async begin(): Promise<void> {
    await this.#original.start()
    await ask(this.#load, 'start')
    this.#beganMs = Date.now()
    await ask(this.#load, 'compacted')
    assert((await this.#original.nextPoint()).isEncrypted)
  }

  /** Archiving goes on after kill -9 of the archiver. */
  async killArchiver(): Promise<void> {
    const { archiverId } = await this.#original.nextPoint()
    const victim = this.#original.cluster.node(archiverId)
    await victim.kill()
    await this.#notePoint()
    await this.#bringBack(victim)
  }

  /** Archiving goes on after an outage of the store, in which a node is killed. */
  async loseStore(): Promise<void> {
    const { archiverId } = await this.#original.nextPoint()
    this.#s3.goAway()
    const victim = this.#original.cluster.node(((archiverId + this.#below(2)) % 3) + 1)
    await victim.kill()
    await this.#bringBack(victim)
    await this.#original.archiver('an old point', ({ ageMs }) => ageMs > OUTAGE_MS)
    await this.#s3.comeBack()
    await this.#notePoint()
  }

  /** A revoked key stops no producer, and does not go unnoticed. */
  async revokeKey(): Promise<void> {
    const original = this.#original
    this.#s3.isRevoked = true
    const { archiverId } = await original.archiver(
      'the report of the revoked key',
      (report) =>
        report.ageMs > DOCTOR_MS && report.troubles.join().includes('does not know the key'),
    )
    await this.#load.nextAck()
    const metrics = new Metrics(await original.http(original.cluster.node(archiverId), '/metrics'))
    assert(Number(metrics.value('highwater_backup_age_seconds')) >= DOCTOR_MS / 1000)
    assert(Number(metrics.value('highwater_backup_failures_total')) > 0)

    const { bootstrap, nodes } = original.cluster
    const http = nodes.map(({ properties }) => properties.get('http.listener')).join()
    const ofCluster = (...words: string[]) => original.command([...words, '--bootstrap', bootstrap])
    const [status, doctor] = await Promise.all([
      ofCluster('backup', 'status', '--http', http),
      ofCluster('doctor', '--http', http),
      ofCluster('config', 'get', 'broker', String(archiverId), '--all'),
    ])
    assert.match(status.stdout, /does not know the key/)
    assert.match(doctor.stdout, /The loss is unknown: the newest point cannot be confirmed/)
    assert.match(doctor.stdout, /backup-old[^]*does not know the key/)
    this.#s3.isRevoked = false
    await original.nextPoint()
  }

  /** All disks are lost, and the archive is whole. */
  async loseDisks(): Promise<void> {
    await this.#original.killAll()
    this.#times = (await ask(this.#load, 'history'))['times'] as InputTimes
    await this.#load.stop()
    for (const { logDir } of this.#original.cluster.nodes) rmSync(logDir, { recursive: true })
    const [{ points }] = await Promise.all([
      this.#original.json<{ points: PointSummary[] }>(['backup', 'list', ...this.#from]),
      this.#original.json(['backup', 'verify', ...this.#from]),
    ])
    this.#points = points
  }

  /** The newest exact point, those after the latest faults, and others by chance. */
  choosePoints(count: number): PointSummary[] {
    const exact = this.#points.filter(({ isExact, timeMs }) => isExact && timeMs > this.#beganMs)
    assert(exact.length >= count, `only ${exact.length} points are exact`)
    const ids = new Set([exact.at(-1)?.id, ...this.#afterFaults.slice(-Math.ceil(count / 2))])
    while (ids.size < count) ids.add(exact[this.#below(exact.length)]?.id)
    return exact.filter(({ id }) => ids.has(id))
  }

  summary(): string {
    const exact = this.#points.filter(({ isExact }) => isExact)
    const requests = this.#s3.requests.filter((request) => request.includes(PREFIX))
    return `${this.#times.flat().length} inputs; ${this.#points.length} points, ${exact.length} exact; ${requests.length} requests to the store`
  }

  /** Restores the point onto empty disks, and runs the pipeline there. Resolves with a note. */
  async restore(point: PointSummary, nodes: number): Promise<string> {
    // The checks read `state`, and a cleaner could take a tombstone away under them.
    const settings = { ...SETTINGS, 'log.cleaner.enable': 'false' }
    const cluster = await HighwaterCluster.create({ nodes, settings })
    const restoreNode = ({ logDir, properties }: ClusterNode, more: readonly string[]) => {
      // The harness has formatted it.
      rmSync(logDir, { recursive: true })
      const args = ['--point', point.id, ...more, ...this.#from, ...asFlags(properties)]
      return this.#original.json<{ clusterId: string }>(['backup', 'restore', ...args])
    }
    const { clusterId } = await restoreNode(cluster.node(1), [])
    const others = cluster.nodes.slice(1)
    await Promise.all(others.map((node) => restoreNode(node, [`--cluster-id=${clusterId}`])))
    const load = this.#loadOn(cluster)
    try {
      await cluster.start()
      const { problems, counts, done } = await ask(load, 'finish')
      assert.deepEqual(problems, [])
      this.#checkInputs(point, counts as number[])
      return `${point.id}: inputs ${String(counts)}, of which ${String(done)} were processed`
    } catch (cause) {
      throw new Error(`${point.id}\n${load.log}`, { cause })
    } finally {
      await Promise.all([load.stop(), ...cluster.nodes.map((node) => node.kill())])
    }
  }

  checkSecrets(): void {
    const said = this.#original.everythingSaid
    assert.match(said, /backup\.s3\.secret\.access\.key/, 'the settings were shown')
    assert(!said.includes(this.#s3.secret), "found the store's secret")
    assert(!said.includes(this.#key), 'found the encryption key')
    assert.doesNotMatch(said, /Signature=\w/)
  }

  explain(cause: unknown): Error {
    const events = this.#original.everythingSaid.match(/^.*"event":"backup\..*$/gm) ?? []
    const reason = cause instanceof Error ? cause.message : String(cause)
    return new Error([reason, ...events.slice(-8), this.#load.log].join('\n'), { cause })
  }

  async close(): Promise<void> {
    await Promise.all([this.#load.stop(), this.#original.killAll()])
  }

  /** A key that can only read is enough. */
  get #from(): string[] {
    const settings = { ...this.#s3.settings(PREFIX, 'reader'), 'backup.encryption.key': this.#key }
    return asFlags(Object.entries(settings))
  }

  #below(end: number): number {
    return Math.floor(this.#random() * end)
  }

  #loadOn({ bootstrap }: HighwaterCluster): Load {
    const script = join(import.meta.dirname, 'pipeline.py')
    return new Load(this.#python, bootstrap, { script, rate: 90, seed: this.#below(1_000_000) })
  }

  async #notePoint(): Promise<void> {
    const { point } = await this.#original.nextPoint()
    assert(point)
    this.#afterFaults.push(point.id)
  }

  async #bringBack(node: ClusterNode): Promise<void> {
    await this.#original.start([node])
    await Promise.all([this.#original.whenInSync(node), this.#load.nextAck()])
  }

  /**
   * A point's time is the end of its reading, which began after the point before. So it has every
   * input that was acknowledged by then, and none that was sent after its own time.
   */
  #checkInputs(point: PointSummary, counts: readonly number[]): void {
    const earlierMs = this.#points[this.#points.indexOf(point) - 1]?.timeMs ?? 0
    for (const [partition, times] of this.#times.entries()) {
      const least = times.findLastIndex(([, ackedMs]) => (ackedMs ?? Infinity) < earlierMs) + 1
      const most = times.filter(([sentMs]) => sentMs < point.timeMs + 1).length
      const count = counts[partition] ?? -1
      assert(
        count >= least && count <= most,
        `input-${partition} has ${count} records; wanted ${least} to ${most}`,
      )
    }
  }
}

function ask(load: Load, command: string): Promise<Record<string, unknown>> {
  load.say(command)
  return load.answer()
}
