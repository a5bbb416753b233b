/** The cases of `test/soak/silent-node.ts` in simulated time, with the same limits. */
import { expect, test } from 'vitest'
import { sleep } from '#foundation/io'
import type { Timer } from '#foundation/io'
import { Trace, World } from '#foundation/simulated'
import { byDepth } from '../../test/harness/depth.ts'
import { CASES } from '../../test/harness/silent-node/cases.ts'
import type { Case } from '../../test/harness/silent-node/cases.ts'
import { Probe } from '../../test/harness/silent-node/probe.ts'
import { playRound } from '../../test/harness/silent-node/round.ts'
import type { Drop, Stage, Undo } from '../../test/harness/silent-node/stage.ts'
import { Cluster } from './cluster.ts'
import type { ClusterNode } from './cluster.ts'
import { calmCluster, CONTROLLER_PORT, KAFKA_PORT, withDefaultTimeouts } from './profile.ts'

const PORTS = { broker: KAFKA_PORT, controller: CONTROLLER_PORT }
const PROBE_PAUSE_MS = 100
/** A real node needs this long from its start until it serves. */
const START_MS = 300

class SimulatedStage implements Stage {
  readonly world = new World({ seed: 1, network: { splitChance: 0 }, trace: Trace.none })
  readonly #cluster = new Cluster(this.world, {
    nodes: withDefaultTimeouts(calmCluster(3, {}).nodes),
    disk: {},
  })
  readonly #io = this.world.machine('clients').process('probe').io
  readonly probe = new Probe(this.#io, {
    nodes: this.#cluster.nodes.map(({ id }) => ({ id, host: `node${id}`, port: KAFKA_PORT })),
    pauseMs: PROBE_PAUSE_MS,
  })

  async start(): Promise<void> {
    for (const node of this.#cluster.nodes) await node.format()
    await this.#startAll()
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(this.#io.clock, delayMs)
  }

  pause(id: number): Undo {
    const { process } = this.#node(id)
    process?.freeze()
    return () => process?.thaw()
  }

  drop(drops: readonly Drop[]): Undo {
    const { network } = this.world
    for (const { from, to, listener } of drops) {
      network.block(this.#node(from).machine, this.#node(to).machine, listener && PORTS[listener])
    }
    return () => network.heal()
  }

  losePackets(percent: number): Undo {
    this.world.network.lossChance = percent / 100
    return () => void (this.world.network.lossChance = 0)
  }

  fillDisk(id: number): Undo {
    const { volume } = this.#node(id).machine
    let timer: Timer
    // Keep the disk full, as a program does that uses all space that becomes free.
    const fill = (): void => {
      volume.capacityBytes = volume.usedBytes
      timer = this.#io.clock.after(100, fill)
    }
    fill()
    return () => {
      timer.cancel()
      volume.capacityBytes = Infinity
    }
  }

  /** Unlike on a disk that has only filled up, the node's reserve does not help. */
  refuseWrites(id: number): Undo {
    const effect = { kind: 'fail', code: 'NO_SPACE', afterBytes: 0 } as const
    return this.#node(id).machine.volume.inject({ operations: ['write'], times: Infinity, effect })
  }

  /** The nodes take turns on one CPU. */
  loadMachine(): Undo {
    const load = { isOn: true }
    const takeTurns = async (): Promise<void> => {
      for (let turn = 0; load.isOn; turn++) {
        const waiting = this.#cluster.nodes.filter((_, index) => index !== turn % 3)
        for (const { process } of waiting) process?.freeze()
        await this.sleep(100)
        for (const { process } of waiting) process?.thaw()
      }
    }
    const over = takeTurns()
    return () => {
      load.isOn = false
      return over
    }
  }

  killAll(): Undo {
    for (const node of this.#cluster.nodes) node.kill()
    return () => this.#startAll()
  }

  recordEvents(): () => string[] {
    const startMs = this.world.nowMs
    return () =>
      this.#cluster.nodes
        .flatMap(
          ({ id, process }) => process?.telemetry.lines.map((line) => ({ id, ...line })) ?? [],
        )
        .filter(({ atMs, level }) => atMs >= startMs && level !== 'debug')
        .toSorted((a, b) => a.atMs - b.atMs)
        .map(
          ({ id, atMs, event, message }) =>
            `+${Math.round(atMs - startMs)} ms node ${id} ${event}: ${message}`,
        )
  }

  async #startAll(): Promise<void> {
    await this.sleep(START_MS)
    for (const node of this.#cluster.nodes) node.start()
    while (!this.#cluster.nodes.every(({ isUp }) => isUp)) await this.sleep(100)
  }

  #node(id: number): ClusterNode {
    return this.#cluster.node(id) as ClusterNode
  }
}

/** One case for each rule. */
const ONE_OF_EACH = [
  'cut-off/leader+controller',
  'full-disk/leader',
  'full-disk/follower',
  'cut-pair/leader',
  'flapping/leader',
  'slow/pauses/leader+controller',
  'restart-of-all',
]
const typical = CASES.filter(({ name }) => ONE_OF_EACH.includes(name))
const scenes = byDepth(typical.slice(0, 1), typical, CASES)

test.for(scenes.map((scene) => [scene.name, scene] as const))('%s', ([, scene]) =>
  expectNoMiss(new SimulatedStage(), scene),
)

const fullDisks = CASES.filter(({ name }) =>
  name.startsWith(byDepth('full-disk/leader+controller', 'full-disk', 'full-disk')),
)

test.for(fullDisks)('$name, when every write fails with ENOSPC', (scene) => {
  const stage = new SimulatedStage()
  stage.fillDisk = (id) => stage.refuseWrites(id)
  // A controller resigns only after one fetch timeout of failed writes.
  const limit = scene.isController ? { silentMs: 3_000 } : scene.limit
  return expectNoMiss(stage, { ...scene, limit })
})

async function expectNoMiss(stage: SimulatedStage, scene: Case): Promise<void> {
  const played = stage.start().then(() => playRound(stage, scene, 0))
  const { cast, misses, events } = await stage.world.settle(played, { forMs: 600_000 })
  expect(misses, [JSON.stringify(cast), ...events].join('\n')).toEqual([])
}
