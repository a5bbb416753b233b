/**
 * Runs one node on its simulated machine, as `highwater start` does on a real one. It can also
 * stop, kill or pause the node, and cut its power.
 */
import { nodeUsage } from '#foundation/io'
import type { Io } from '#foundation/io'
import type { Machine, SimProcess } from '#foundation/simulated'
import {
  DEAD_LETTERS_SINCE,
  defaultFeatureLevels,
  KRAFT_VERSION,
  METADATA_VERSION_DEFAULT,
  SHARE_VERSION,
} from '#kafka/metadata'
import { LogError } from '#storage/log'
import { formatDirectories } from '#broker/quorum'
import { startNode } from '#app/node'
import type { RunningNode } from '#app/node'
import type { Fault, NodeState } from '../api/faults.ts'
import { messageOf, TestClusterError } from '../errors.ts'
import type { Stage } from '../stage/stage.ts'
import { LOG_DIR, machineName } from './node-config.ts'

/** Gives one process of a broker the HTTP ports that the cluster owns. */
type Ports = (process: SimProcess) => Pick<Io, 'serveHttp' | 'servePlainHttp'>

export class NodeProcess {
  readonly id: number
  /** `broker 2` */
  readonly name: string
  readonly machine: Machine
  /** Why the node ended by itself; null if it did not. */
  problem: unknown = null
  /** Called when a process begins or ends. */
  onAliveChange: (isAlive: boolean) => void = () => {}
  readonly #stage: Stage
  readonly #properties: ReadonlyMap<string, string>
  readonly #ports: Ports
  #process: SimProcess | null = null
  #node: RunningNode | null = null
  #pause: Fault | null = null

  constructor(
    stage: Stage,
    id: number,
    properties: ReadonlyMap<string, string>,
    ports: Ports = () => ({}),
  ) {
    this.id = id
    this.machine = stage.machine(machineName(id))
    this.name = this.machine.name.replace('-', ' ')
    this.#stage = stage
    this.#properties = properties
    this.#ports = ports
  }

  get state(): NodeState {
    if (this.#process?.isDead !== false || this.#stage.lifetime.reason !== null) return 'stopped'
    if (this.#process.isFrozen) return 'paused'
    return this.#node === null ? 'starting' : 'running'
  }

  /** Null unless the node is running. */
  get metadata(): RunningNode['metadata'] | null {
    return this.state === 'running' ? (this.#node?.metadata ?? null) : null
  }

  /** The parts of a broker. Null unless the node is running. */
  get membership(): RunningNode['parts']['membership'] | null {
    return this.state === 'running' ? (this.#node?.parts.membership ?? null) : null
  }

  async format(clusterId: string): Promise<void> {
    const process = this.machine.process('format')
    const features = defaultFeatureLevels(METADATA_VERSION_DEFAULT)
    // The voters are static.
    features.delete(KRAFT_VERSION)
    features.set(SHARE_VERSION, DEAD_LETTERS_SINCE)
    await formatDirectories(this.#stage.ioOf(process), {
      clusterId,
      nodeId: this.id,
      dirs: [LOG_DIR],
      metadataLogDir: LOG_DIR,
      standalone: null,
      features,
      ignoreFormatted: false,
    })
    process.kill()
  }

  /** Begins the start of a stopped node. */
  launch(): void {
    if (!this.machine.isOn) this.machine.powerOn()
    this.problem = null
    this.#node = null
    this.#process = this.machine.start('highwater', (process) => this.#main(process))
    this.#process.own({ die: () => this.resume() })
    this.#process.own({ die: () => this.onAliveChange(false) })
    this.onAliveChange(true)
  }

  async #main(process: SimProcess): Promise<void> {
    const stage = this.#stage
    const io = {
      ...stage.ioOf(process),
      storageClock: stage.time.storageClockOf(process),
      telemetry: stage.story.telemetryOf(this.name),
      // The node runs in the test's process, so that is the one to report.
      usage: nodeUsage,
      ...this.#ports(process),
    }
    try {
      this.#node = await startNode(io, [{ origin: 'file', properties: this.#properties }])
      this.problem = await this.#node.failed
    } catch (error) {
      this.problem = error
    }
    stage.story.add(`An error stopped ${this.name}: ${messageOf(this.problem)}`)
    process.io.clock.soon(() => process.kill())
  }

  /** Begins a clean stop. A node that does not serve yet is killed. */
  terminate(): void {
    const process = this.#process
    if (process === null || process.isDead || this.#node === null) return this.kill()
    this.resume()
    const exit = (): void => process.io.clock.soon(() => process.kill())
    this.#node.stop().then(exit, exit)
  }

  /** Starts a new segment in each compacted log whose segments may be at most `ageMs` old. */
  rollCompactedLogs(ageMs: number): void {
    if (this.state !== 'running') return
    for (const log of this.#node?.logs.opened() ?? []) {
      try {
        if (log.config.cleanupCompact && log.config.segmentMs <= ageMs) log.roll()
      } catch (error) {
        // The test may have filled the disk.
        if (!(error instanceof LogError)) throw error
      }
    }
  }

  /** 0 if the node does not have the partition's log open. */
  logEndOf(topic: string, partition: number): number {
    if (this.state !== 'running') return 0
    const logs = [...(this.#node?.logs.opened() ?? [])]
    return logs.find((log) => log.topic === topic && log.partition === partition)?.logEnd ?? 0
  }

  kill(): void {
    this.#process?.kill()
  }

  powerCut(): void {
    // Without a seed to repeat it, a test needs the same result every time: all unflushed data is lost.
    this.machine.powerCut(this.#stage.isSimulation ? undefined : 0)
  }

  pause(): Fault {
    const process = this.#process
    if (process === null || process.isDead) {
      throw new TestClusterError('FAILED', `Cannot pause ${this.name}: it is stopped`)
    }
    process.freeze()
    return (this.#pause ??= this.#stage.fault(`${this.name} is paused`, () => {
      this.#pause = null
      process.thaw()
    }))
  }

  resume(): void {
    this.#pause?.end()
  }
}
