/** Runs one seed with a store in a directory. */
import { sleep } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine, Trace } from '#foundation/simulated'
import { openStore } from '#libraries/embedded-log'
import { defineBuiltIn } from '#libraries/state-machine'
import { openMachine } from '../../src/libraries/embedded-log/machine/open.ts'
import { storeEarlierRecord } from '../../src/libraries/store/earlier-records.fixture.ts'
import { reportAssertions } from '../cluster/invariants.ts'
import { MachineFaults } from '../embedded/faults.ts'
import { PATH, TROUBLE } from '../embedded/trouble.ts'
import { Poller } from '../poller.ts'
import { runToEnd } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { checkEnding } from './ending.ts'
import { Ending } from './pipeline/ending.ts'
import { PipelineProgram } from './pipeline/program.ts'
import { PipelineScene } from './pipeline/scene.ts'
import type { EmbeddedStoreProfile, StorePlan } from './profile.ts'
import { Program } from './program.ts'
import { StoreScene } from './scene.ts'
import type { Host } from './scene.ts'

/** Faults strike for `operations` times this long. */
const TICK_MS = 25
/** No fault lasts longer. */
const FAULT_MS = 2_000

export async function runEmbeddedStore(
  profile: EmbeddedStoreProfile,
  trace: Trace,
): Promise<Outcome> {
  const { seed, store: plan, segmentBytes, compression, journalBytes, blockingFlush } = profile
  const world = new World({ seed, trace })
  reportAssertions(world)
  const machine = world.machine('app', { disk: { ...profile.disk, mayStopLoops: true } })
  machine.process('setup').io.disk.makeDirectory('/data')
  const { volume } = machine
  const counts: Record<string, number> = {}
  const host: Host = {
    isShared: false,
    open: ({ io }, settings) =>
      openStore(PATH, { ...settings, io, segmentBytes, compression, journalBytes, blockingFlush }),
    explains: ({ code }) =>
      TROUBLE.has(code) && (profile.faults > 0 || (plan.fillsDisks && code === 'NO_SPACE')),
    onConfirmed() {},
    limitDisks: (freeBytes) => void (volume.capacityBytes = volume.usedBytes + freeBytes),
    count: (what) => void (counts[what] = (counts[what] ?? 0) + 1),
  }
  if (plan.needsMigration) {
    const options = { io: machine.process('earlier').io, segmentBytes, compression, journalBytes }
    await world.settle(
      storeEarlierRecord((rules) => openMachine(defineBuiltIn(PATH, rules), options), {
        version: 'first',
      }),
    )
    host.count('stores of version 1')
  }
  const { clock } = world.machine('clerk').process('clerk').io
  const poller = new Poller(world, {
    timeoutMs: 120_000,
    intervalMs: 50,
    sleep: (ms) => sleep(clock, ms),
  })
  const { program, check, onFault } = (plan.pipeline === null ? startProgram : startPipeline)(
    machine,
    plan,
    host,
    poller,
  )
  program.hasWrongClock = plan.hasWrongClock
  const play = async (): Promise<void> => {
    const prng = world.prng('nemesis')
    const faults = new MachineFaults(machine, prng)
    const endMs = profile.operations * TICK_MS
    for (let count = 0; count < profile.faults && world.nowMs < endMs; count++) {
      await sleep(clock, prng.int(...profile.faultGapMs))
      faults.strike(prng.pick(profile.faultKinds), program.process)
      onFault?.()
    }
    await sleep(clock, Math.max(FAULT_MS, endMs - world.nowMs))
    faults.heal()
    await check()
  }
  const outcome = await runToEnd({ world, counts, starts: 0 }, play, { forMs: 15 * 60_000 })
  return { ...outcome, starts: program.starts }
}

interface Workload {
  readonly program: Program | PipelineProgram
  readonly onFault?: () => void
  readonly check: () => Promise<void>
}

function startProgram(machine: Machine, plan: StorePlan, host: Host, poller: Poller): Workload {
  const scene = new StoreScene(machine.world, plan, host)
  const program = new Program(scene, machine)
  return { program, check: () => checkEnding(scene, [program], poller, () => machine.powerCut()) }
}

function startPipeline(machine: Machine, plan: StorePlan, host: Host, poller: Poller): Workload {
  const scene = new PipelineScene(machine.world, host, [machine])
  const program = new PipelineProgram(scene, machine, plan.snapshotBytes)
  const ending = new Ending(scene, [program], poller, null)
  const check = async (): Promise<void> => {
    scene.isCalm = true
    await ending.transact(() => {})
    machine.powerCut()
    // The timers were set by a clock that may have gone back since.
    machine.jumpWall(scene.latestMs() - machine.wallMs)
    await ending.drain()
    await ending.checkKeysAndTimers()
  }
  return { program, check, onFault: () => void scene.latestMs() }
}
