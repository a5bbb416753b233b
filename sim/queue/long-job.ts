/**
 * A new queue in which one job runs all the time, so that later ones finish ahead of it. Their records
 * stay, and its workers have told nobody of their starts. `cancel` and `counts` must see through that.
 */
import { sleep } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { JobQueue, QueueError } from '#libraries/queue'
import { Violation } from '../violation.ts'
import type { Scene } from './scene.ts'

type Kind = 'long' | 'quick' | 'held'

/** Call it after the faults, on a network that is calm. */
export async function checkBesideLongJob(scene: Scene): Promise<void> {
  const { world } = scene
  const prng = world.prng('long job')
  const process = world.machine('reports').process('reports')
  const open = (client = scene.clientOn(process)) =>
    JobQueue.open<Kind>(client, 'reports', { report: () => {} })
  const client = scene.clientOn(process)
  if (prng.chance(0.5)) denyShareState(client.patient)
  const [worker, helper, operator] = [await open(), await open(), await open(client)]
  const held = Promise.withResolvers<void>()
  let startCount = 0
  const add = async (kind: Kind, count: number): Promise<string[]> => {
    const ids: string[] = []
    while (ids.length < count) ids.push(await operator.add(kind))
    return ids
  }
  const addAndStart = async (kind: Kind, count: number): Promise<string[]> => {
    const wanted = startCount + count
    const ids = await add(kind, count)
    await scene.until(() => (startCount >= wanted ? null : `a ${kind} job has not started`))
    return ids
  }
  const handle = async ({ value }: { value: Kind }): Promise<void> => {
    startCount += 1
    if (value !== 'quick') await (value === 'held' ? held.promise : new Promise(() => {}))
  }
  worker.work(handle, { concurrency: 2 })
  await addAndStart('long', 1)
  await addAndStart('held', 1)
  helper.work(handle)
  const finished = prng.pick((await addAndStart('quick', prng.int(2, 8))).slice(-2))
  await helper.close()
  await sleep(process.io.clock, prng.int(1, 1_500))

  const isCancelled = await operator.cancel(finished).catch((error: unknown) => {
    // It may say that it cannot tell.
    if (!(error instanceof QueueError && error.code === 'UNAVAILABLE')) throw error
  })
  if (isCancelled) throw new Violation('cancel', `it says true of ${finished}, which is done`)

  await add('quick', prng.int(2, 8))
  await operator.cancelAll()
  held.resolve()
  for (let left = 6; left > 0; left--) {
    const { waiting } = await operator.counts()
    if (waiting < 1 || waiting > 2)
      throw new Violation('counts', `${waiting} jobs wait after cancelAll, beside a long one`)
    await sleep(process.io.clock, prng.int(1, 600))
  }
  scene.count('queues with a long job')
  process.kill()
}

/** As for a user without CLUSTER_ACTION, who cannot ask which records are finished. */
function denyShareState(client: ClusterClient): void {
  const coordinatorOf = client.shareCoordinator.bind(client)
  client.shareCoordinator = async (...args) => {
    checkError(errorCodes.CLUSTER_AUTHORIZATION_FAILED, 'read the state of a share group')
    return coordinatorOf(...args)
  }
}
