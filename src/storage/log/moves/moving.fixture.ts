/** A simulated machine with the log dirs `/a` and `/b`, and the log `t-0` in the first. */
import { expect } from 'vitest'
import { sleep } from '#foundation/io'
import type { Disk, Io } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine, SimProcess } from '#foundation/simulated'
import type { LogConfig } from '../config.ts'
import { LogManager } from '../log-manager.ts'
import { numbered, readAll, recordingTelemetry, SMALL } from '../logs.fixture.ts'
import type { LogManagerOptions } from '../manager-options.ts'
import type { PartitionLog } from '../partition-log.ts'

export const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
export const T0 = { topic: 't', partition: 0 }
/** Four batches of {@link Scene.append} fill a segment. */
export const CONFIG: LogConfig = {
  ...SMALL,
  segmentBytes: 400,
  indexIntervalBytes: 100,
  retentionMs: -1,
}

export class Scene {
  readonly machine: Machine
  readonly telemetry = recordingTelemetry()
  bytesPerSecond = Infinity
  process!: SimProcess
  manager!: LogManager
  #starts = 0

  constructor(seed = 1, ignoresCase = false) {
    this.machine = new World({ seed }).machine('a', { disk: { ignoresCase } })
  }

  get io(): Io {
    return this.process.io
  }

  /** The disk as another process sees it. */
  get disk(): Disk {
    return this.machine.process('operator').io.disk
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    return this.machine.world.settle(work(), { forMs: 600_000 })
  }

  /** Opens the log dirs in a new process. Call it within {@link run}. */
  async start(options: Partial<LogManagerOptions> = {}): Promise<LogManager> {
    this.process = this.machine.process(`life ${this.#starts++}`)
    const deps = { ...this.io, telemetry: this.telemetry }
    this.manager = await LogManager.open(deps, {
      dirs: ['/a', '/b'],
      clusterId: 'c',
      nodeId: 1,
      format: true,
      configOf: () => CONFIG,
      moveSettings: () => ({ concurrentMovesMax: 1, bytesPerSecond: this.bytesPerSecond }),
      ...options,
    })
    return this.manager
  }

  crash(kind: 'kill' | 'powerCut'): void {
    if (kind === 'kill') {
      for (const process of this.machine.processes) process.kill()
      return
    }
    this.machine.powerCut()
    this.machine.powerOn()
  }

  log(config = CONFIG): Promise<PartitionLog> {
    return this.manager.openOrCreate('t', 0, TOPIC_ID, config)
  }

  /** Appends committed batches of one record and one producer. */
  append(log: PartitionLog, count: number, mark = 0): void {
    for (let left = count; left > 0; left--) {
      const offset = log.logEnd
      const leaderEpoch = Math.max(log.latestEpoch, 1 + Math.floor(offset / 5))
      log.append(numbered(7, offset, { mark: mark + offset }), { leaderEpoch })
    }
    log.highWatermark = log.logEnd
  }

  async until(isSo: () => boolean): Promise<void> {
    for (let waitedMs = 0; !isSo(); waitedMs++) {
      if (waitedMs === 70_000) throw new Error('It does not happen')
      await sleep(this.io.clock, 1)
    }
  }

  /** Waits for the event that ends the next move, and returns its name. */
  async moveEnd(): Promise<string> {
    const { lines } = this.telemetry
    const from = lines.length
    const end = () => lines.slice(from).find(({ event }) => /move\.(fi|fa|c)/.test(event))
    await this.until(() => end() !== undefined)
    return end()?.event ?? ''
  }

  async move(logDir: string): Promise<void> {
    await this.manager.moves.request(T0, logDir)
    expect(await this.moveEnd()).toBe('log.move.finished')
  }

  /** The directories of `t-0`, without their ids. */
  directories(): string[] {
    const { disk } = this
    const paths = ['/a', '/b'].flatMap((dir) => disk.list(dir).map(({ name }) => `${dir}/${name}`))
    return paths
      .flatMap((path) => (path.includes('t-0') ? path.replace(/\.\w{32}/, '') : []))
      .sort()
  }
}

/** All that a move must keep. */
export async function contentsOf(log: PartitionLog): Promise<object> {
  const { logStart, logEnd, damage } = log
  const batches = (await readAll(log)).map((bytes) => bytes.toString('hex'))
  const epochs = batches.map((_, index) => log.epochAt(logStart + index))
  const sequences = log.activeProducers().map(({ lastSequence }) => lastSequence)
  return { logStart, logEnd, damage, batches, epochs, sequences }
}

/** Makes a test of a scenario that begins with six unflushed batches in a new log. */
export function withScene(
  scenario: (scene: Scene, log: PartitionLog, volume: Machine['volume']) => Promise<void>,
): () => Promise<void> {
  return () => {
    const scene = new Scene()
    return scene.run(async () => {
      await scene.start()
      const log = await scene.log()
      scene.append(log, 6)
      await scenario(scene, log, scene.machine.volume)
    })
  }
}
