/** An instance that has just opened knows nothing of those that wait for their turn. It must not starve them. */
import type { Poller } from '../poller.ts'
import { check } from './checks.ts'
import type { Program } from './program.ts'
import type { StoreScene } from './scene.ts'

/** A turn of the event loop on a busy machine. Its instance loses every race. */
const BUSY_TURN_MS = 4
/** Each instance gets so many transactions once the newcomer has had its first. */
const TURNS = 4
/** A transaction runs again after each lost race, and a slow network can cost it a few turns. */
const RUNS_MAX = 12

/** Begins and ends with programs at rest. All write without a pause, while the fastest opens anew. */
export async function playRollingDeploy(
  scene: StoreScene,
  programs: readonly Program[],
  poller: Poller,
): Promise<void> {
  const newcomer = scene.world.prng('rolling deploy').pick(programs)
  const others = programs.filter((it) => it !== newcomer)
  const turns = new Map(programs.map((it) => [it, 0]))
  const write = async (program: Program): Promise<boolean> => {
    let runs = 0
    const onRun = (): void =>
      check(++runs <= RUNS_MAX, 'starved', `${program.machine.name} has lost ${RUNS_MAX} races`)
    return program.isResting && program.attempt({ ending: 'write', filler: 'deploy', onRun })
  }
  const keepBusy = async (program: Program): Promise<void> => {
    while (turns.values().some((count) => count < TURNS)) {
      await poller.retry('a transaction during a deploy', () => write(program))
      if (program === newcomer || turns.get(newcomer) !== 0)
        turns.set(program, (turns.get(program) ?? 0) + 1)
    }
  }
  scene.world.note(`nemesis: deploy ${newcomer.machine.name}`)
  for (const { machine } of others) machine.costs = { turnMs: BUSY_TURN_MS }
  newcomer.process.kill()
  await Promise.all(programs.map(keepBusy))
  for (const { machine } of others) machine.costs = null
  scene.host.count('rolling deploys')
}
