/**
 * A segment's file may have held more than its batches. If a power cut brings those bytes back in a
 * sealed segment, recovery takes them for a torn tail and drops all later segments.
 */
import { describe, expect, test } from 'vitest'
import { World } from '../../../sim/index.ts'
import type { Machine } from '../../../sim/index.ts'
import type { LogConfig } from '../config.ts'
import { LogManager } from '../log-manager.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batch, EPOCH, readAll, SMALL } from '../test-support.ts'

const SEEDS = 60
/** More than a log dir needs before it makes a journal. */
const COMMITS = 12
const ALL_BATCHES = { batches: COMMITS + 3, damage: [] }

/** One log on a machine, which a test opens in one process after the other. */
class Lives {
  readonly world: World
  readonly machine: Machine
  readonly #config: LogConfig
  readonly #journalBytes: number
  #end: { kill(): void; stop(): Promise<void> } | null = null
  #count = 0

  constructor(seed: number, config: Partial<LogConfig>) {
    this.world = new World({ seed })
    this.machine = this.world.machine('a')
    this.#config = { ...SMALL, segmentBytes: 64 * 1024, ...config }
    this.#journalBytes = seed % 3 === 0 ? 128 * 1024 : 0
    this.machine.process('setup').io.disk.makeDirectory('/d')
  }

  async open(): Promise<PartitionLog> {
    const process = this.machine.process(`life ${++this.#count}`)
    const config = this.#config
    const options = { dirs: ['/d/log'], clusterId: 'c', nodeId: 1, format: true }
    const manager = await this.world.settle(
      LogManager.open(process.io, {
        ...options,
        configOf: () => config,
        journalBytes: this.#journalBytes,
      }),
    )
    this.#end = { kill: () => process.kill(), stop: () => this.world.settle(manager.close()) }
    return this.world.settle(manager.openOrCreate('t', 0, 'AAAAAAAAAAAAAAAAAAAAAQ', config))
  }

  async reopenAfter(end: 'kill' | 'stop'): Promise<PartitionLog> {
    await this.#end?.[end]()
    return this.open()
  }

  async commit(log: PartitionLog, count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      log.append(batch(), EPOCH)
      await this.world.settle(log.flush())
    }
  }

  async afterPowerCut(): Promise<{ batches: number; damage: readonly unknown[] }> {
    // Half of the seeds cut the power only when the recovery point has reached the log end.
    if (this.world.seed % 2 === 0) await this.rest()
    this.machine.powerCut()
    this.machine.powerOn()
    const log = await this.open()
    return { batches: (await this.world.settle(readAll(log))).length, damage: log.damage }
  }

  /** Lets the background flusher sync everything and move the recovery point. */
  async rest(): Promise<void> {
    await this.world.run({ forMs: 10_000 })
  }
}

interface Cause {
  readonly config: Partial<LogConfig>
  readonly leaveExcess: (lives: Lives, log: PartitionLog) => void
}

const causes: Record<string, Cause> = {
  'the part of a batch that fitted on a full disk': {
    config: {},
    leaveExcess({ machine }, log) {
      const effect = { kind: 'fail', code: 'NO_SPACE', afterBytes: 70 } as const
      machine.volume.inject({ operations: ['write'], path: /\.log$/, effect })
      expect(() => log.append(batch({ valueBytes: 100 }), EPOCH)).toThrow(/full|space/i)
    },
  },
  'the zeros of preallocation': { config: { preallocate: true }, leaveExcess() {} },
}

/** Each returns the log with a new active segment. */
const ways: Record<string, (lives: Lives, log: PartitionLog) => Promise<PartitionLog>> = {
  'a roll': async (_, log) => rolled(log),
  'a roll and a kill': (lives, log) => {
    log.roll()
    return lives.reopenAfter('kill')
  },
  'a roll and a stop': (lives, log) => {
    log.roll()
    return lives.reopenAfter('stop')
  },
  'a kill and a roll': async (lives) => rolled(await lives.reopenAfter('kill')),
  'a stop and a roll': async (lives) => rolled(await lives.reopenAfter('stop')),
}

function rolled(log: PartitionLog): PartitionLog {
  log.roll()
  return log
}

describe.each(Object.entries(causes))('%s', (_, { config, leaveExcess }) => {
  test.each(Object.entries(ways))('a power cut after %s takes nothing', async (_, rollOver) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const lives = new Lives(seed, config)
      const first = await lives.open()
      await lives.commit(first, COMMITS)
      await lives.rest()
      leaveExcess(lives, first)

      await lives.commit(await rollOver(lives, first), 3)
      expect(await lives.afterPowerCut(), `seed ${seed}`).toEqual(ALL_BATCHES)
    }
  })
})

test.each(['log', 'snapshot'])(
  'a roll that failed at the new .%s file does not come back and end the old segment',
  async (suffix) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const lives = new Lives(seed, { preallocate: true })
      const log = await lives.open()
      await lives.commit(log, COMMITS)
      await lives.rest()
      lives.machine.volume.inject({
        operations: ['truncate', 'writeFile'],
        path: new RegExp(`${COMMITS}\\.${suffix}$`),
        effect: { kind: 'fail', code: 'NO_SPACE' },
      })
      expect(() => log.roll()).toThrow(/full|space/i)

      await lives.commit(log, 3)
      expect(await lives.afterPowerCut(), `seed ${seed}`).toEqual(ALL_BATCHES)
    }
  },
)
