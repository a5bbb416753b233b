/** Three real nodes that archive, and what they say about it. */
import assert from 'node:assert/strict'
import type { ArchiverReport, BackupReport } from '#kafka/http-reports'
import type { Settings } from '../harness/broker.ts'
import { highwater } from '../harness/cli.ts'
import { HighwaterCluster, type ClusterNode } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { freePorts, type Child, type Finished } from '../harness/processes.ts'

const PATIENCE_MS = 180_000

export class ArchivingCluster {
  readonly cluster: HighwaterCluster
  /** What commands printed, and what the nodes answered over HTTP. */
  readonly #answers: string[] = []
  /** Every process that a node has had. */
  readonly #children: Child[] = []

  constructor(cluster: HighwaterCluster) {
    this.cluster = cluster
  }

  static async create(settings: Settings): Promise<ArchivingCluster> {
    const ports = await freePorts(3)
    const settingsOf = (id: number) => ({ 'http.listener': `127.0.0.1:${ports[id - 1]}` })
    return new ArchivingCluster(await HighwaterCluster.create({ settings, settingsOf }))
  }

  get everythingSaid(): string {
    const logs = this.#children.flatMap(({ stdout, stderr }) => [stdout, stderr])
    return [...this.#answers, ...logs].join('\n')
  }

  async start(nodes = this.cluster.nodes): Promise<void> {
    for (const node of nodes) {
      node.launch()
      this.#children.push(node.child)
    }
    await Promise.all(nodes.map((node) => node.ready()))
  }

  async killAll(): Promise<void> {
    const running = this.cluster.nodes.filter(({ isRunning }) => isRunning)
    await Promise.all(running.map((node) => node.kill()))
  }

  async http(node: ClusterNode, path: string): Promise<string> {
    const response = await fetch(`http://${node.properties.get('http.listener')}${path}`)
    const text = await response.text()
    this.#answers.push(text)
    return text
  }

  /** Runs `highwater`. */
  async command(args: readonly string[]): Promise<Finished> {
    const finished = await highwater(args)
    this.#answers.push(finished.stdout, finished.stderr)
    return finished
  }

  /** Runs a command that must succeed, and reads its JSON. */
  async json<T>(args: readonly string[]): Promise<T> {
    const { code, stdout, stderr } = await this.command([...args, '--format', 'json'])
    assert.equal(code, 0, `highwater ${args.slice(0, 2).join(' ')}: ${stderr}${stdout}`)
    return JSON.parse(stdout) as T
  }

  /** Waits for an archiver whose report is as wanted. */
  archiver(what: string, isWanted: (report: ArchiverReport) => boolean): Promise<ArchiverReport> {
    const look = async (): Promise<ArchiverReport> => {
      const running = this.cluster.nodes.filter(({ isRunning }) => isRunning)
      const texts = await Promise.all(running.map((node) => this.http(node, '/api/backup')))
      const found = texts
        .map((text) => JSON.parse(text) as BackupReport)
        .filter((report) => report.role === 'archiver')
        .find(isWanted)
      assert(found, texts.join('\n'))
      return found
    }
    return eventually(what, look, PATIENCE_MS)
  }

  /** Waits for an exact point from after this moment. */
  nextPoint(): Promise<ArchiverReport> {
    const nowMs = Date.now()
    return this.archiver('a new point', ({ point }) => point !== null && point.timeMs > nowMs)
  }

  async whenInSync(node: ClusterNode): Promise<void> {
    const url = `http://${node.properties.get('http.listener')}/health/in-sync`
    const probe = async () => (await fetch(url)).ok || undefined
    await eventually(`node ${node.id} in sync`, probe, PATIENCE_MS)
  }
}

export function asFlags(settings: Iterable<readonly [string, string]>): string[] {
  return [...settings].flatMap((pair) => ['--set', pair.join('=')])
}
