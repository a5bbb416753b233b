/** What must work once the faults have ended, on either log. */
import { present } from '#foundation/base'
import type { Poller } from '../poller.ts'
import { OUTBOXES } from './messages.ts'
import { DAY_MS } from './profile.ts'
import type { Program } from './program.ts'
import { playRollingDeploy } from './rolling-deploy.ts'
import type { StoreScene } from './scene.ts'
import { playStory } from './stories.ts'

const WRITE = { ending: 'write', filler: 'last' } as const

/** @param cutPower of all disks, which must come back by themselves */
export async function checkEnding(
  scene: StoreScene,
  programs: readonly Program[],
  poller: Poller,
  cutPower: () => void,
): Promise<void> {
  const { model, plan, host } = scene
  const first = present(programs[0], 'There is a program')
  const writeInEach = async (when: string): Promise<void> => {
    for (const program of programs)
      await poller.retry(
        `a transaction ${when}`,
        async () => program.isResting && program.attempt(WRITE),
      )
  }
  const drain = (): Promise<void> =>
    poller.until('empty outboxes', () => programs.every((it) => it.waitingCount() === 0))
  for (const program of programs) program.shallRest = true
  scene.deploy = 'handles'
  await writeInEach('after the faults')
  cutPower()
  first.process.kill()
  await writeInEach('after the last power cut')
  if (plan.fillsDisks) {
    await checkFullDisks(scene, first, poller)
    await writeInEach('once the disks have room')
  }
  await drain()
  if (plan.story !== null) {
    await playStory(plan.story, scene, programs, poller)
    await writeInEach('after the story')
    await drain()
  }
  if (plan.rollsDeploy && programs.length > 2) await playRollingDeploy(scene, programs, poller)
  model.checkDiscards()
  await poller.until('the subscriber', () => scene.handledDepth === model.depth)
  await poller.until('the projections', () =>
    programs.every(({ projection }) => projection.depth === model.depth),
  )
  if (plan.keepIdsMs === DAY_MS) return
  await poller.until('the expiry of all ids', () => first.store?.stats().idCount === 0)
  host.count('stores whose ids all expired')
}

/** What stores nothing needs no room. */
async function checkFullDisks(scene: StoreScene, program: Program, poller: Poller): Promise<void> {
  const { host, plan, world } = scene
  const prng = world.prng('full disks')
  const repeated = { ...WRITE, id: 'before the disks are full' }
  await poller.retry('a transaction with an id', () => program.attempt(repeated))
  // The handlers of these messages return while the disks fill up.
  scene.direct = () => ({ forMs: prng.pick([20, 200]) })
  const sends = Array.from({ length: plan.sendChance > 0 ? 8 : 0 }, () => prng.pick(OUTBOXES))
  await poller.retry('a transaction that sends', () => program.attempt({ ...WRITE, sends }))
  world.note('nemesis: the disks are full')
  host.limitDisks(prng.pick([0, 10_000]))
  // It fits the smallest segment, and cannot be compressed.
  const filler = Array.from({ length: 400 }, () => prng.int(0, 2 ** 30).toString(36)).join()
  await poller.retry(
    'the disks to fill',
    async () => !(await program.attempt({ ...WRITE, filler })),
  )
  for (const ending of ['look', 'refuse', 'throw'] as const)
    await poller.retry(`'${ending}' on full disks`, () => program.attempt({ ending }))
  if (plan.keepIdsMs === DAY_MS && plan.sizeBytesMax > 2 ** 20)
    await poller.retry('a repeat on full disks', () => program.attempt(repeated))
  host.limitDisks(Infinity)
  scene.direct = null
  host.count('full disks')
}
