/**
 * Leaves the queue's topics with too few replicas to be written, while its groups still work, and
 * kills the workers again and again. Each delivery that they take brings a job nearer to the
 * broker's limit.
 */
import type { ClusterClient } from '#client'
import { alterConfigs } from '#client/admin'
import type { Ledger } from './ledger.ts'
import type { Program } from './program.ts'
import { LAYOUT } from './scene.ts'
import type { Scene } from './scene.ts'

/** More than the deliveries that a broker gives a record. */
const RESTARTS = 12
/** Enough to join the group, to get partitions at the next heartbeat, and to get a job. */
const LIFE_MS = 1_200

/** For three replicas of each partition. */
export async function restartWhileUnwritable(
  scene: Scene,
  ledger: Ledger,
  client: ClusterClient,
  [adder, ...workers]: readonly Program[],
): Promise<void> {
  const whenReady = (program: Program | undefined): Promise<void> =>
    scene.until(() => (program?.isReady ? null : 'a program has no open queue'))
  // Without the only in-sync replica of a coordinator's partition, the groups would not work.
  const whoLags = () => (areAllInSync(scene) ? null : 'a replica is not in sync')
  if (whoLags() !== null) await scene.until(whoLags)
  await whenReady(adder)
  for (const name of [LAYOUT.name, LAYOUT.delayed, LAYOUT.dead]) {
    const changes = [{ name: 'min.insync.replicas', value: '3' }]
    const alter = () => alterConfigs(client, { kind: 'topic', name }, changes, false)
    await scene.until(() => alter().then(() => null))
  }
  // This job outlives each of the workers.
  const entry = ledger.enter('slow')
  await adder?.call(async (queue) => ledger.confirmed(entry, await queue.add(entry)))

  const { nodes } = scene.cluster
  const victim = nodes.find(({ isVoter }) => !isVoter) ?? scene.world.prng('victim').pick(nodes)
  scene.world.note(`nemesis: the topics are unwritable without node ${victim.id}`)
  victim.isHeld = true
  victim.kill()
  const restart = async (worker: Program): Promise<void> => {
    for (let count = 0; count < RESTARTS; count++) {
      await whenReady(worker)
      await client.sleep(LIFE_MS)
      worker.process?.kill()
      scene.count('restarts with unwritable topics')
    }
  }
  await Promise.all(workers.map(restart))
  victim.isHeld = false
}

function areAllInSync({ cluster }: Scene): boolean {
  return cluster.nodes.every(({ running }) => {
    if (!running) return false
    const partitions = [...running.metadata.image.topics].flatMap((topic) => topic.partitions)
    return partitions.every(({ isr, replicas }) => isr.length === replicas.length)
  })
}
